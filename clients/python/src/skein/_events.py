"""Reads server-sent events, and resumes on another node when a stream breaks."""

from __future__ import annotations

import json
import math
import time
from collections.abc import Callable, Generator, Iterator
from typing import Any, NamedTuple

from ._endpoints import Connection
from ._errors import NotFoundError, SkeinError, UnreachableError
from ._transport import RETRY_SECONDS, BrokenConnection, Request, Response, Transport

#: A node sends a comment every 15 s, so a longer silence means that it is gone.
_SILENCE_SECONDS = 20.0


class WaitTimeoutError(SkeinError, TimeoutError):
    """The time to wait has passed. The run continues."""


class ServerEvent(NamedTuple):
    name: str
    data: Any
    id: str


def _stream_lines(response: Response, deadline: float | None) -> Iterator[bytes]:
    pieces: list[bytes] = []
    while True:
        response.connection.connected.settimeout(_seconds_until(deadline))
        data = response.read_some()
        if not data:
            return
        *lines, rest = data.split(b"\n")
        for line in lines:
            yield b"".join([*pieces, line]).rstrip(b"\r")
            pieces = []
        pieces.append(rest)


def _parse_events(lines: Iterator[bytes]) -> Iterator[ServerEvent]:
    fields: dict[bytes, bytes] = {}
    for line in lines:
        if line:
            name, _, value = line.partition(b":")
            # A node sends the JSON of an event on one line.
            fields[name] = value.removeprefix(b" ")
            continue
        if b"data" in fields:
            event = fields.get(b"event", b"message").decode()
            yield ServerEvent(event, json.loads(fields[b"data"]), fields.get(b"id", b"").decode())
        fields = {}


def _seconds_until(deadline: float | None) -> float:
    if deadline is None:
        return _SILENCE_SECONDS
    left = deadline - time.monotonic()
    if left <= 0:
        raise WaitTimeoutError("Timed out; the run continues")
    return min(left, _SILENCE_SECONDS)


def stream_events(
    transport: Transport,
    path: str,
    *,
    after: str = "0",
    deadline: float | None = None,
    on_send: Callable[[Connection], None] | None = None,
    only_final: bool = False,
) -> Generator[ServerEvent, None, None]:
    """Yields events up to and including `final`. `deadline` is a time of `time.monotonic()`.

    With `only_final`, the node may omit the events before the end of the run.
    """
    lost_at: float | None = None
    while True:
        headers = {"Accept": "text/event-stream", "Last-Event-ID": after}
        if only_final:
            headers["Prefer"] = "events=final"
        request = Request("GET", path, headers=headers, timeout=_seconds_until(deadline))
        request.deadline = deadline or math.inf
        request.on_send = on_send
        try:
            with transport.open(request) as response:
                try:
                    for event in _parse_events(_stream_lines(response, deadline)):
                        lost_at, after = None, event.id or after
                        yield event
                        if event.name == "final":
                            return
                    lost_at = None
                except BrokenConnection:
                    _seconds_until(deadline)
                    transport.report_failure(response.connection.endpoint)
        except NotFoundError as error:
            # A node that has just joined or restarted may not have the run yet.
            lost_at = lost_at or time.monotonic()
            if error.code != "RUN_NOT_FOUND" or time.monotonic() - lost_at > transport.retry_for:
                raise
        except UnreachableError:
            _seconds_until(deadline)
            raise
        time.sleep(RETRY_SECONDS)
