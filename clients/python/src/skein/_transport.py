"""Sends requests to whichever node responds, over connections that are kept alive."""

from __future__ import annotations

import contextlib
import http.client
import json
import logging
import math
import os
import re
import socket
import ssl
import threading
import time
import urllib.parse
import uuid
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, TypeVar

from ._endpoint_order import EndpointOrder
from ._endpoints import Connection, Connector, Endpoint, endpoints_of_nodes
from ._errors import (
    ApiError,
    ProxyFailedError,
    ProxyNotFoundError,
    SkeinError,
    UnreachableError,
    UntrustedError,
    error_of_problem,
)
from ._local import known_data_dirs
from ._old_node import is_not_understood, old_node_error

_Answer = TypeVar("_Answer")

_READ_SECONDS = 15.0
#: This exceeds the 30 s that a node waits for a leader, because its error says more than a timeout.
_WRITE_SECONDS = 35.0
RETRY_SECONDS = 0.25
#: How long a request is repeated while it exceeds the request rate of its token.
_RATE_PATIENCE_SECONDS = 300.0
#: How long a request is repeated while the cluster is too busy to accept it.
_BUSY_PATIENCE_SECONDS = 300.0
_IDLE_CONNECTIONS_MAX = 16
#: The list of nodes is requested at most this often, and only along with other requests.
_LEARN_EVERY_SECONDS = 30.0
_LEARN_SECONDS = 3.0
_TRANSIENT_CODES = ("NO_LEADER", "NO_QUORUM", "CELL_CLOSED", "NODE_STOPPING", "VERSION_MISMATCH")
#: With these statuses, a proxy blames its node. Any other 5xx may be a fault of the proxy itself.
_GATEWAY_STATUSES = (502, 503, 504)
#: A request has it to ask for a node with the majority, and a response if its node is not one.
_QUORUM_HEADER = "X-Skein-Quorum"
#: How often a client that follows a stream on a minority looks for the majority.
_RECHECK_SECONDS = 5.0
#: The routes that read the logs or the outputs of a run.
_OUTPUT_ROUTE = re.compile(r"GET /api/v1/runs/|\w+ /api/v1/blobs/\w+(?::fetch|/content|/files)")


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
        #: Whether the node lacks the majority, and is used because no other can help.
        self.is_last_resort = False
        #: Is called before the connection is closed or reused.
        self.on_close: Callable[[], None] = lambda: None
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
            raise BrokenConnection(_foreign_text(self.status, data)) from None

    def close(self) -> None:
        if self._is_closed:
            return
        self._is_closed = True
        self.on_close()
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


def _foreign_text(status: int, body: bytes) -> str:
    """Describes a response that did not come from a node."""
    if status == 413:
        return "the proxy answered 413, because it limits the size of uploads"
    return f"it is not a Skein node; it answered with HTTP status {status} and {body[:60]!r}"


def _is_transient(error: ApiError) -> bool:
    return error.code in _TRANSIENT_CODES or bool(error.problem.get("retryable"))


def _busy_refusal(failures: Mapping[Endpoint, Exception]) -> ApiError | None:
    """Returns the answer of a node that is healthy, but cannot accept the request yet."""
    errors = (error for error in failures.values() if isinstance(error, ApiError))
    return next((error for error in errors if error.problem.get("retryable")), None)


def _must_stay(error: ApiError, request: Request) -> bool:
    """Whether a node that may be cut off may have recorded a write, whose effects must not repeat."""
    is_replicated = request.method != "GET" and not request.path.startswith("/api/v1/blobs")
    may_be_cut_off = error.code in ("NO_LEADER", "NO_QUORUM")
    return is_replicated and may_be_cut_off and not error.problem.get("unrecorded")


def _is_missing(error: ApiError, request: Request) -> bool:
    """Whether a minority may have what was requested. A run that it accepts exists only there."""
    is_output = _OUTPUT_ROUTE.match(f"{request.method} {request.path}") is not None
    return error.code == "RUN_NOT_FOUND" or (error.code == "BLOB_NOT_FOUND" and is_output)


@dataclass
class _Round:
    """One attempt on each endpoint."""

    failures: dict[Endpoint, Exception] = field(default_factory=dict)
    #: A node's answer that it lacks what was requested.
    missing: ApiError | None = None
    #: Whether only the nodes without the majority are left to try.
    skips_majority: bool = False


