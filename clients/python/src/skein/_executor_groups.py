"""Decides which calls of `submit` share a module, and reads what a node reports about them.

DESIGN.md in the client's directory describes how the calls of such a group stay independent.
"""

from __future__ import annotations

import base64
import itertools
import math
import re
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from ._executor_batch import BATCH_GROUPS_MAX, BATCH_TASKS_MAX, INLINE_OUTCOME_BYTES_MAX, Task
from ._executor_worker import GROUPED_OUTCOME_BYTES_MAX, GROUPED_OUTCOME_OVERHEAD_BYTES

_GROUP_CALLS_MAX = 32
_GROUP_ARGUMENT_BYTES_MAX = 16_000
#: Fewer calls than this gain little from groups.
_BURST_CALLS_MIN = 16
#: A burst is spread over at least this many groups, so that it uses several slots.
_BURST_GROUPS_MIN = 4
#: A function gains a point for each quick call, and loses one for each that was grouped in vain.
_QUICK_SCORE_MIN = 16
_QUICK_SCORE_MAX = 256
_SCORED_FUNCTIONS_MAX = 1024
#: The rest of an executor's first large burst waits this long for the first calls to be measured.
_MEASURING_SECONDS_MAX = 1.0
#: While a burst's calls are in progress, further ones gather for this long, to make fewer runs.
_GATHERING_SECONDS = 0.04

#: A node writes its notice within this many bytes of the beginning of the log.
NOTICE_SEARCH_BYTES = 4 * 1024 * 1024
_NOTICE_START = r"\[skein: this call continues alone; earlier results: "
_NOTICE_REST = r"([A-Za-z0-9+/=,]*) :skein\]\n"


@dataclass
class _FunctionRecord:
    score: int = 0
    #: The size of the latest outcome.
    outcome_bytes: int = 0


class GroupPolicy:
    """Groups the calls of functions that have proved quick. A wrong guess only costs time."""

    def __init__(self, is_enabled: bool) -> None:
        self.is_enabled = is_enabled
        self._functions: dict[str, _FunctionRecord] = {}
        self._measured_by: float | None = None
        self._gathered_by = 0.0

    def note_outcome(self, task: Task, size: int, is_quick: bool) -> None:
        record = self._record_of(task)
        record.outcome_bytes = size
        if is_quick and size <= GROUPED_OUTCOME_BYTES_MAX:
            record.score = min(record.score + 1, _QUICK_SCORE_MAX)
        else:
            record.score = min(record.score, record.score // 2)

    def note_unstarted(self, task: Task) -> None:
        record = self._record_of(task)
        record.score = max(record.score - 1, -_QUICK_SCORE_MAX)

    def seconds_to_wait(self, task: Task, sent_count: int) -> float:
        """Returns how much longer a task should stay queued, so that it can join a group."""
        if sent_count < _BURST_CALLS_MIN or not self._may_group(task):
            return 0
        if self._is_quick(task):
            return self._gathered_by - time.monotonic()
        if sent_count < BATCH_TASKS_MAX:
            return 0
        if self._measured_by is None:
            self._measured_by = time.monotonic() + _MEASURING_SECONDS_MAX
        return self._measured_by - time.monotonic()

    def leading_groups(self, first: Task, queued: Iterable[Task]) -> list[list[Task]]:
        """Returns the groups for one run from the front of a queue that begins with `first`."""
        if not self._is_quick(first):
            return []
        alike = itertools.takewhile(
            lambda task: self._may_group(task) and _can_share_module(task, first), queued
        )
        burst = list(itertools.islice(alike, BATCH_GROUPS_MAX * _GROUP_CALLS_MAX))
        if len(burst) < _BURST_CALLS_MIN:
            return []
        outcome_bytes = self._record_of(first).outcome_bytes + GROUPED_OUTCOME_OVERHEAD_BYTES
        size = min(
            _GROUP_CALLS_MAX,
            math.ceil(len(burst) / _BURST_GROUPS_MIN),
            _GROUP_ARGUMENT_BYTES_MAX // max(len(task.arguments.data) for task in burst),
            INLINE_OUTCOME_BYTES_MAX // outcome_bytes,
        )
        if size < 2:
            return []
        if len(burst) < BATCH_GROUPS_MAX * size:
            self._gathered_by = time.monotonic() + _GATHERING_SECONDS
        return [burst[at : at + size] for at in range(0, len(burst), size)][:BATCH_GROUPS_MAX]

    def _may_group(self, task: Task) -> bool:
        is_new_call = task.group is None and not task.runs_singly and not task.has_started
        return self.is_enabled and is_new_call and not task.arguments.is_file

    def _is_quick(self, task: Task) -> bool:
        return self._record_of(task).score >= _QUICK_SCORE_MIN

    def _record_of(self, task: Task) -> _FunctionRecord:
        if task.function_name not in self._functions:
            if len(self._functions) >= _SCORED_FUNCTIONS_MAX:
                self._functions.clear()
            self._functions[task.function_name] = _FunctionRecord()
        return self._functions[task.function_name]


def _can_share_module(task: Task, other: Task) -> bool:
    return (
        task.function is other.function
        and task.bundle is other.bundle
        and task.arguments.files == other.arguments.files
    )


def earlier_outcomes(values: Mapping[str, Any]) -> list[bytes]:
    """Returns the outcomes of the calls before the last one that an ended group has started."""
    return [base64.b64decode(values[f"call{at}"]) for at in range(values["started"] - 1)]


def outcomes_in_notice(log: str) -> list[bytes] | None:
    """Returns the same for a running group, or None if it may still start further calls."""
    notice = re.search(_NOTICE_START + _NOTICE_REST, log)
    if notice is None:
        return None
    return [base64.b64decode(text) for text in notice[1].split(",") if text]


def without_notice(log: str) -> str:
    """Removes the notice from a log, or from a tail that may begin within its results."""
    return re.sub(f"(?:{_NOTICE_START}|^){_NOTICE_REST}", "", log, count=1)
