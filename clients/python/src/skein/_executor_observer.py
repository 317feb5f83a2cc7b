"""Observes on a node what the caller would otherwise not learn about its calls.

A local pool shares the caller's terminal, working directory and environment variables, and a node
does not. Warnings and fruitless searches travel with a task's outcome. Reading one of the caller's
environment variables raises at once.
"""

from __future__ import annotations

import functools
import glob
import os
import pathlib
import re
import sys
import warnings
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from ._executor_process import this_process

#: A task reports at most this many warnings, and as many patterns.
_OBSERVATIONS_MAX = 100
_WARNING_CHARACTERS_MAX = 10_000
#: These only pass a lookup on to `os.environ`.
_LOOKUP_MODULES = ("os", "collections.abc", "_collections_abc")
_LOOKUP_FUNCTIONS = ("get", "getenv", "__contains__")
#: A node that assigns GPUs sets these, and `env` cannot.
_GPU_VARIABLES = re.compile(r"(?:CUDA|ROCR|HIP)_VISIBLE_DEVICES|CUDA_DEVICE_ORDER")
#: Besides the project's modules, these contain the user's code or call the user's function.
_CALLING_MODULES = ("__main__", "joblib.parallel", __name__)


class ShownWarning(NamedTuple):
    text: str
    #: The module and name of its class, and then those of the base classes.
    classes: tuple[tuple[str, str], ...]
    file: str
    line: int
    module: str


class Observations(NamedTuple):
    #: The fields of each `ShownWarning`.
    shown: list[tuple[Any, ...]]
    #: The relative glob patterns that matched nothing.
    patterns: list[str]


class CallObserver:
    def __init__(self) -> None:
        #: The working directory while calls run, and otherwise "".
        self.directory = ""
        #: See `caller_variables`.
        self.caller_variables = ("", "")
        self._seen = Observations([], [])
        self._node_environment: dict[str, str] = {}
        self._missed_variable: RuntimeError | None = None

    def install(self) -> None:
        """Wraps the functions to observe. An audit hook would slow down unrelated code."""
        self._node_environment = dict(os.environ)
        self._observe_warnings()
        self._observe_environment()
        self._observe_search(glob, "iglob", _pattern_of_glob)
        self._observe_search(pathlib.Path, "glob", _pattern_of_path_glob)
        self._observe_search(pathlib.Path, "rglob", _pattern_of_tree)
        self._observe_search(os, "walk", _pattern_of_tree)

    def take(self) -> tuple[Any, ...]:
        """Ends a task. Returns the fields of its `Observations`, or () if there are none."""
        self.directory = ""
        if not any(self._seen):
            return ()
        seen, self._seen = self._seen, Observations([], [])
        return tuple(seen)

    def call(self, function: Any, args: Any, kwargs: Any) -> Any:
        """Calls a function, which fails for a missed variable even if it catches that error."""
        self._missed_variable = None
        result = function(*args, **kwargs)
        if self._missed_variable is not None:
            raise self._missed_variable
        return result

    def _observe_warnings(self) -> None:
        show_in_log = warnings.showwarning

        def show(
            message: Any, category: Any, filename: str, lineno: int, *args: Any, **kwargs: Any
        ) -> None:
            show_in_log(message, category, filename, lineno, *args, **kwargs)
            self._note_warning(str(message), category, filename, lineno)

        warnings.showwarning = show

    def _note_warning(self, text: str, category: type, file: str, line: int) -> None:
        if len(self._seen.shown) > _OBSERVATIONS_MAX:
            return
        if len(self._seen.shown) == _OBSERVATIONS_MAX:
            text = "The calls issued further warnings, which are only in their logs"
            category = RuntimeWarning
        if len(text) > _WARNING_CHARACTERS_MAX:
            text = f"{text[:_WARNING_CHARACTERS_MAX]}... (the call's log has the rest)"
        classes = tuple((each.__module__, each.__name__) for each in category.__mro__)
        fields = tuple(ShownWarning(text, classes, file, line, _running_module(file)))
        if fields not in self._seen.shown:
            self._seen.shown.append(fields)

    def _observe_environment(self) -> None:
        kind: Any = type(os.environ)
        look_up = kind.__getitem__

        def observed(environment: Any, name: Any) -> Any:
            value = None
            try:
                value = look_up(environment, name)
                return value
            finally:
                if self.directory and type(name) is str:
                    self._check_variable(name, value, sys._getframe().f_back)

        kind.__getitem__ = observed

    def _check_variable(self, name: str, value: str | None, frame: Any) -> None:
        is_chosen = name in this_process.env_names or value != self._node_environment.get(name)
        if is_chosen or not name or not _is_lookup_by_user(frame):
            return
        changed, inherited = (names.split("=") for names in self.caller_variables)
        if value is None:
            is_missed = name in changed or name in inherited
        else:
            is_missed = name in changed and not _GPU_VARIABLES.fullmatch(name)
        if is_missed:
            self._missed_variable = RuntimeError(
                f"The call read the environment variable {name!r}, but your value is not sent to"
                f" the nodes. Pass env={{{name!r}: ...}} to SkeinExecutor or joblib.parallel_config"
            )
            raise self._missed_variable from None

    def _observe_search(self, owner: Any, name: str, pattern_of: Callable[..., str]) -> None:
        search = getattr(owner, name)

        def pass_on(matches: Iterator[Any], args: Any, kwargs: Any) -> Iterator[Any]:
            for first in matches:
                yield first
                yield from matches
                return
            try:
                self._note_pattern(pattern_of(*args, **kwargs))
            except OSError:
                # The call has removed its working directory.
                return

        @functools.wraps(search)
        def observed(*args: Any, **kwargs: Any) -> Iterator[Any]:
            return pass_on(iter(search(*args, **kwargs)), args, kwargs)

        setattr(owner, name, observed)

    def _note_pattern(self, pattern: str) -> None:
        patterns = self._seen.patterns
        is_in_directory = not os.path.isabs(pattern) and os.getcwd() == self.directory
        if is_in_directory and pattern not in patterns and len(patterns) < _OBSERVATIONS_MAX:
            patterns.append(pattern)


def _pattern_of_glob(pathname: Any, *, root_dir: Any = None, **_options: Any) -> str:
    return _pattern_of_path_glob(root_dir or "", pathname)


def _pattern_of_path_glob(root: Any, pattern: Any, **_options: Any) -> str:
    return os.path.join(glob.escape(os.fsdecode(root)), os.fsdecode(pattern))


def _pattern_of_tree(top: Any, *_args: Any, **_options: Any) -> str:
    return _pattern_of_path_glob(top, "**")


def _running_module(file: str) -> str:
    """Returns the name by which warning filters know a file that is on the stack."""
    frame: Any = sys._getframe()
    while frame is not None and frame.f_code.co_filename != file:
        frame = frame.f_back
    return file if frame is None else str(frame.f_globals.get("__name__", file))


def _is_lookup_by_user(frame: Any) -> bool:
    """Libraries look up many variables that are meant to differ between machines."""
    while frame is not None:
        module, function = frame.f_globals.get("__name__"), frame.f_code.co_name
        if module not in _LOOKUP_MODULES or function not in _LOOKUP_FUNCTIONS:
            return module in _CALLING_MODULES or module in this_process.sources
        frame = frame.f_back
    return False


call_observer = CallObserver()