class Transport:
    """The HTTP layer. It may be shared between threads.

    Every request must be safe to repeat. It goes to the node that responded last, then to the
    others, until one responds or `retry_for` seconds have passed since the first failure. If several
    nodes are named, one without the majority is used only if no other can help.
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
        self._order = EndpointOrder()
        #: The endpoints at which a node has responded, so that their addresses are right.
        self._reached: set[Endpoint] = set()
        self._named = list(named)
        #: The local node that stands in for the named ones. It may be in another cluster, so the
        #: first connection decides for good which of the two this client uses.
        self._fallback = fallback
        self._uses_fallback: bool | None = None
        self._connector = connector
        self._idle: list[Connection] = []
        self._lock = threading.Lock()
        self._pid = os.getpid()
        self._learn_at = -math.inf if discover else math.inf

    @property
    def current(self) -> Endpoint | None:
        """The node that responded last."""
        return self._order.current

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
        try:
            return self.exchange(request, Response.json)
        except ApiError as error:
            refusal = self._old_node_error() if is_not_understood(error) else None
            if refusal is None:
                raise
            raise refusal from error

    def _old_node_error(self) -> ApiError | None:
        """Asks for the version of the node, and returns an error if it is too old."""
        request = Request("GET", api_path("nodes"), deadline=time.monotonic())
        with contextlib.suppress(SkeinError, KeyError, TypeError):
            return old_node_error(self.exchange(request, Response.json)["nodes"])
        return None

    def exchange(self, request: Request, read: Callable[[Response], _Answer]) -> _Answer:
        """Returns what `read` makes of the response. It is called again if the connection breaks."""

        def read_and_close(response: Response) -> _Answer:
            with response:
                return read(response)

        return self._with_failover(request, read_and_close)

    def open(self, request: Request) -> Response:
        """Returns the response as a stream. Call `report_failure` if it breaks."""
        response = self._with_failover(request, _checked_stream)
        if response.is_last_resort:
            closed = threading.Event()
            response.on_close = closed.set
            arguments = (request, response, closed)
            threading.Thread(target=self._leave_for_majority, args=arguments, daemon=True).start()
        return response

    def _leave_for_majority(
        self, request: Request, stream: Response, closed: threading.Event
    ) -> None:
        """Breaks a stream on a minority once a node with the majority can serve it."""
        probe = replace(request, on_send=None)
        while not closed.wait(_RECHECK_SECONDS):
            for endpoint in self._order.sorted(self._known()):
                with contextlib.suppress(SkeinError, BrokenConnection, OSError):
                    _checked_stream(self._send(endpoint, probe, requires_quorum=True)).close()
                    if not closed.is_set():
                        # A TLS socket's own method would disturb its reader.
                        socket.socket.shutdown(stream.connection.connected, socket.SHUT_RDWR)
                    return

    def report_failure(self, endpoint: Endpoint) -> None:
        """Makes the next request try the other nodes first."""
        self._order.failed(endpoint)

    def close(self) -> None:
        """Closes the idle connections. A later request opens a new one."""
        with self._lock:
            idle, self._idle = self._idle, []
        for connection in idle:
            connection.close()

    def _known(self) -> list[Endpoint]:
        known = self._named or [Endpoint(path) for path in known_data_dirs()]
        return list(dict.fromkeys(known + self.learned))

    def _endpoints(self) -> Iterator[Endpoint]:
        # Finding the local nodes is slow, so it is put off until the current one has failed.
        first = self._order.preferred
        if first is not None:
            yield first
        known = self._known()
        yield from self._order.sorted([each for each in known if each != first])
        if self._fallback and self._fallback not in known and self._uses_fallback is not False:
            yield self._fallback

    def _candidates(self, request: Request, round_: _Round) -> Iterator[tuple[Endpoint, str]]:
        """Yields each endpoint with what it is tried as: "any", "majority" or "minority"."""
        if len(self._named) < 2:
            for endpoint in self._endpoints():
                if round_.skips_majority:
                    return
                yield endpoint, "any"
            return
        # An upload is too large to be sent again only to learn whether a majority is back.
        is_upload = request.headers.get("Content-Type") == "application/octet-stream"
        settled = self._order.minority_in_use if is_upload else self._order.settled
        if settled is not None:
            yield settled, "minority"
        began = time.monotonic()
        for endpoint in self._endpoints():
            if round_.skips_majority:
                break
            if endpoint not in round_.failures:
                yield endpoint, "majority"
        search_seconds = time.monotonic() - began
        for endpoint in self._order.minority(self._known()):
            failure = round_.failures.get(endpoint)
            if failure is None or isinstance(failure, _NoMajority):
                if not round_.skips_majority:
                    self._order.settle(endpoint, search_seconds)
                yield endpoint, "minority"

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
        busy_deadline: float | None = None
        was_sent = False
        pinned: Endpoint | None = None
        while True:
            round_ = _Round()
            candidates = [(pinned, "any")] if pinned else self._candidates(request, round_)
            for endpoint, role in candidates:
                try:
                    response = self._send_within_rate(endpoint, request, role == "majority")
                    response.is_last_resort = role == "minority"
                    self._learn_from(endpoint)
                    return read(response)
                except ApiError as error:
                    round_.failures[endpoint] = error
                    if _is_missing(error, request):
                        round_.missing = error
                        round_.skips_majority |= role != "minority"
                        continue
                    # A node's own token, unlike one of the cluster, is unknown to other hosts.
                    if endpoint.node_id and error.status == 401:
                        self.learned = [each for each in self.learned if each != endpoint]
                    elif error.retry_after or not _is_transient(error):
                        raise
                    was_sent = True
                    if _must_stay(error, request):
                        pinned, round_.missing = endpoint, None
                except _ForeignResponse as error:
                    round_.failures[endpoint] = error
                    was_sent |= error.is_outage
                except (_NotConnected, _NoMajority) as error:
                    round_.failures[endpoint] = error
                except BrokenConnection as error:
                    round_.failures[endpoint], was_sent = error, True
                if not isinstance(round_.failures[endpoint], _NoMajority):
                    self.report_failure(endpoint)
                if pinned or time.monotonic() >= request.deadline:
                    break
            key = request.headers.get("Idempotency-Key") if was_sent else None
            lasting = round_.missing or _lasting_refusal(round_.failures, key)
            if lasting is not None:
                raise lasting
            busy = _busy_refusal(round_.failures)
            if busy is not None:
                now = time.monotonic()
                busy_deadline = busy_deadline or min(request.deadline, now + _BUSY_PATIENCE_SECONDS)
                if now >= busy_deadline:
                    raise busy
                # The cluster is up, so this time is no part of an outage.
                deadline = None
                time.sleep(RETRY_SECONDS)
                continue
            deadline = deadline or min(request.deadline, time.monotonic() + self.retry_for)
            # If no node has ever responded, the address is probably wrong, so waiting is useless.
            if time.monotonic() >= deadline or (self.current is None and not was_sent):
                raise _proxy_failure(round_.failures, key) or _unreachable(round_.failures, key)
            time.sleep(RETRY_SECONDS)

    def _send_within_rate(
        self, endpoint: Endpoint, request: Request, requires_quorum: bool
    ) -> Response:
        """Sends a request, and repeats it with a new token, or once the token's rate allows."""
        deadline = min(request.deadline, time.monotonic() + _RATE_PATIENCE_SECONDS)
        while True:
            try:
                return self._send(endpoint, request, requires_quorum)
            except _TokenReplaced:
                continue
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

    def _send(
        self, endpoint: Endpoint, request: Request, requires_quorum: bool = False
    ) -> Response:
        kept = self._take_idle(endpoint)
        if kept is not None:
            try:
                return self._send_on(kept, request, requires_quorum)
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
        return self._send_on(connection, request, requires_quorum)

    def _send_on(self, connection: Connection, request: Request, requires_quorum: bool) -> Response:
        headers = {"Accept": "application/json", **request.headers}
        if token := connection.token:
            headers["Authorization"] = f"Bearer {token}"
        if requires_quorum:
            headers[_QUORUM_HEADER] = "required"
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
        has_majority = response.headers.get(_QUORUM_HEADER) != "lost"
        if response.status < 300:
            if not _is_page(response):
                self._reached.add(connection.endpoint)
            self._order.responded(connection.endpoint, has_majority if requires_quorum else None)
            return response
        with response:
            content = response.read()
        if not has_majority and response.status == 503:
            self._reached.add(connection.endpoint)
            self._order.refused(connection.endpoint)
            raise _NoMajority("it cannot reach a majority of the voters")
        problem = _problem_in(content)
        if problem is None:
            raise _ForeignResponse(response.status, content, connection.endpoint in self._reached)
        self._reached.add(connection.endpoint)
        # A node refuses a wrong token with 401, and with 429 after many of them.
        if response.status in (401, 429) and connection.token != token:
            raise _TokenReplaced("a key rotation has replaced the token")
        refusal = error_of_problem(response.status, problem)
        if "x-skein-rate-limit" in response.headers:
            seconds = response.headers.get("Retry-After", "")
            refusal.retry_after = int(seconds) if seconds.isdecimal() else 1
        raise refusal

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


