"""Keeps a module from waiting forever for a run that needs the module's own slot."""

from __future__ import annotations

import contextlib
import os
import re
import socket
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any

from ._deadlock import WAIT_TAG, Deadlock, find_deadlock
from ._endpoints import Connection
from ._errors import DeadlockError, SkeinError
from ._events import ServerEvent, stream_events
from ._transport import Transport

_DEADLOCK_CHECK_SECONDS = 2.0
_PROGRESS_TAIL_BYTES = 4096


class _FunctionProgress:
    """The progress of the Python function that this process runs."""

    def __init__(self, context: Any) -> None:
        self._context = context

    def read(self) -> tuple[Any, str]:
        return self._context._progress or (None, "")

    def write(self, fraction: Any, message: str) -> None:
        self._context.progress(fraction, message)


class _CommandProgress:
    """The progress of the command that has started this process."""

    def __init__(self, path: str) -> None:
        self._path = path

    def read(self) -> tuple[Any, str]:
        line = ""
        with contextlib.suppress(OSError), open(self._path, "rb") as file:
            file.seek(max(0, file.seek(0, os.SEEK_END) - _PROGRESS_TAIL_BYTES))
            line = file.read().decode(errors="replace").rstrip().rpartition("\n")[2]
        first, _, rest = line.partition(" ")
        return (first, rest) if re.fullmatch(r"\d*\.?\d+%?", first) else ("", line)

    def write(self, fraction: Any, message: str) -> None:
        with contextlib.suppress(OSError), open(self._path, "a", encoding="utf-8") as file:
            # An empty line would not replace the previous one.
            print(f"{fraction} {message}".strip() or "running", file=file)


def _module_progress() -> _FunctionProgress | _CommandProgress | None:
    """Returns the progress of the module that this process belongs to, if any."""
    if "SKEIN_PROGRESS" in os.environ:
        return _CommandProgress(os.environ["SKEIN_PROGRESS"])
    if "SKEIN_EXECUTION" not in os.environ:
        return None
    # The runner of every version has the context in this frame (skein_runner/host.py).
    frame = sys._current_frames().get(threading.main_thread().ident or 0)
    while frame is not None and frame.f_code.co_name != "_serve_call":
        frame = frame.f_back
    context = None if frame is None else frame.f_locals.get("context")
    if context is not None and context._channel.is_open:
        return _FunctionProgress(context)
    # This is a child process of a function.
    path = os.environ.get("SKEIN_WAIT_FILE")
    return None if path is None else _CommandProgress(path)


class NestedWait:
    """A wait of the module that is running when this object is created. Elsewhere it does nothing."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._progress = _module_progress()
        self.is_nested = self._progress is not None
        self._tag = ""
        self._deadlock: Deadlock | None = None
        self._found_at = 0.0

    def check(self, run_id: str) -> DeadlockError | None:
        """Announces that the module waits for a run. Returns an error if it has to give up."""
        if self._progress is None:
            return None
        tag = f"[waits-for:{run_id}]"
        if tag != self._tag:
            self.end()
            self._tag = tag
        fraction, message = self._progress.read()
        # If several threads wait, they take turns.
        if not WAIT_TAG.match(message):
            self._progress.write(fraction, f"{tag} {message}")
        before, found = self._deadlock, None
        with contextlib.suppress(SkeinError):
            found = find_deadlock(lambda path: self._transport.request("GET", path), run_id)
        self._deadlock = found
        if found is None or before is None or found.run_ids != before.run_ids:
            self._found_at = time.monotonic()
        elif time.monotonic() - self._found_at >= found.patience_seconds:
            return DeadlockError(
                f"Deadlock: the nested run {run_id} cannot continue, because what it needs is held"
                f" by calls or modules that are waiting for nested runs ({found.summary})."
                " Run fewer of the outer ones at once (max_workers, max-parallel), or let them"
                " reserve less, such as cpu=0"
            )
        return None

    def end(self) -> None:
        """Withdraws the announcement."""
        tag, self._tag, self._deadlock = self._tag, "", None
        if tag and self._progress is not None:
            fraction, message = self._progress.read()
            if message.startswith(tag):
                self._progress.write(fraction, message[len(tag) + 1 :])


def follow_run(
    transport: Transport, run_id: str, path: str, *, only_final: bool = False
) -> Iterator[ServerEvent]:
    """Yields the events of a stream that ends with a run, or raises `DeadlockError`."""
    wait = NestedWait(transport)
    if not wait.is_nested:
        yield from stream_events(transport, path, only_final=only_final)
        return
    stop = threading.Event()
    error: DeadlockError | None = None
    connected: socket.socket | None = None

    def on_send(connection: Connection) -> None:
        nonlocal connected
        connected = connection.connected
        if error is not None:
            raise error

    def watch() -> None:
        nonlocal error
        while error is None and not stop.wait(_DEADLOCK_CHECK_SECONDS):
            error = wait.check(run_id)
        wait.end()
        if connected is not None and not stop.is_set():
            # This makes the stream reconnect. A TLS socket's own method would disturb its reader.
            with contextlib.suppress(OSError):
                socket.socket.shutdown(connected, socket.SHUT_RDWR)

    watcher = threading.Thread(target=watch, name="skein-deadlock", daemon=True)
    watcher.start()
    try:
        yield from stream_events(transport, path, on_send=on_send, only_final=only_final)
    finally:
        stop.set()
        watcher.join(_DEADLOCK_CHECK_SECONDS)
