"""A process's own copy of the pipeline's source files, from which it imports.

Each call has its own working directory, which is deleted afterwards. Imported modules remember
their paths, so a warm process needs the files at a path that lasts. The supervisor gives a process
only calls whose source files are the same.
"""

from __future__ import annotations

import contextlib
import os
import shutil

# A larger file is not copied. It is reached through a link to the current working directory.
COPIED_BYTES_MAX = 1024 * 1024
CURRENT_LINK = "current"
NATIVE_LIBRARIES = (".so", ".pyd", ".dylib")


class SourceCopy:
    def __init__(self, home: str, work_dir: str, checkpoint_dir: str) -> None:
        """Copies `work_dir`, which the function has not changed yet, into `home`."""
        self.root = os.path.join(home, "source")
        self._current = os.path.join(home, CURRENT_LINK)
        self._has_links = False

        def copy(source: str, target: str) -> None:
            path = os.path.relpath(source, work_dir)
            is_code = source.endswith((".py", *NATIVE_LIBRARIES))
            is_large = not is_code and os.path.getsize(source) > COPIED_BYTES_MAX
            if os.name != "nt" and is_large:
                os.symlink(os.path.join(self._current, path), target)
                self._has_links = True
            else:
                shutil.copy2(source, target)

        def ignore(directory: str, names: list[str]) -> list[str]:
            return [
                name
                for name in names
                if name in (".git", "__pycache__")
                or os.path.join(directory, name) == checkpoint_dir
            ]

        shutil.copytree(work_dir, self.root, symlinks=True, ignore=ignore, copy_function=copy)

    def follow(self, work_dir: str) -> None:
        """Points the links at the working directory of a new call."""
        if self._has_links:
            with contextlib.suppress(FileNotFoundError):
                os.unlink(self._current)
            os.symlink(work_dir, self._current)
