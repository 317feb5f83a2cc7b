"""Puts an artifact's files into a directory, without losing the user's or mixing two results."""

from __future__ import annotations

import contextlib
import filecmp
import hashlib
import json
import os
import threading
import uuid
from collections.abc import Collection
from pathlib import Path

from ._backups import REPLACED_DIRECTORY, numbered_backup, stamp_of_file
from ._local import cache_directory

#: Beyond these limits, the oldest downloads are forgotten, and their files count as the user's.
_DOWNLOAD_RECORDS_MAX = 20_000
_RECORDED_STAMPS_MAX = 100_000

#: Keeps two threads from choosing one name for their backups.
_placing = threading.Lock()


class Destination:
    """A directory, and what the downloads of one module's output have written there.

    Each output has a record of its own, because a program may download thousands into one
    directory. A download also works if the record cannot be read or written.
    """

    def __init__(self, directory: str | os.PathLike[str], module: str, output: str) -> None:
        #: The new paths of the user's files that were in the way.
        self.backups: list[str] = []
        #: The files of the previous result that are now in the hidden directory.
        self.moved: list[str] = []
        self._root = Path(directory)
        key = json.dumps([os.path.realpath(directory), module, output])
        self._record_name = hashlib.sha256(key.encode()).hexdigest()[:24]
        self._previous: list[str] = []
        self._stamps: dict[str, str] = {}
        # A RuntimeError means that the user has no home directory.
        with contextlib.suppress(OSError, RuntimeError, ValueError):
            self._previous, self._stamps = json.loads(self._record().read_bytes())

    def place(self, complete: Path, path: str) -> None:
        """Renames a downloaded file to its path, after backing up a different file of the user."""
        target = self._root / path
        with _placing:
            is_users = os.path.lexists(target) and not target.is_dir() and not self._is_own(path)
            if is_users and not (target.is_file() and filecmp.cmp(complete, target, shallow=False)):
                backup = numbered_backup(target)
                # Another process may have moved the file first.
                with contextlib.suppress(FileNotFoundError):
                    os.rename(target, backup)
                    self.backups.append(Path(backup).relative_to(self._root).as_posix())
                is_users = False
            stamp = stamp_of_file(complete)
            os.replace(complete, target)
        self._stamps.pop(path, None)
        # An identical file of the user remains the user's.
        if not is_users:
            self._stamps[path] = stamp

    def finish(self, paths: Collection[str], folders: Collection[str]) -> None:
        """Records a result. If it only lacks files of the previous one, those are moved away."""
        if paths and set(paths) < set(self._previous):
            for path in sorted(set(self._previous).difference(paths)):
                if self._is_own(path):
                    with contextlib.suppress(OSError):
                        self._hide(path, folders)
        with contextlib.suppress(OSError, RuntimeError):
            self._write_record(list(paths))

    def _is_own(self, path: str) -> bool:
        try:
            return stamp_of_file(self._root / path) == self._stamps.get(path)
        except OSError:
            return False

    def _hide(self, path: str, folders: Collection[str]) -> None:
        hidden = self._root / REPLACED_DIRECTORY / path
        hidden.parent.mkdir(parents=True, exist_ok=True)
        os.rename(self._root / path, numbered_backup(hidden) if os.path.lexists(hidden) else hidden)
        self.moved.append(path)
        for parent in list(Path(path).parents)[:-1]:
            if parent.as_posix() not in folders:
                # This fails at the first directory that is not empty.
                (self._root / parent).rmdir()

    def _record(self) -> Path:
        return cache_directory() / "python-downloads" / self._record_name

    def _write_record(self, paths: list[str]) -> None:
        record = self._record()
        record.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        stamps = dict(list(self._stamps.items())[-_RECORDED_STAMPS_MAX:])
        partial = record.with_name(uuid.uuid4().hex)
        partial.write_text(json.dumps([paths, stamps]))
        os.replace(partial, record)
        # Listing the records is slow, so only one in 256 removes the oldest.
        if record.name.startswith("00"):
            for old in sorted(record.parent.iterdir(), key=os.path.getmtime)[
                :-_DOWNLOAD_RECORDS_MAX
            ]:
                old.unlink()
