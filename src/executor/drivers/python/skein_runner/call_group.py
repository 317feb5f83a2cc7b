"""Lets a SkeinExecutor run several calls in one module. See ../../function/call-group.ts."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from typing import Any

from .cancellation import Cancellation
from .channel import Channel


class CallGroup:
    def __init__(
        self,
        call_id: int,
        place: dict[str, Any],
        channel: Channel,
        cancellation: Cancellation,
        is_process_clean: Callable[[], bool],
    ) -> None:
        self._call_id = call_id
        self._directory: str = place["workDir"]
        self._inputs: dict[str, str] = place["inputs"]
        self._channel = channel
        self._cancellation = cancellation
        self._is_process_clean = is_process_clean
        self._given = set(os.listdir(self._directory))
        channel.send("group", call_id)

    def advance(self, result: str) -> bool:
        """Returns whether the next call may start. If so, the supervisor has kept `result`."""
        if not (self._channel.is_open and self._reset_place() and self._is_process_clean()):
            return False
        self._channel.send("next", self._call_id, body=json.dumps(result))
        # Any other message is `halt` or `abort`.
        if self._channel.receive()[0] != b"proceed":
            return False
        # The signal of an `abort` may have come while that message was being read.
        self._cancellation.deliver()
        return True

    def _reset_place(self) -> bool:
        """Returns false if the call has left files in the working directory, or removed it."""
        os.environ.update(self._inputs)
        try:
            os.chdir(self._directory)
            return set(os.listdir()) == self._given
        except OSError:
            return False
