"""Puts the files that calls have saved into the directory from which they were submitted."""

from __future__ import annotations

import glob
import itertools
import os
import stat
import threading
import uuid
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from ._errors import ConfigurationError, ResultError
from ._executor_saved import SavedFile

SHARED_PATH = "an absolute path on a file system that the nodes share with you"


class _Arrival(NamedTuple):
    #: The moments at which its task was submitted, and at which the path came into being here.
    submitted: int
    created: int
    #: Identifies the content that was written, or is None if the user already had that content.
    stamp: object


#: Orders the submissions and arrivals of all executors.
_moments = itertools.count()
_arrivals: dict[str, _Arrival] = {}
_arrivals_lock = threading.Lock()


class CallerDirectory:
    """The caller's working directory at the moment when a task is submitted."""

    def __init__(self) -> None:
        self._submitted = next(_moments)
        try:
            self._path = os.getcwd()
        except FileNotFoundError:
            # Only a call that saves files needs the directory.
            self._path = os.curdir

    def check_searches(self, patterns: Iterable[str]) -> None:
        """Raises if a pattern that matched nothing on the node would have matched here."""
        for pattern in patterns:
            # Searching a whole tree would delay the results, so any entry at its top counts.
            top, recursion, _ = pattern.partition("**")
            matches = glob.iglob(os.path.join(glob.escape(self._path), top + recursion))
            with _arrivals_lock:
                is_missed = any(map(self._existed_at_submission, matches))
            if is_missed:
                raise ConfigurationError(
                    f"A call found nothing for {pattern!r}, because its working directory on the"
                    " node does not have your files. Pass the data as an argument, or use"
                    f" {SHARED_PATH}"
                )

    def receive(self, files: Mapping[str, Any]) -> None:
        """Of equal names, the file of the task that was submitted last wins."""
        for path, fields in files.items():
            target = os.path.normpath(os.path.join(self._path, path))
            try:
                with _arrivals_lock:
                    self._place(target, SavedFile(*fields))
            except OSError as error:
                raise ResultError(f"A call's file cannot be saved as {target}: {error}") from error

    def _existed_at_submission(self, path: str) -> bool:
        arrival = _arrivals.get(os.path.normpath(path))
        return arrival is None or arrival.created < self._submitted

    def _place(self, target: str, file: SavedFile) -> None:
        exists, earlier = os.path.lexists(target), _arrivals.get(target)
        created = next(_moments) if not exists else earlier.created if earlier else -1
        stamp = None
        if stat.S_ISDIR(file.mode):
            os.makedirs(target, exist_ok=True)
        elif exists and earlier and earlier.submitted > self._submitted:
            return
        else:
            is_users = exists and (earlier is None or earlier.stamp != _stamp_of_file(target))
            if not (is_users and _has_content(target, file)):
                _write_saved_file(target, file, keeps_backup=is_users)
                stamp = _stamp_of_file(target)
        _arrivals[target] = _Arrival(self._submitted, created, stamp)


def _stamp_of_file(path: str) -> object:
    status = os.lstat(path)
    return status.st_ino, status.st_size, status.st_mtime_ns


def _has_content(path: str, file: SavedFile) -> bool:
    if stat.S_ISLNK(file.mode):
        return os.path.islink(path) and os.fsencode(os.readlink(path)) == file.content
    is_alike = os.path.isfile(path) and os.path.getsize(path) == len(file.content)
    return is_alike and Path(path).read_bytes() == file.content


def _write_saved_file(target: str, file: SavedFile, *, keeps_backup: bool) -> None:
    if os.path.isdir(target) and not os.path.islink(target):
        raise IsADirectoryError("a directory has that name")
    partial = Path(target).with_name(f".skein-{uuid.uuid4().hex}.part")
    try:
        if stat.S_ISLNK(file.mode):
            partial.symlink_to(os.fsdecode(file.content))
        else:
            mode = file.mode & 0o777
            with open(partial, "xb", opener=lambda path, flags: os.open(path, flags, mode)) as out:
                out.write(file.content)
        if keeps_backup:
            backups = (f"{target}.~{number}~" for number in itertools.count(1))
            os.rename(target, next(itertools.filterfalse(os.path.lexists, backups)))
        os.replace(partial, target)
    finally:
        partial.unlink(missing_ok=True)
