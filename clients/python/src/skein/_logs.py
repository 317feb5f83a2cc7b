"""Turns the events of a log stream into lines."""

from __future__ import annotations

import base64
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from ._errors import ResultError
from ._events import ServerEvent

#: Longer lines are split, so that output without line breaks does not pile up in memory.
_LINE_BYTES_MAX = 1024 * 1024
_LOST_NOTICE = b"[skein: the rest of this attempt's output is unavailable]"


class LogLine(NamedTuple):
    """A line that a module printed, without its line break."""

    module: str
    attempt: int
    text: str

    def __str__(self) -> str:
        return f"{self.module} | {self.text}"


class _ExecutionLog:
    """The output of one execution. After a reconnect, a node may send some of it again."""

    def __init__(self, module: str, attempt: int) -> None:
        self._module = module
        self._attempt = attempt
        self._next = 0
        self._pending = b""
        self._is_lost = False

    def add(self, data: bytes, end: int) -> list[LogLine]:
        fresh = data[max(0, len(data) - (end - self._next)) :]
        self._next = max(self._next, end)
        *lines, self._pending = (self._pending + fresh).split(b"\n")
        overlong = self.flush() if len(self._pending) > _LINE_BYTES_MAX else []
        return [self._line(line) for line in lines] + overlong

    def flush(self) -> list[LogLine]:
        pending, self._pending = self._pending, b""
        return [self._line(pending)] if pending else []

    def lose(self) -> list[LogLine]:
        was_lost, self._is_lost = self._is_lost, True
        return [] if was_lost else [*self.flush(), self._line(_LOST_NOTICE)]

    def _line(self, data: bytes) -> LogLine:
        text = data.removesuffix(b"\r").decode("utf-8", "replace")
        return LogLine(self._module, self._attempt, text)


def log_lines(events: Iterable[ServerEvent], module: str) -> Iterator[LogLine]:
    """Yields each line once. `module` names the events that do not name their own."""
    logs: dict[str, dict[int, _ExecutionLog]] = {}
    for name, event, _ in events:
        if name == "problem":
            raise ResultError(f"A log is unavailable: {event['detail']}")
        owner, kind = event.get("module", module), event.get("type")
        executions = logs.setdefault(owner, {})
        if kind == "execution":
            executions.setdefault(event["fence"], _ExecutionLog(owner, event["attempt"]))
        elif kind in ("output", "lost"):
            log = executions.setdefault(event["fence"], _ExecutionLog(owner, event["attempt"]))
            if kind == "lost":
                yield from log.lose()
            elif "text" in event:
                yield from log.add(event["text"].encode(), event["next"])
            else:
                yield from log.add(base64.b64decode(event["base64"]), event["next"])
        elif kind == "end":
            for log in executions.values():
                yield from log.flush()
    for executions in logs.values():
        for log in executions.values():
            yield from log.flush()
