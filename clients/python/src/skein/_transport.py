"""Sends requests to whichever node responds, over connections that are kept alive."""

from __future__ import annotations

import contextlib
import http.client
import json
import logging
import math
import os
import ssl
import threading
import time
import urllib.parse
import uuid
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeVar

from ._endpoints import Connection, Connector, Endpoint, endpoints_of_nodes
from ._errors import ApiError, SkeinError, UnreachableError, UntrustedError, error_of_problem
from ._local import known_data_dirs

_Answer = TypeVar("_Answer")

_READ_SECONDS = 15.0
#: This exceeds the 30 s that a node waits for a leader, because its error says more than a timeout.
_WRITE_SECONDS = 35.0
RETRY_SECONDS = 0.25
#: How long a request is repeated while it exceeds the request rate of its token.
_RATE_PATIENCE_SECONDS = 300.0
_IDLE_CONNECTIONS_MAX = 16
_ENDPOINTS_MAX = 64
#: The list of nodes is requested at most this often, and only along with other requests.
_LEARN_EVERY_SECONDS = 30.0
_LEARN_SECONDS = 3.0
_TRANSIENT_CODES = ("NO_LEADER", "NO_QUORUM", "CELL_CLOSED", "NODE_STOPPING", "VERSION_MISMATCH")


