"""Shows the warnings of calls in the caller's program."""

from __future__ import annotations

import functools
import os
import sys
import types
import warnings
from collections.abc import Sequence
from typing import Any

from ._executor_directory import SHARED_PATH
from ._executor_observer import ShownWarning

_REMEMBERED_WARNINGS_MAX = 10_000
#: Python hides these by default, so a call that shows one has asked for it.
_HIDDEN_CATEGORIES = (PendingDeprecationWarning, ImportWarning, ResourceWarning)


class CallWarnings:
    """The warnings of one executor."""

    def __init__(self) -> None:
        #: Python records here which warnings it has shown, for each file.
        self._registries: dict[str, dict[Any, Any]] = {}

    def forward(self, shown: ShownWarning) -> None:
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


def explain_missing_file(error: BaseException | None) -> None:
    """Adds a hint to the error for a relative path. Python 3.11 shows it."""
    path = error.filename if isinstance(error, FileNotFoundError) else None
    if isinstance(path, str) and not os.path.isabs(path):
        if os.path.exists(os.path.dirname(path) or path):
            hint = f"A call starts in an empty working directory on its node. Use {SHARED_PATH}."
            vars(error).setdefault("__notes__", []).append(hint)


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
