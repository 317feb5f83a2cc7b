"""Detects what a call has changed in the process's own directory, which holds its code.

Such a process is not reused. Undoing the changes would not be enough, because the code may remember
them. What is written while the function's file loads belongs to the code, and a new process would
only write it again. A later import is part of a call, and may write that call's data.
"""

from __future__ import annotations

import os
import stat
import time

# The longest tick of a file system's clock, in seconds.
TICK_MAX = 2


class OwnFiles:
    def __init__(self, home: str, ignored: str) -> None:
        self._home = home
        self._ignored = os.path.join(home, ignored)
        self._stamps: dict[str, tuple[int, ...]] = {}
        self._record(home, set())

    def has_changes(self) -> bool:
        return any(_stamp_of(path) != stamp for path, stamp in self._stamps.items())

    def changes(self) -> list[str]:
        """Returns the relative paths that changed since the last call, with `/` as separator."""
        changed: set[str] = set()
        for path, stamp in self._stamps.copy().items():
            if _stamp_of(path) != stamp:
                self._record(path, changed)
        return sorted(changed)

    def _record(self, path: str, changed: set[str]) -> None:
        before = self._stamps.pop(path, ())
        try:
            found = os.lstat(path)
            if not stat.S_ISLNK(found.st_mode) and time.time() - found.st_mtime < TICK_MAX:
                # Without backdating, a write within the same tick of the clock would not show.
                os.utime(path, ns=(found.st_atime_ns, found.st_mtime_ns - 1000))
            self._stamps[path] = _stamp_of(path)
            if stat.S_ISDIR(found.st_mode):
                for name in os.listdir(path):
                    child = os.path.join(path, name)
                    is_ignored = name == "__pycache__" or child == self._ignored
                    if not is_ignored and child not in self._stamps:
                        self._record(child, changed)
                # A temporary file changes its directory's times, but leaves nothing behind.
                if before[:2] == (found.st_mode, found.st_ino):
                    return
        except OSError:
            pass
        changed.add(path[len(self._home) + 1 :].replace(os.sep, "/"))


def _stamp_of(path: str) -> tuple[int, ...]:
    try:
        found = os.lstat(path)
    except OSError:
        return ()
    return found.st_mode, found.st_ino, found.st_size, found.st_mtime_ns, found.st_ctime_ns
