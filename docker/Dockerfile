# syntax=docker/dockerfile:1
# The broker that the variables of Kafka's own images describe; without them, a cluster of three.
# `make image` builds and tests it.

FROM python:3.15-slim AS build
WORKDIR /src
COPY pyproject.toml README.md LICENSE ./
COPY minikafka minikafka
RUN pip wheel --no-cache-dir --wheel-dir /wheels '.[security,schemas]'

FROM python:3.15-slim
ENV PYTHONUNBUFFERED=1
# Listeners stay on all interfaces, and a volume gets the logs, also if arguments replace the command.
ENV MINIKAFKA_IN_CONTAINER=1
# Commands find a generated HTTP token there. The user has no home, and the root can be read-only.
ENV XDG_STATE_HOME=/dev/shm
RUN --mount=type=bind,from=build,source=/wheels,target=/wheels \
    pip install --no-cache-dir --no-index --find-links=/wheels 'minikafka[security,schemas]' \
    && useradd --system --uid 10001 --no-create-home minikafka \
    && install --directory --owner=10001 \
       /data /var/lib/kafka/data /bitnami /bitnami/kafka /bitnami/kafka/data /tmp/kraft-combined-logs
USER 10001
EXPOSE 9092 9093 9094 8080
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=5s --start-period=5s --retries=3 \
    CMD ["minikafka", "health", "127.0.0.1:9092"]
ENTRYPOINT ["minikafka"]
# Publish port 8080 on 127.0.0.1 only, or set MINIKAFKA_HTTP_TOKEN: the HTTP API controls the cluster.
# If the variables make clients log in, it needs a token in any case.
CMD ["up", "--from-env", "--in-container", \
     "--http-host", "0.0.0.0", "--http-without-token"]
