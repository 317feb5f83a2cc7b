"""The errors that the client raises."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

_NAMED_FILES_MAX = 10


class SkeinError(Exception):
    """The base class of all errors of this client."""


class ConfigurationError(SkeinError, ValueError):
    """An address, token or fingerprint is invalid."""


class UnreachableError(SkeinError, ConnectionError):
    """No node responded in time.

    `request_key` is set if a write may have been applied all the same. Repeat the write with that
    key to apply it only once.
    """

    request_key: str | None = None


class UntrustedError(UnreachableError):
    """The node's certificate was refused, so nothing was sent to it."""


class LocalFileError(SkeinError):
    """A file that the pipeline needs cannot be sent. No run was started."""


class ResultError(SkeinError):
    """An output value, log or artifact is not available, or arrived damaged."""


class DeadlockError(SkeinError):
    """A module or call waits for a nested run, which cannot continue until a waiting one ends."""


class RunFailedError(SkeinError):
    """A run failed or was cancelled. `failures` has its failed modules, as the API describes them."""

    def __init__(
        self, message: str, run_id: str, phase: str, failures: Sequence[Mapping[str, Any]]
    ) -> None:
        super().__init__(message, run_id, phase, failures)
        self.run_id = run_id
        self.phase = phase
        self.failures = failures

    def __str__(self) -> str:
        return str(self.args[0])


class ApiError(SkeinError):
    """A node refused a request. `code` is one of Skein's error codes, such as RUN_NOT_FOUND."""

    def __init__(self, status: int, problem: Mapping[str, Any]) -> None:
        super().__init__(status, problem)
        self.status = status
        #: The whole problem document (RFC 9457).
        self.problem = problem
        self.code = str(problem.get("code", ""))
        self.detail = str(problem.get("detail", f"The request failed with HTTP status {status}"))
        self.hint = str(problem.get("hint", ""))
        #: The seconds to wait if the token has exceeded its request rate, and otherwise 0.
        self.retry_after = 0

    def __str__(self) -> str:
        text = f"{self.detail} ({self.code})" if self.code else self.detail
        return f"{text}\n{self.hint}" if self.hint else text


class ProxyFailedError(ApiError, UnreachableError):
    """A proxy has answered with an error of its own, so the outcome of a write is unknown."""


class InvalidPipelineError(ApiError):
    """The pipeline, its parameters or its function files are invalid."""


class NotFoundError(ApiError):
    """The run, module or file does not exist."""


class ProxyNotFoundError(ProxyFailedError, NotFoundError):
    """A proxy keeps answering 404. Its node is down, or it replaces the node's own 404."""


class UnauthorizedError(ApiError):
    """The token is missing or wrong, or its role is too low."""


def list_files(files: Sequence[str], count: int) -> str:
    """Names the first of `count` files. Control characters are escaped."""
    names = list(dict.fromkeys(files))
    listed = ", ".join(map(repr, names[:_NAMED_FILES_MAX]))
    others = len(names[_NAMED_FILES_MAX:]) + count - len(files)
    return f"{listed} and {others} more" if others else listed


def error_of_problem(status: int, problem: Mapping[str, Any]) -> ApiError:
    """Returns the most specific error for a node's response."""
    if problem.get("code") in ("PIPELINE_INVALID", "PARAM_INVALID", "BUNDLE_FAILED"):
        return InvalidPipelineError(status, problem)
    if status in (401, 403):
        return UnauthorizedError(status, problem)
    return (NotFoundError if status == 404 else ApiError)(status, problem)