class _TokenReplaced(BrokenConnection):
    """The token's file has changed since it was read for the refused request."""


class _NoMajority(BrokenConnection):
    """The node has refused a request that required a quorum, and has recorded nothing."""


class _ForeignResponse(BrokenConnection):
    """A proxy or another server has answered with an error."""

    def __init__(self, status: int, body: bytes, has_reached_node: bool) -> None:
        self.status = status
        #: Whether a proxy says that its node is down, overloaded or slow. Some, such as Traefik,
        #: answer 404 while the node's container restarts.
        self.is_outage = status >= 500 or (status == 404 and has_reached_node)
        # A server at a wrong address may answer 500 too, and its response helps to recognise it.
        is_proxy = self.is_outage and (status != 500 or has_reached_node)
        text = f"the proxy answered {status}" if is_proxy else _foreign_text(status, body)
        super().__init__(text)


def _is_page(response: Response) -> bool:
    """A proxy may answer with its login page."""
    return response.headers.get_content_type() == "text/html"


def _checked_stream(response: Response) -> Response:
    if _is_page(response):
        with response:
            raise BrokenConnection(_foreign_text(response.status, response.read_some()))
    return response


def _problem_in(body: bytes) -> Mapping[str, Any] | None:
    """Returns a node's error, or None if the body is from another server."""
    with contextlib.suppress(ValueError):
        problem = json.loads(body)
        if not isinstance(problem, dict):
            return None
        # An internal error and a failed health check have no code.
        is_uncoded = (
            problem.get("title") == "Internal error" or problem.get("status") == "unhealthy"
        )
        if is_uncoded or isinstance(problem.get("code"), str):
            return problem
    return None


