"""Decides whether a module is waiting for the calls that it has submitted to a SkeinExecutor."""

from __future__ import annotations

import time
from collections.abc import Collection
from typing import Any

from ._executor_batch import Task
from ._nested import NestedWait
from ._transport import Transport

#: `wait`, callbacks and polling may have a timeout that is unknown here. They count as waiting
#: only after no call has ended for this long.
_INDIRECT_WAIT_SECONDS = 20.0


class NestedCalls:
    def __init__(self, transport: Transport) -> None:
        self.wait = NestedWait(transport)
        #: Whether a thread waits for all calls.
        self.is_joined = False
        self._quiet_since = time.monotonic()

    def restart(self) -> None:
        """Notes that a call has ended, so the module may have stopped waiting."""
        self._quiet_since = time.monotonic()
        self.wait.end()

    def awaited_run(self, unfinished: Collection[Task]) -> str:
        """Returns the ID of a run that the module waits for, or ""."""
        if not self.wait.is_nested:
            return ""
        awaited = [task for task in unfinished if self._is_awaited(task.future)]
        # A task that is still in the client waits for those that have been sent.
        sent = [task for task in awaited if task.batch] or [
            task for task in unfinished if task.batch
        ]
        if not awaited or not sent:
            self.wait.end()
            return ""
        return min(sent, key=lambda task: task.has_started).future.run_id or ""

    def _is_awaited(self, future: Any) -> bool:
        if self.is_joined or future._is_awaited:
            return True
        asked_at = (
            time.monotonic() if future._waiters or future._done_callbacks else future._asked_at
        )
        return bool(asked_at - self._quiet_since >= _INDIRECT_WAIT_SECONDS)
