"""A client for Skein clusters. It needs Python 3.9 or later and only the standard library."""

from __future__ import annotations

from ._artifacts import Artifact
from ._client import Client
from ._errors import (
    ApiError,
    ConfigurationError,
    DeadlockError,
    InvalidPipelineError,
    LocalFileError,
    NotFoundError,
    ResultError,
    RunFailedError,
    SkeinError,
    UnauthorizedError,
    UnreachableError,
    UntrustedError,
)
from ._events import WaitTimeoutError
from ._executor import SkeinExecutor, SkeinFuture
from ._executor_payloads import Reference
from ._executor_pickling import CallError
from ._joblib import register_joblib
from ._logs import LogLine
from ._run import Run

__all__ = [
    "ApiError",
    "Artifact",
    "CallError",
    "Client",
    "ConfigurationError",
    "DeadlockError",
    "InvalidPipelineError",
    "LocalFileError",
    "LogLine",
    "NotFoundError",
    "Reference",
    "ResultError",
    "Run",
    "RunFailedError",
    "SkeinError",
    "SkeinExecutor",
    "SkeinFuture",
    "UnauthorizedError",
    "UnreachableError",
    "UntrustedError",
    "WaitTimeoutError",
    "register_joblib",
]
