"""Turns what the nodes have observed about calls into warnings in the caller's program."""

from __future__ import annotations

import collections
import functools
import glob
import os
import sys
import time
import types
import warnings
from collections.abc import Iterator, Sequence
from typing import Any

from ._advice import advise
from ._errors import list_files
from ._executor_observer import Observations, ShownWarning

#: A function gets this many different warnings on one topic, and each at most this often.
_TOPIC_WARNINGS_MAX = 5
#: That count starts again after a pause of this length, as between the cells of a notebook.
_TOPIC_PAUSE_SECONDS = 600.0
_REMEMBERED_WARNINGS_MAX = 10_000
#: Python hides these by default, so a call that shows one has asked for it.
_HIDDEN_CATEGORIES = (PendingDeprecationWarning, ImportWarning, ResourceWarning)
_SHARED_PATH = "an absolute path on a file system that the nodes share with you"

_environment_at_import = dict(os.environ)


class CallWarnings:
    """The warnings of one executor."""

    def __init__(self) -> None:
        #: Python records here which warnings it has shown, for each file.
        self._registries: dict[str, dict[Any, Any]] = {}
        #: When each function and topic last came up, and how often each text has been issued.
        self._topics: dict[tuple[str, str], tuple[float, collections.Counter[str]]] = {}

    def issue(self, function: str, seen: Observations) -> None:
        """Raises `RuntimeWarning` if a filter turns one of Skein's own warnings into an error."""
        for fields in seen.shown:
            self._forward(ShownWarning(*fields))
        for topic, text in _describe_observations(seen):
            self._warn_within_limit((function, topic), f"A call of {function} {text}")

    def _forward(self, shown: ShownWarning) -> None:
        category = _warning_category(shown.classes)
        warning = category(shown.text), category, shown.file, shown.line
        if issubclass(category, _HIDDEN_CATEGORIES):
            warnings.showwarning(*warning)
            return
        # The default filters would hide a DeprecationWarning that the call has chosen to show.
        module = "__main__" if issubclass(category, DeprecationWarning) else shown.module
        registry = self._registries.setdefault(shown.file, {})
        if len(registry) > _REMEMBERED_WARNINGS_MAX:
            registry.clear()
        try:
            warnings.warn_explicit(*warning, module, registry)
        except Warning:
            # As with "spawn" and loky, the caller's "error" filter does not fail the call.
            warnings.showwarning(*warning)

    def _warn_within_limit(self, topic: tuple[str, str], text: str) -> None:
        now = time.monotonic()
        last_at, issued = self._topics.get(topic, (now, collections.Counter()))
        if now - last_at > _TOPIC_PAUSE_SECONDS:
            issued.clear()
        self._topics[topic] = now, issued
        if len(issued) >= _TOPIC_WARNINGS_MAX or issued[text] >= _TOPIC_WARNINGS_MAX:
            return
        is_last = text not in issued and len(issued) == _TOPIC_WARNINGS_MAX - 1
        ending = ". Further warnings like this one are not shown" if is_last else ""
        advise(text + ending)
        # A warning that raises is not counted, so it fails every call that it applies to.
        issued[text] += 1


def explain_missing_file(error: BaseException | None) -> None:
    """Adds a hint to the error for a relative path. Python 3.11 shows it."""
    path = error.filename if isinstance(error, FileNotFoundError) else None
    if isinstance(path, str) and not os.path.isabs(path):
        if os.path.exists(os.path.dirname(path) or path):
            hint = f"A call starts in an empty working directory on its node. Use {_SHARED_PATH}."
            vars(error).setdefault("__notes__", []).append(hint)


def _describe_observations(seen: Observations) -> Iterator[tuple[str, str]]:
    """Yields the topic and the text of each warning."""
    if seen.files:
        text = (
            "wrote files into its working directory on a node, where they are discarded:"
            f" {list_files(seen.files, seen.file_count)}. Return the data, or write to"
            f" {_SHARED_PATH}. For scratch files, use tempfile"
        )
        yield "files", text
    for pattern in filter(_matches_here, seen.patterns):
        text = (
            f"found nothing for {pattern!r}, because its working directory on the node does not"
            f" have your files. Pass the data as an argument, or use {_SHARED_PATH}"
        )
        yield "patterns", text
    for name, is_set_on_node in seen.variables.items():
        is_set_by_program = os.environ.get(name) != _environment_at_import.get(name)
        if name in os.environ and (is_set_by_program or not is_set_on_node):
            text = (
                f"read the environment variable {name!r}, but your value is not sent to the nodes."
                f" Pass env={{{name!r}: ...}} to SkeinExecutor or joblib.parallel_config"
            )
            yield "variables", text


def _matches_here(pattern: str) -> bool:
    # Searching a whole tree would delay the results, so any entry at its top counts.
    top, recursion, _ = pattern.partition("**")
    return any(glob.iglob(top + recursion))


@functools.lru_cache(maxsize=256)
def _stand_in_category(name: str, base: type) -> type[Warning]:
    """Returns a subclass that can be made from a text alone."""
    members = {"__new__": Warning.__new__, "__init__": Warning.__init__, "__str__": Warning.__str__}
    try:
        category = type(name, (base,), members)
        category("")
    except Exception:
        # The class forbids subclasses, or is also an exception with its own layout, like OSError.
        return type(name, (Warning,), {})
    return category


def _warning_category(classes: Sequence[tuple[str, str]]) -> type[Warning]:
    """Returns a warning's class, or one with its name. It imports nothing."""
    own_name = classes[0][1]
    for module, name in classes:
        found = getattr(sys.modules.get(module), name, None)
        if isinstance(found, type) and issubclass(found, Warning):
            methods = [getattr(found, each) for each in ("__new__", "__init__", "__str__")]
            takes_text = not any(isinstance(each, types.FunctionType) for each in methods)
            base: type = found
            return found if takes_text and name == own_name else _stand_in_category(own_name, base)
    return _stand_in_category(own_name, Warning)
