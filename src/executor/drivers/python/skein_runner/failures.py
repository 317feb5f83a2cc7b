"""Turns exceptions into the errors of a module."""

from __future__ import annotations

import os
import sys
import traceback

RUNNER_DIRECTORY = os.path.dirname(__file__)
# The node keeps 1 KB of a message, and the frames must fit beside the exception's text.
SUMMARY_LENGTH_MAX = 600
FRAMES_MAX = 3


class Failure(Exception):
    """Ends a call with one of Skein's error codes."""

    def __init__(
        self, code: str, message: str, exit_code: int | None = None, *, is_final: bool = False
    ) -> None:
        super().__init__(message)
        self.code = code
        self.message = message
        self.exit_code = exit_code
        # Whether the module must not be retried.
        self.is_final = is_final


def report(error: BaseException, roots: list[str]) -> str:
    """Prints the traceback to the log, and returns a summary with the user's innermost lines.

    `roots` are the directories of the user's code, which are removed from file names.
    """
    prefixes = [root + os.sep for root in roots]

    def relative(text: str) -> str:
        for prefix in prefixes:
            text = text.replace(prefix, "")
        return text

    trace = traceback.TracebackException.from_exception(error)
    first = next(
        (at for at, frame in enumerate(trace.stack) if frame.filename.startswith(tuple(prefixes))),
        0,
    )
    trace.stack[:] = [frame for frame in trace.stack[first:] if not _is_internal(frame.filename)]
    if sys.__stderr__ is not None and not sys.__stderr__.closed:
        sys.__stderr__.write(relative("".join(trace.format())))

    summary = relative("".join(trace.format_exception_only())).strip()
    if len(summary) > SUMMARY_LENGTH_MAX:
        summary = summary[:SUMMARY_LENGTH_MAX] + "…"
    own = [frame for frame in trace.stack if frame.filename.startswith(tuple(prefixes))]
    lines = [
        f'  File "{relative(frame.filename)}", line {frame.lineno}, in {frame.name}'
        for frame in own[-FRAMES_MAX:]
    ]
    return "\n".join([summary, *lines])


def _is_internal(filename: str) -> bool:
    return filename.startswith((RUNNER_DIRECTORY + os.sep, "<frozen importlib"))


def exit_failure(exit: SystemExit) -> Failure | None:
    """Interprets `sys.exit` as the interpreter would. Returns None if it means success."""
    code = exit.code
    if code is None or code == 0:
        return None
    message = f"the function called sys.exit({code!r})"[:SUMMARY_LENGTH_MAX]
    return Failure("MODULE_EXIT", message, int(code) if isinstance(code, int) else 1)
