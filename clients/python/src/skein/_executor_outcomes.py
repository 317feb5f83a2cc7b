"""Counts the calls of a SkeinExecutor, and describes those that ended without a result."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any

from ._executor_groups import without_notice
from ._executor_pickling import CallError, CrashError

CRASH_CODES = ("MODULE_EXIT", "MODULE_SIGNAL", "MODULE_MEMORY")


@dataclass
class CallCounts:
    waiting: int = 0
    running: int = 0
    succeeded: int = 0
    failed: int = 0
    cancelled: int = 0
    #: The ID of the latest run.
    run_id: str | None = None


def error_of_module(module: Any, where: str) -> CallError:
    error = module["error"] or {"code": "", "message": module["note"] or module["phase"]}
    message = error["message"]
    if module["item"] is not None:
        # A node names an item by its value, which here consists of compressed pickles in base64.
        message = re.sub(r"^[^:]*\beA[A-Z][\w+/][^:]*: ", "", message)
    ending = "failed" if module["phase"] == "failed" else "was cancelled"
    kind = CrashError if error["code"] in CRASH_CODES else CallError
    tail = without_notice(module["tail"])
    return kind(f"The call in {where} {ending}: {message}\n{tail}".rstrip())
