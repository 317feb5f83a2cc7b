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
from typing import Any

from ._executor_batch import BATCH_GROUPS_MAX, Task

_GROUP_CALLS_MAX = 32
_GROUP_ARGUMENT_BYTES_MAX = 16_000
#: Fewer calls than this gain little from groups.
_BURST_CALLS_MIN = 16
#: A burst is spread over at least this many groups, so that it uses several slots.
_BURST_GROUPS_MIN = 4
#: While a burst's calls are in progress, further ones gather for this long, to make fewer runs.
_GATHERING_SECONDS = 0.04

#: A node writes its notice within this many bytes of the beginning of the log.
NOTICE_SEARCH_BYTES = 4 * 1024 * 1024
_NOTICE_START = r"\[skein: this call continues alone; earlier results: "
_NOTICE_REST = r"([A-Za-z0-9+/=,]*) :skein\]\n"


class GroupPolicy:
    """Divides bursts of calls of one function into groups."""

    def __init__(self, is_enabled: bool) -> None:
        self.is_enabled = is_enabled
        self._gathered_by = 0.0

    def seconds_to_wait(self, task: Task, sent_count: int) -> float:
        """Returns how much longer a task should stay queued, so that it can join a group."""
        if sent_count < _BURST_CALLS_MIN or not self._may_group(task):
            return 0
        return self._gathered_by - time.monotonic()

    def leading_groups(self, first: Task, queued: Iterable[Task]) -> list[list[Task]]:
        """Returns the groups for one run from the front of a queue that begins with `first`."""
        alike = itertools.takewhile(
            lambda task: self._may_group(task) and _can_share_module(task, first), queued
        )
        burst = list(itertools.islice(alike, BATCH_GROUPS_MAX * _GROUP_CALLS_MAX))
        if len(burst) < _BURST_CALLS_MIN:
            return []
        size = min(
            _GROUP_CALLS_MAX,
            math.ceil(len(burst) / _BURST_GROUPS_MIN),
            _GROUP_ARGUMENT_BYTES_MAX // max(len(task.arguments.data) for task in burst),
        )
        if size < 2:
            return []
        if len(burst) < BATCH_GROUPS_MAX * size:
            self._gathered_by = time.monotonic() + _GATHERING_SECONDS
        return [burst[at : at + size] for at in range(0, len(burst), size)][:BATCH_GROUPS_MAX]

    def _may_group(self, task: Task) -> bool:
        is_small_call = task.group is None and not task.arguments.is_file
        needs_own_module = task.runs_singly or task.losses > 0 or task.failures > 0
        return self.is_enabled and is_small_call and not needs_own_module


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