def _lasting_refusal(
    failures: Mapping[Endpoint, Exception], request_key: str | None
) -> SkeinError | None:
    """Returns the error for another server's refusal, unless a node may yet serve the request."""
    reached = {
        endpoint: error
        for endpoint, error in failures.items()
        if not isinstance(error, _NotConnected)
    }
    refusals = [
        (endpoint, error)
        for endpoint, error in reached.items()
        if isinstance(error, _ForeignResponse) and not error.is_outage
    ]
    if not refusals or len(refusals) < len(reached):
        return None
    endpoint, error = refusals[0]
    if request_key is not None:
        return _proxy_error(error.status, failures, request_key)
    problem = {"detail": f"{endpoint}: {error}"}
    if error.status == 413:
        problem["hint"] = (
            "Raise the proxy's limit. nginx allows 1 MB unless you set client_max_body_size."
        )
    return error_of_problem(error.status, problem)


def _proxy_failure(
    failures: Mapping[Endpoint, Exception], request_key: str | None
) -> SkeinError | None:
    """Returns the error for a proxy's own 404 or 5xx that has outlasted the retries, if there is one."""
    for error in failures.values():
        if not isinstance(error, _ForeignResponse) or not error.is_outage:
            continue
        if error.status not in _GATEWAY_STATUSES:
            return _proxy_error(error.status, failures, request_key)
    return None


def _proxy_error(
    status: int, failures: Mapping[Endpoint, Exception], request_key: str | None
) -> SkeinError:
    kind = ProxyNotFoundError if status == 404 else ProxyFailedError
    error = kind(status, {"detail": str(_unreachable(failures, request_key))})
    error.request_key = request_key
    return error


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
