"""An OTLP/HTTP receiver that decodes requests with the official protobuf definitions.

It prints its port, and then one JSON line per span. Unknown fields and wrong types are errors.
It answers 503 while the file named by its argument exists.
"""

import base64
import json
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

from google.protobuf.json_format import ParseDict
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2


def with_base64_ids(fields: dict[str, Any]) -> dict[str, Any]:
    """OTLP writes IDs in hexadecimal, unlike protobuf's own JSON mapping."""
    for key in fields.keys() & {"traceId", "spanId", "parentSpanId"}:
        fields[key] = base64.b64encode(bytes.fromhex(fields[key])).decode()
    return fields


def values_of(attributes: Any) -> dict[str, Any]:
    return {one.key: getattr(one.value, one.value.WhichOneof("value")) for one in attributes}


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.read_body()
        is_down = os.path.exists(sys.argv[1])
        if not is_down:
            self.print_spans(body)
        self.send_response(503 if is_down else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def read_body(self) -> bytes:
        if "Content-Length" in self.headers:
            return self.rfile.read(int(self.headers["Content-Length"]))
        body = b""
        while True:
            size = int(self.rfile.readline(), 16)
            body += self.rfile.read(size + 2)[:-2]
            if size == 0:
                return body

    def print_spans(self, body: bytes) -> None:
        request = trace_service_pb2.ExportTraceServiceRequest()
        if self.headers["Content-Type"] == "application/json":
            ParseDict(json.loads(body, object_hook=with_base64_ids), request)
        else:
            request.ParseFromString(body)
        for group in request.resource_spans:
            for span in (span for scope in group.scope_spans for span in scope.spans):
                fields = {
                    "path": self.path,
                    "authorization": self.headers["Authorization"],
                    "resource": values_of(group.resource.attributes),
                    "traceId": span.trace_id.hex(),
                    "spanId": span.span_id.hex(),
                    "parentId": span.parent_span_id.hex(),
                    "name": span.name,
                    "kind": span.SpanKind.Name(span.kind),
                    "status": span.status.StatusCode.Name(span.status.code),
                    "startedAt": span.start_time_unix_nano / 1e6,
                    "endedAt": span.end_time_unix_nano / 1e6,
                    "attributes": values_of(span.attributes),
                }
                print(json.dumps(fields), flush=True)

    def log_message(self, format: str, *args: Any) -> None:
        pass


server = HTTPServer(("127.0.0.1", 0), Receiver)
print(server.server_port, flush=True)
server.serve_forever()
