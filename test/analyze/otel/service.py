"""A service that reports through OpenTelemetry's SDK and exporters with their default settings."""

import os
import random
import time
from socketserver import ThreadingMixIn
from wsgiref.simple_server import WSGIRequestHandler, WSGIServer, make_server

from opentelemetry import metrics
from opentelemetry.exporter.otlp.proto.http.metric_exporter import OTLPMetricExporter
from opentelemetry.exporter.prometheus import PrometheusMetricReader
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import PeriodicExportingMetricReader
from prometheus_client import start_http_server

if os.environ["OTEL_METRICS_EXPORTER"] == "prometheus":
    start_http_server(int(os.environ["OTEL_EXPORTER_PROMETHEUS_PORT"]), "127.0.0.1")
    reader = PrometheusMetricReader()
else:
    reader = PeriodicExportingMetricReader(OTLPMetricExporter())
metrics.set_meter_provider(MeterProvider(metric_readers=[reader]))


def happens(fault):
    return os.environ["FAULT"] == fault and random.random() < 0.1


def shop(_, respond):
    time.sleep(3 if happens("slow-tail") else random.uniform(0.02, 0.08))
    respond("500 Internal Server Error" if happens("errors") else "200 OK", [])
    return []


def instrumented(app):
    """Records the instrument that the WSGI instrumentation records by default, where that is not installed."""
    duration = metrics.get_meter("wsgi").create_histogram("http.server.duration", unit="ms")

    def handle(request, respond):
        began = time.monotonic()

        def record(status, headers):
            attributes = {"http.method": request["REQUEST_METHOD"], "http.status_code": int(status[:3])}
            duration.record(round(1000 * (time.monotonic() - began)), attributes)
            respond(status, headers)

        return app(request, record)

    return handle


try:
    from opentelemetry.instrumentation.wsgi import OpenTelemetryMiddleware
except ImportError:
    OpenTelemetryMiddleware = instrumented


class Server(ThreadingMixIn, WSGIServer):
    request_queue_size = 128


class QuietHandler(WSGIRequestHandler):
    def log_message(self, *_):
        pass


make_server("127.0.0.1", int(os.environ["PORT"]), OpenTelemetryMiddleware(shop), Server, QuietHandler).serve_forever()
