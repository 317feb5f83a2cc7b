"""Tells the files that Skein has written from the user's, and names the backups of both."""

from __future__ import annotations

import itertools
import os

#: Holds the files that a new result no longer has. It is never sent to a run.
REPLACED_DIRECTORY = ".skein-replaced"


def stamp_of_file(path: str | os.PathLike[str]) -> str:
    """Returns a text that changes when the file is edited or replaced."""
    status = os.lstat(path)
    return f"{status.st_ino} {status.st_size} {status.st_mtime_ns}"


def numbered_backup(path: str | os.PathLike[str]) -> str:
    """Returns the first free name of the form `NAME.~1~`."""
    backups = (f"{path}.~{number}~" for number in itertools.count(1))
    return next(itertools.filterfalse(os.path.lexists, backups))
