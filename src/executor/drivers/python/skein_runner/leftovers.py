"""Finds state that ties a process to the directory of a call, which is about to be deleted."""

from __future__ import annotations

import os
import sys

from .children import child_faults, has_children


class Leftovers:
    def __init__(self) -> None:
        self._known_modules = set(sys.modules)
        self._child_faults = 0

    def are_in(self, directory: str) -> bool:
        """Returns whether the directory has files, or a child process may be in it."""
        has_had_children = self.has_had_children()
        self._child_faults = child_faults()
        try:
            return has_had_children or bool(os.listdir(directory))
        except OSError:
            return True

    def has_had_children(self) -> bool:
        """A child that has ended since `are_in` counts too, as it may have started a daemon."""
        if sys.platform != "linux":
            return True
        return has_children() or child_faults() != self._child_faults

    def depend_on(self, directory: str) -> bool:
        return self._has_imported_from(directory) or _has_workers()

    def _has_imported_from(self, directory: str) -> bool:
        """The next call may have different files under the same names."""
        names = set(sys.modules) - self._known_modules
        for name in names:
            try:
                # Ordinary attribute access would load a lazy module.
                file = object.__getattribute__(sys.modules[name], "__dict__").get("__file__")
            except (AttributeError, KeyError):
                continue
            if isinstance(file, str) and os.path.abspath(file).startswith(directory + os.sep):
                return True
        self._known_modules |= names
        return False


def _has_workers() -> bool:
    """Workers of `multiprocessing` and joblib keep their first working directory and variables."""
    multiprocessing = sys.modules.get("multiprocessing")
    if multiprocessing is not None and multiprocessing.active_children():
        return True
    server = getattr(sys.modules.get("multiprocessing.forkserver"), "_forkserver", None)
    return getattr(server, "_forkserver_pid", None) is not None
