"""Delivers a cancellation or timeout to the function that is running."""

from __future__ import annotations

import json
import threading
from collections.abc import Callable

from .channel import Channel


class Cancelled(BaseException):
    """Interrupts a function. Like `KeyboardInterrupt`, it passes `except Exception`."""


def _raise_cancelled() -> None:
    raise Cancelled


class Cancellation:
    """The state of one call. During a call, the only message that can arrive is its `abort`."""

    def __init__(self, channel: Channel) -> None:
        self._channel = channel
        self._lock = threading.RLock()
        self._is_over = False
        self._is_watched = False
        self.was_interrupted = False
        self.interrupt: Callable[[], object] = _raise_cancelled
        self._reason: str | None = None

    def watch(self) -> str | None:
        """Returns the error code, if any. From now on the function is not interrupted."""
        self._is_watched = True
        with self._lock:
            if self._reason is None and not self._is_over and self._channel.has_message():
                self._reason = json.loads(self._channel.receive()[2])["code"]
            return self._reason

    def deliver(self) -> None:
        """Interrupts the function if it has been cancelled and does not check for that itself."""
        if self._is_watched or self._is_over or self.was_interrupted:
            return
        if self._channel.has_message():
            self.was_interrupted = True
            self.interrupt()

    def end(self) -> None:
        """Stops reading, so that a thread that outlives the call cannot take the next call."""
        self._is_over = True
        if self._is_watched and self._channel.is_open:
            # Wait for a thread that is reading.
            with self._lock:
                pass
