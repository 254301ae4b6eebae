"""The TLS settings of a client. Counterparts: SslFactory, DefaultSslEngineFactory."""

import ssl

from minikafka.broker.net.tls.keystores import read_keystore, read_truststore
from minikafka.broker.net.tls.server_context import limit_tls_versions, load_key, load_trusted_certificates
from minikafka.core.config.values import ConfigError
from minikafka.core.security.listener_configs import ListenerConfigs
from minikafka.unpatched.tls import SSLContext

_ENDPOINT = "ssl.endpoint.identification.algorithm"


def client_context(configs: ListenerConfigs) -> ssl.SSLContext:
    """Return the settings for TLS connections to brokers.

    Args:
        configs: the `ssl.*` configs, which clients and brokers have in common.

    Raises:
        ConfigError: a store cannot be read, or its key does not fit its certificate.
    """
    context = SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    limit_tls_versions(context, configs)
    algorithm = (configs.get_text(_ENDPOINT) or "").lower()
    if algorithm not in ("", "https"):
        raise ConfigError(f"{_ENDPOINT} must be https, or empty to accept every host name, not {algorithm!r}")
    context.check_hostname = algorithm != ""
    load_trusted_certificates(context, read_truststore(configs), ssl.Purpose.SERVER_AUTH)
    keystore = read_keystore(configs)
    if keystore is not None:
        load_key(context, keystore)
    return context
