"""Writes small aiokafka services, each with the usual use of one library, and checks them in a simulation."""

import subprocess
import sys
from pathlib import Path
from textwrap import dedent, indent

SERVICES = {
    "correct": """
        async for order in orders:
            await invoices.send_and_wait("invoices", await bill(order.value))
            await orders.commit()
    """,
    "commits-first": """
        async for order in orders:
            await orders.commit()
            await invoices.send_and_wait("invoices", await bill(order.value))
    """,
    "sends-later": """
        async def send_later(order):
            await asyncio.sleep(0.1)
            await invoices.send_and_wait("invoices", await bill(order.value))

        async for order in orders:
            asyncio.create_task(send_later(order))
            await orders.commit()
    """,
    "state-in-module": """
        while True:
            for records in (await orders.getmany(timeout_ms=500, max_records=10)).values():
                pending.extend(record.value for record in records)
            if pending:
                await orders.commit()
            while pending:
                await invoices.send_and_wait("invoices", await bill(pending[0]))
                del pending[0]
    """,
}
"""The main loops. All but the first lose records when the service is killed."""

LIBRARIES = {
    "none": """
        async def bill(order):
            return order
    """,
    "pydantic": """
        from pydantic import BaseModel, Field

        class Invoice(BaseModel):
            order: str
            at: datetime = Field(default_factory=datetime.now)

        async def bill(order):
            return Invoice(order=order.decode()).model_dump_json().encode()
    """,
    "fastapi": """
        from contextlib import asynccontextmanager
        from fastapi import FastAPI

        @asynccontextmanager
        async def lifespan(app):
            task = asyncio.create_task(consume())
            yield
            task.cancel()

        main = FastAPI(lifespan=lifespan)

        @main.get("/invoices/{number}")
        async def invoice(number: int, since: datetime | None = None):
            return {"number": number}

        async def bill(order):
            return order
    """,
    "prometheus": """
        from prometheus_client import Counter, Histogram

        BILLED = Counter("billed", "Orders with an invoice")
        DURATION = Histogram("billing_seconds", "Time for one order")

        async def bill(order):
            with DURATION.time():
                BILLED.inc()
            return order
    """,
    "sqlalchemy": """
        from sqlalchemy import create_engine
        from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

        class Base(DeclarativeBase):
            pass

        class Audit(Base):
            __tablename__ = "audit"
            id: Mapped[int] = mapped_column(primary_key=True)
            at: Mapped[datetime] = mapped_column(default=datetime.now)

        engine = create_engine("sqlite://")
        Base.metadata.create_all(engine)

        async def bill(order):
            with Session(engine) as session, session.begin():
                session.add(Audit())
            return order
    """,
    "orjson": """
        import orjson

        async def bill(order):
            return orjson.dumps({"order": order.decode(), "at": datetime.now(UTC)})
    """,
    "msgspec": """
        import msgspec

        class Invoice(msgspec.Struct):
            order: str
            at: datetime

        async def bill(order):
            return msgspec.json.encode(Invoice(order.decode(), datetime.now(UTC)))
    """,
    "structlog": """
        import structlog

        structlog.configure(processors=[structlog.processors.TimeStamper("iso"), structlog.processors.JSONRenderer()])
        log = structlog.get_logger()

        async def bill(order):
            log.info("billing", size=len(order))
            return order
    """,
    "loguru": """
        from loguru import logger

        logger.remove()
        logger.add(sys.stderr, level="INFO")

        async def bill(order):
            logger.info("billing {} bytes", len(order))
            return order
    """,
    "tenacity": """
        from itertools import count
        from tenacity import retry, stop_after_attempt, wait_fixed

        attempts = count()

        @retry(stop=stop_after_attempt(3), wait=wait_fixed(0.01))
        async def bill(order):
            if next(attempts) % 5 == 0:
                raise TimeoutError
            return order
    """,
    "httpx": """
        import httpx

        prices = httpx.AsyncClient(transport=httpx.MockTransport(lambda request: httpx.Response(200, json=3)))

        async def bill(order):
            (await prices.get("http://prices.invalid/coffee")).raise_for_status()
            return order
    """,
    "fastavro": """
        import io
        import fastavro

        AT = {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}}
        SCHEMA = fastavro.parse_schema({"type": "record", "name": "Audit", "fields": [AT]})

        async def bill(order):
            fastavro.schemaless_writer(io.BytesIO(), SCHEMA, {"at": datetime.now(UTC)})
            return order
    """,
    "opentelemetry": """
        from opentelemetry import trace
        from opentelemetry.sdk.trace import TracerProvider

        trace.set_tracer_provider(TracerProvider())
        tracer = trace.get_tracer(__name__)

        async def bill(order):
            with tracer.start_as_current_span("bill"):
                return order
    """,
}
"""Code that defines `bill`, and may replace `main`."""

_MODULE = """
import asyncio, sys
from datetime import UTC, datetime
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

pending = []

async def consume():
    orders = AIOKafkaConsumer("orders", group_id="billing", auto_offset_reset="earliest", enable_auto_commit=False)
    async with orders, AIOKafkaProducer(enable_idempotence=True) as invoices:
{loop}

main = consume
{library}
{more}
"""


def check_service(folder: Path, service: str, *options: str, library: str = "none", more: str = "") -> tuple[int, str]:
    """Return the exit code and the output of a check with kills. `more` is added to the service's module."""
    loop = indent(dedent(SERVICES[service]), " " * 8)
    source = _MODULE.format(loop=loop, library=dedent(LIBRARIES[library]), more=dedent(more))
    (folder / "billing.py").write_text(source, "utf-8")
    check = ["check", "billing:main", "--output=invoices", "--at-least-once", "--fault=kill", "--runs=4", *options]
    done = subprocess.run(
        [sys.executable, "-m", "minikafka", *check], cwd=folder, capture_output=True, encoding="utf-8", check=False
    )
    return done.returncode, " ".join((done.stdout + done.stderr).split())
