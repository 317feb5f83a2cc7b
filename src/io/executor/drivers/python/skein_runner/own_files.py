"""Detects what a call has changed in the process's own directory, which holds its code.

Such a process is not reused. Undoing the changes would not be enough, because the code may remember
them. What an import writes belongs to the code, and a new process would only write it again.
"""

from __future__ import annotations

import contextlib
import os
import stat
import sys
import time
from collections.abc import Iterator
from importlib import machinery
from types import ModuleType

# The longest tick of a file system's clock, in seconds.
TICK_MAX = 2


class OwnFiles:
    def __init__(self, home: str, ignored: str) -> None:
        self._home = home
        self._ignored = os.path.join(home, ignored)
        self._stamps: dict[str, tuple[int, ...]] = {}
        self._is_importing = False
        # These paths are relative, with `/` as separator.
        self.by_imports: set[str] = set()
        self.by_call: set[str] = set()
        self._record(home, set())

    def check(self) -> None:
        """Adds the latest changes to `by_imports` or `by_call`, with one `lstat` per entry."""
        changed = self.by_imports if self._is_importing else self.by_call
        for path, stamp in self._stamps.copy().items():
            if _stamp_of(path) != stamp:
                self._record(path, changed)

    @contextlib.contextmanager
    def importing(self) -> Iterator[None]:
        if self._is_importing:
            yield
            return
        self.check()
        self._is_importing = True
        try:
            yield
            # The files of a failed import may be incomplete, so they count as the call's.
            self.check()
        finally:
            self._is_importing = False

    def watch_imports(self) -> None:
        """Covers the modules in the directory that are first imported during a call."""
        importing = self.importing
        imported: set[str] = set()

        class Loader(machinery.SourceFileLoader):
            def exec_module(self, module: ModuleType) -> None:
                # Libraries such as pkg_resources and cloudpickle expect the ordinary loader.
                loader = module.__loader__ = machinery.SourceFileLoader(self.name, self.path)
                if module.__spec__ is not None:
                    module.__spec__.loader = loader
                is_reload = self.path in imported
                imported.add(self.path)
                with contextlib.nullcontext() if is_reload else importing():
                    loader.exec_module(module)

        def finder_of(path: str) -> machinery.FileFinder:
            if not (path.startswith(self._home + os.sep) and os.path.isdir(path)):
                raise ImportError("not a directory of this process", path=path)
            return machinery.FileFinder(
                path,
                (machinery.ExtensionFileLoader, machinery.EXTENSION_SUFFIXES),
                (Loader, machinery.SOURCE_SUFFIXES),
                (machinery.SourcelessFileLoader, machinery.BYTECODE_SUFFIXES),
            )

        sys.path_hooks.insert(0, finder_of)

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