def new_request_key() -> str:
    """Returns a UUIDv7. Its timestamp lets a node tell when a key is too old to be checked."""
    key = bytearray((time.time_ns() // 1_000_000).to_bytes(6, "big") + os.urandom(10))
    key[6] = 0x70 | key[6] & 0x0F
    key[8] = 0x80 | key[8] & 0x3F
    return str(uuid.UUID(bytes=bytes(key)))


def api_path(*segments: str, **query: str | int | None) -> str:
    """Returns the escaped path of a route under /api/v1. Query values of None are left out."""
    path = "/".join(urllib.parse.quote(segment, safe="") for segment in segments)
    given = urllib.parse.urlencode({k: v for k, v in query.items() if v is not None})
    return f"/api/v1/{path}?{given}" if given else f"/api/v1/{path}"


class BrokenConnection(Exception):
    """A connection failed. Unlike an OSError, this cannot come from a local file."""


@dataclass
class Request:
    method: str
    path: str
    #: The bytes, or a function that yields them from the start for each attempt.
    body: bytes | Callable[[], Iterable[bytes]] | None = None
    headers: dict[str, str] = field(default_factory=dict)
    #: How long the node may stay silent, in seconds.
    timeout: float | None = None
    #: The time of `time.monotonic()` after which the request is not repeated.
    deadline: float = math.inf
    #: Is called with the connection before each attempt. It may raise an error to end the request.
    on_send: Callable[[Connection], None] | None = None


class Response:
    """A successful response whose body has not been read. Close it, or use it in `with`."""

    def __init__(
        self,
        raw: http.client.HTTPResponse,
        connection: Connection,
        release: Callable[[Connection], None],
    ) -> None:
        self.status = raw.status
        self.headers = raw.headers
        self.connection = connection
        self._raw = raw
        self._release = release
        self._is_complete = False
        self._is_closed = False

    def read(self) -> bytes:
        """Returns the whole body."""
        return b"".join(iter(self.read_some, b""))

    def read_some(self) -> bytes:
        """Returns the bytes that have arrived, waiting for at least one, or b"" at the end."""
        try:
            data = self._raw.read1(1 << 20)
        except (OSError, http.client.HTTPException) as error:
            raise BrokenConnection(_failure_text(error)) from error
        if not data and self._raw.length:
            raise BrokenConnection("the response is incomplete")
        self._is_complete = not data
        return data

    def json(self) -> Any:
        data = self.read()
        try:
            return json.loads(data) if data else None
        except ValueError:
            raise BrokenConnection(f"it is not a Skein node; it sent {data[:60]!r}") from None

    def close(self) -> None:
        if self._is_closed:
            return
        self._is_closed = True
        self._raw.close()
        if self._is_complete and not self._raw.will_close:
            self._release(self.connection)
        else:
            self.connection.close()

    def __enter__(self) -> Response:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _failure_text(error: BaseException) -> str:
    if isinstance(error, (ConnectionRefusedError, FileNotFoundError)):
        return "nothing is listening"
    return str(error) or type(error).__name__


def _is_transient(error: ApiError) -> bool:
    is_proxy_error = not error.code and error.status in (502, 503, 504)
    return is_proxy_error or error.code in _TRANSIENT_CODES or bool(error.problem.get("retryable"))


class Transport:
    """The HTTP layer. It may be shared between threads.

    Every request must be safe to repeat. It goes to the node that responded last, then to the
    others, until one responds or `retry_for` seconds have passed since the first failure.
    """

    def __init__(
        self,
        named: Sequence[Endpoint],
        connector: Connector,
        retry_for: float,
        discover: bool,
        fallback: Endpoint | None = None,
    ) -> None:
        self.retry_for = retry_for
        #: Other nodes of the cluster, which are tried after the named or local ones.
        self.learned: list[Endpoint] = []
        #: The node that responded last.
        self.current: Endpoint | None = None
        self._named = list(named)
        #: The local node that stands in for the named ones. It may be in another cluster, so the
        #: first connection decides for good which of the two this client uses.
        self._fallback = fallback
        self._uses_fallback: bool | None = None
        self._connector = connector
        self._idle: list[Connection] = []
        self._failed_at: dict[Endpoint, float] = {}
        self._lock = threading.Lock()
        self._pid = os.getpid()
        self._learn_at = -math.inf if discover else math.inf

    def request(
        self,
        method: str,
        path: str,
        body: object = None,
        *,
        request_key: str | None = None,
        timeout: float | None = None,
    ) -> Any:
        """Sends `body` as JSON, or as it is if it is bytes, and returns the decoded response.

        A write gets one request key for all its attempts, so the cluster applies it only once.
        """
        request = Request(method, path, timeout=timeout)
        if isinstance(body, bytes):
            request.body = body
            request.headers["Content-Type"] = "application/octet-stream"
        elif body is not None:
            request.body = json.dumps(body, allow_nan=False, separators=(",", ":")).encode()
            request.headers["Content-Type"] = "application/json"
        if method != "GET":
            request.headers["Idempotency-Key"] = request_key or new_request_key()
        return self.exchange(request, Response.json)

    def exchange(self, request: Request, read: Callable[[Response], _Answer]) -> _Answer:
        """Returns what `read` makes of the response. It is called again if the connection breaks."""

        def read_and_close(response: Response) -> _Answer:
            with response:
                return read(response)

        return self._with_failover(request, read_and_close)

    def open(self, request: Request) -> Response:
        """Returns the response as a stream. Call `report_failure` if it breaks."""
        return self._with_failover(request, lambda response: response)

    def report_failure(self, endpoint: Endpoint) -> None:
        """Makes the next request try the other nodes first."""
        self._failed_at[endpoint] = time.monotonic()

    def close(self) -> None:
        """Closes the idle connections. A later request opens a new one."""
        with self._lock:
            idle, self._idle = self._idle, []
        for connection in idle:
            connection.close()

    def _endpoints(self) -> Iterable[Endpoint]:
        first = self.current
        if first is not None and first not in self._failed_at:
            yield first
        else:
            first = None
        known = self._named or [Endpoint(path) for path in known_data_dirs()]
        others = [each for each in dict.fromkeys(known + self.learned) if each != first]
        yield from sorted(others, key=lambda each: self._failed_at.get(each, 0))[:_ENDPOINTS_MAX]
        if self._fallback and self._fallback not in known and self._uses_fallback is not False:
            yield self._fallback

    def _choose(self, endpoint: Endpoint) -> bool:
        """Notes a new connection, and returns whether it may be used."""
        if self._fallback is None or endpoint.node_id:
            return True
        is_fallback = endpoint == self._fallback
        with self._lock:
            if self._uses_fallback is None:
                self._uses_fallback = is_fallback
                if is_fallback:
                    self._named = [endpoint]
                    logging.getLogger("skein").warning(
                        "Using %s (SKEIN_DATA_DIR), because SKEIN_API cannot be reached", endpoint
                    )
            return self._uses_fallback == is_fallback

    def _with_failover(self, request: Request, read: Callable[[Response], _Answer]) -> _Answer:
        deadline: float | None = None
        was_sent = False
        while True:
            failures: dict[Endpoint, Exception] = {}
            for endpoint in self._endpoints():
                try:
                    response = self._send_within_rate(endpoint, request)
                    self._learn_from(endpoint)
                    return read(response)
                except ApiError as error:
                    # A node's own token, unlike one of the cluster, is unknown to other hosts.
                    if endpoint.node_id and error.status == 401:
                        self.learned = [each for each in self.learned if each != endpoint]
                    elif error.retry_after or not _is_transient(error):
                        raise
                    failures[endpoint], was_sent = error, True
                except _NotConnected as error:
                    failures[endpoint] = error
                except BrokenConnection as error:
                    failures[endpoint], was_sent = error, True
                self.report_failure(endpoint)
                if time.monotonic() >= request.deadline:
                    break
            deadline = deadline or min(request.deadline, time.monotonic() + self.retry_for)
            # If no node has ever responded, the address is probably wrong, so waiting is useless.
            if time.monotonic() >= deadline or (self.current is None and not was_sent):
                key = request.headers.get("Idempotency-Key") if was_sent else None
                raise _unreachable(failures, key)
            time.sleep(RETRY_SECONDS)

    def _send_within_rate(self, endpoint: Endpoint, request: Request) -> Response:
        """Sends a request, and sends it again after Retry-After if it exceeds the token's rate."""
        deadline = min(request.deadline, time.monotonic() + _RATE_PATIENCE_SECONDS)
        while True:
            try:
                return self._send(endpoint, request)
            except ApiError as error:
                if not error.retry_after or time.monotonic() + error.retry_after > deadline:
                    raise
                time.sleep(error.retry_after)

    def _learn_from(self, endpoint: Endpoint) -> None:
        if time.monotonic() < self._learn_at:
            return
        self._learn_at = time.monotonic() + _LEARN_EVERY_SECONDS
        request = Request("GET", api_path("nodes"), timeout=_LEARN_SECONDS)
        # The request in progress must not fail because of this one.
        with contextlib.suppress(SkeinError, BrokenConnection, KeyError, TypeError):
            with self._send(endpoint, request) as response:
                self.learned = endpoints_of_nodes(response.json()["nodes"], self._named)

    def _send(self, endpoint: Endpoint, request: Request) -> Response:
        kept = self._take_idle(endpoint)
        if kept is not None:
            try:
                return self._send_on(kept, request)
            except BrokenConnection as error:
                # The node may only have closed a connection that was idle for long.
                if not isinstance(error.__cause__, (ConnectionError, ssl.SSLError)):
                    raise
        try:
            connection = self._connector.connect(endpoint)
        except OSError as error:
            failure = _NotConnected if kept is None else BrokenConnection
            raise failure(_failure_text(error)) from error
        if not self._choose(endpoint):
            connection.close()
            raise _NotConnected("another thread has already chosen a different node")
        return self._send_on(connection, request)

    def _send_on(self, connection: Connection, request: Request) -> Response:
        headers = {"Accept": "application/json", **request.headers}
        if connection.token:
            headers["Authorization"] = f"Bearer {connection.token}"
        usual = _READ_SECONDS if request.method == "GET" else _WRITE_SECONDS
        body = request.body() if callable(request.body) else request.body
        try:
            if request.on_send is not None:
                request.on_send(connection)
            connection.connected.settimeout(request.timeout or usual)
            # A node that refuses a request stops reading its body, but still sends the reason.
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                path = connection.endpoint.prefix + request.path
                connection.request(request.method, path, body, headers)
            response = Response(connection.getresponse(), connection, self._keep_idle)
        except BaseException as error:
            connection.close()
            if isinstance(error, (OSError, http.client.HTTPException)):
                raise BrokenConnection(_failure_text(error)) from error
            raise
        if response.status >= 300:
            with response:
                refusal = error_of_problem(response.status, _problem_in(response.read()))
            if "x-skein-rate-limit" in response.headers:
                seconds = response.headers.get("Retry-After", "")
                refusal.retry_after = int(seconds) if seconds.isdecimal() else 1
            raise refusal
        self.current = connection.endpoint
        self._failed_at.pop(connection.endpoint, None)
        return response

    def _take_idle(self, endpoint: Endpoint) -> Connection | None:
        if self._pid != os.getpid():
            # After a fork, the connections belong to the parent process.
            self._pid, self._idle, self._lock = os.getpid(), [], threading.Lock()
        with self._lock:
            found = next((each for each in reversed(self._idle) if each.endpoint == endpoint), None)
            if found is not None:
                self._idle.remove(found)
            return found

    def _keep_idle(self, connection: Connection) -> None:
        with self._lock:
            self._idle.append(connection)
            if len(self._idle) > _IDLE_CONNECTIONS_MAX:
                self._idle.pop(0).close()


class _NotConnected(BrokenConnection):
    """The connection could not be opened, so nothing was sent."""


def _problem_in(body: bytes) -> Mapping[str, Any]:
    with contextlib.suppress(ValueError):
        problem = json.loads(body)
        if isinstance(problem, dict):
            return problem
    return {}


def _unreachable(failures: Mapping[Endpoint, Exception], request_key: str | None) -> SkeinError:
    reasons = "; ".join(
        f"{endpoint}: {error.detail if isinstance(error, ApiError) else error}"
        for endpoint, error in failures.items()
    )
    text = f"Cannot reach the cluster ({reasons or 'no local node was found for this user'})."
    if request_key is not None:
        text += f" The write may have been applied; repeat it with request_key={request_key!r}."
    elif not failures:
        text += " Start one with `skein`, or set SKEIN_API to the URL of a node."
    is_untrusted = any(isinstance(each.__cause__, UntrustedError) for each in failures.values())
    error = (UntrustedError if is_untrusted else UnreachableError)(text)
    error.request_key = request_key
    return error
