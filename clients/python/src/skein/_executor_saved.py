"""Reads, on a node, the files that a call has saved in its working directory."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple


class SavedFile(NamedTuple):
    #: The type and permissions, as in `st_mode`.
    mode: int
    #: The bytes of a file, the target of a symlink, or b"" for a directory.
    content: bytes


def read_saved_files(directory: str, paths: Iterable[str]) -> Iterator[tuple[str, Any]]:
    """Yields each relative path with the fields of its `SavedFile`, parents first.

    Sockets and pipes hold no data, and are left out.
    """
    for path in sorted(paths):
        whole = os.path.join(directory, path)
        mode = os.lstat(whole).st_mode
        if stat.S_ISDIR(mode):
            yield path, (mode, b"")
            yield from read_saved_files(directory, (f"{path}/{name}" for name in os.listdir(whole)))
        elif stat.S_ISLNK(mode):
            target = os.readlink(whole)
            if target.startswith(directory + os.sep):
                target = os.path.relpath(target, os.path.dirname(whole))
            yield path, (mode, os.fsencode(target))
        elif stat.S_ISREG(mode):
            with open(whole, "rb") as file:
                yield path, (mode, file.read())
