"""Receives OTLP and remote-writes it to Prometheus, because Debian builds Prometheus without its own receiver.

Names follow the receiver's default translation: underscores, a unit suffix, job and instance from the service
attributes, and all other resource attributes on target_info. Usage: receiver.py PORT PROMETHEUS_URL
"""

import struct
import sys
import urllib.request
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest

UNITS = {"s": "_seconds", "ms": "_milliseconds"}
FINEST_SCHEMA = 8


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def field(number, value):
    if isinstance(value, float):
        return varint(number << 3 | 1) + struct.pack("<d", value)
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


def signed(n):
    return 2 * n if n >= 0 else -2 * n - 1


def series(name, labels, content):
    pairs = sorted({**labels, "__name__": name}.items())
    return field(1, b"".join(field(1, field(1, k.encode()) + field(2, v.encode())) for k, v in pairs if v) + content)


def sample(value, ms):
    return field(2, field(1, float(value)) + field(2, ms))


def native(point, ms):
    shift = max(0, point.scale - FINEST_SCHEMA)
    merged = Counter()
    for index, count in enumerate(point.positive.bucket_counts, point.positive.offset):
        merged[(index >> shift) + 1] += count
    first = min(merged, default=0)
    counts = [merged[index] for index in range(first, max(merged, default=0) + 1)]
    deltas = b"".join(varint(signed(count - before)) for before, count in zip([0, *counts], counts))
    span = field(1, signed(first)) + field(2, len(counts))
    fields = {1: point.count, 3: point.sum, 4: signed(point.scale - shift), 6: point.zero_count, 11: span, 12: deltas, 15: ms}
    return field(4, b"".join(field(number, value) for number, value in fields.items()))


def labels_of(attributes):
    return {one.key.replace(".", "_"): str(getattr(one.value, one.value.WhichOneof("value"))) for one in attributes}


def series_of(metric, target):
    name, kind = metric.name.replace(".", "_") + UNITS.get(metric.unit, ""), metric.WhichOneof("data")
    for point in getattr(metric, kind).data_points:
        labels, ms = {**labels_of(point.attributes), **target}, point.time_unix_nano // 1_000_000
        if kind == "exponential_histogram":
            yield ms, series(name, labels, native(point, ms))
        elif kind == "histogram":
            for i, bound in enumerate([*(f"{bound:g}" for bound in point.explicit_bounds), "+Inf"]):
                yield ms, series(f"{name}_bucket", {**labels, "le": bound}, sample(sum(point.bucket_counts[: i + 1]), ms))
        elif kind == "sum":
            yield ms, series(f"{name}_total", labels, sample(point.as_double or point.as_int, ms))


def translate(request):
    for group in request.resource_metrics:
        resource = labels_of(group.resource.attributes)
        target = {"job": resource.pop("service_name"), "instance": resource.pop("service_instance_id", "")}
        found = [one for scope in group.scope_metrics for metric in scope.metrics for one in series_of(metric, target)]
        yield from (content for _, content in found)
        yield series("target_info", {**resource, **target}, sample(1, max(ms for ms, _ in found)))


class Receiver(BaseHTTPRequestHandler):
    def body(self):
        if "content-length" in self.headers:
            return self.rfile.read(int(self.headers["content-length"]))
        size = int(self.rfile.readline(), 16)
        return self.rfile.read(size + 2)[:-2] + (self.body() if size else b"")

    def do_POST(self):
        data = b"".join(translate(ExportMetricsServiceRequest.FromString(self.body())))
        snappy_literal = varint(len(data)) + b"\xfc" + struct.pack("<I", len(data) - 1) + data
        headers = {"content-encoding": "snappy", "content-type": "application/x-protobuf"}
        urllib.request.urlopen(urllib.request.Request(f"{sys.argv[2]}/api/v1/write", snappy_literal, headers))
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Receiver).serve_forever()
