"""Observes on a node what the caller would otherwise not learn about its calls.

A local pool shares the caller's terminal, working directory and environment variables, and a node
does not. The observations travel with a task's outcome, and `CallWarnings` presents them.
"""

from __future__ import annotations

import functools
import glob
import os
import pathlib
import sys
import warnings
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from ._executor_process import this_process

#: A task reports at most this many warnings, and as many files, patterns and variables.
_OBSERVATIONS_MAX = 100
_WARNING_CHARACTERS_MAX = 10_000
#: These only pass a lookup on to `os.environ`.
_LOOKUP_MODULES = ("os", "collections.abc", "_collections_abc")
_LOOKUP_FUNCTIONS = ("get", "getenv", "__contains__")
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
    #: The first of the files that were left in the working directory, and the number of all.
    files: list[str]
    file_count: int
    #: The relative glob patterns that matched nothing.
    patterns: list[str]
    #: The environment variables that the user's code has read, and whether the node sets each.
    variables: dict[str, bool]


class CallObserver:
    def __init__(self) -> None:
        #: The working directory while calls run, and otherwise "".
        self.directory = ""
        self._seen = Observations([], [], 0, [], {})
        self._node_environment: dict[str, str] = {}
        self._reported_variables: set[str] = set()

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
        seen, self._seen = self._seen, Observations([], [], 0, [], {})
        return tuple(seen)

    def note_files(self, directory: str, given: set[str]) -> None:
        """Records the files in the working directory, except the entries that it started with."""
        files = sorted(_files_left_in(directory, given))
        if not files:
            return
        seen = self._seen
        seen.files.extend(files[: _OBSERVATIONS_MAX - len(seen.files)])
        self._seen = seen._replace(file_count=seen.file_count + len(files))
        if sys.__stderr__ is not None and not sys.__stderr__.closed:
            lines = [f"Discarded with the working directory: {file!r}\n" for file in files]
            sys.__stderr__.write("".join(lines))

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
                    self._note_variable(name, value, sys._getframe().f_back)

        kind.__getitem__ = observed

    def _note_variable(self, name: str, value: str | None, frame: Any) -> None:
        if name in self._reported_variables or len(self._seen.variables) >= _OBSERVATIONS_MAX:
            return
        is_chosen = name in this_process.env_names or value != self._node_environment.get(name)
        if not is_chosen and not name.startswith("SKEIN_") and _is_lookup_by_user(frame):
            self._reported_variables.add(name)
            self._seen.variables[name] = value is not None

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


def _files_left_in(directory: str, ignored: set[str]) -> Iterator[str]:
    """Yields relative paths. It does not follow links."""
    pending = [""]
    while pending:
        prefix = pending.pop()
        try:
            entries = list(os.scandir(os.path.join(directory, prefix)))
        except OSError:
            # A directory that cannot be read stands for its files.
            if prefix:
                yield prefix
            continue
        for entry in entries:
            path = prefix + entry.name
            if path in ignored:
                continue
            if entry.is_dir(follow_symlinks=False):
                pending.append(f"{path}/")
            else:
                yield path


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
