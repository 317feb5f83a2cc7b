"""Finds and uploads the files that a pipeline's `source` selects."""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from ._blobs import upload_files
from ._errors import LocalFileError
from ._ignore import IgnoreState, checkout_around
from ._patterns import PathRule, rules_match, source_rules
from ._transport import Transport

_SOURCE_FILES_MAX = 50_000
_SOURCE_BYTES_MAX = 2 * 1024**3
_WILDCARD = re.compile(r"[*?[{]")


def _split_climb(pattern: str, directory: Path) -> tuple[Path, str]:
    """Applies the leading `../` parts of a pattern to a directory, and returns the rest."""
    parts = posixpath.normpath(pattern).split("/")
    while parts and parts[0] in (".", ".."):
        directory = directory.parent if parts.pop(0) == ".." else directory
    return directory, "/".join(parts)


class SourceSearch:
    def __init__(self, patterns: Sequence[str], directory: Path) -> None:
        self._directory = directory
        self._wanted = [_split_climb(each, directory) for each in patterns if each[0] != "!"]
        #: The directory that becomes the working directory: the highest that a pattern reaches.
        self.root = min((base for base, _ in self._wanted), key=lambda base: len(base.parts))
        self._top = checkout_around(self.root) or self.root
        exclusions = [_split_climb(each[1:], directory) for each in patterns if each[0] == "!"]
        self._excluded = [
            rule for base, rest in exclusions for rule in source_rules(rest, base, excludes=True)
        ]
        self._files: dict[Path, os.stat_result] = {}
        self._folders: dict[Path, os.stat_result] = {}
        self._links: set[Path] = set()
        self._bytes = 0

    def upload(self, transport: Transport) -> dict[str, Any]:
        """Uploads the files, and returns their description for the submission."""
        for base, rest in self._wanted:
            self._add(base, rest)
        if not self._files:
            raise LocalFileError("`source` matches no files that are not ignored")
        links = [
            {"path": self._in_root(link), "to": self._in_root(target)}
            for link in sorted(self._links)
            if (target := self._target_of(link)) is not None
        ]
        files = [self._entry(file, found) for file, found in self._files.items()]
        cids = upload_files(transport, list(self._files))
        return {
            "files": [{**file, "cid": cids[at]} for at, file in enumerate(files)],
            "folders": [self._entry(folder, found) for folder, found in self._folders.items()],
            "links": links,
        }

    def _add(self, base: Path, rest: str) -> None:
        place = base / rest
        if place.is_dir() and not place.is_symlink():
            self._walk(place, self._state_above(place, is_named=True), None)
        elif os.path.lexists(place):
            self._take(place)
        elif _WILDCARD.search(rest):
            before = len(self._files) + len(self._links)
            start = base / _WILDCARD.split(rest)[0].rpartition("/")[0]
            rules = source_rules(rest, base)
            if start.is_dir():
                self._walk(start, self._state_above(start, is_named=False), rules)
            if len(self._files) + len(self._links) == before:
                raise LocalFileError(
                    f"`source` refers to {place}, which matches no files, or only ignored ones"
                )
        else:
            raise LocalFileError(f"`source` refers to {place}, which does not exist")

    def _state_above(self, place: Path, *, is_named: bool) -> IgnoreState:
        if self.root not in (place.resolve(), *place.resolve().parents):
            raise LocalFileError(
                f"`source` refers to {place}, which a symlink puts outside {self.root}"
            )
        state = IgnoreState.starting_at(self._top, is_project=True)
        for parent in reversed(place.parents):
            if len(parent.parts) >= len(self._top.parts):
                state = state.inside(parent)
        is_project = place in (self._directory, *self._directory.parents)
        # A directory that `source` names is included even if it is ignored.
        if (
            is_named
            and not (is_project and place in state.tracked)
            and state.rules_ignore(place, True)
        ):
            return replace(
                IgnoreState.starting_at(place, is_project=is_project), tracked=state.tracked
            )
        # git does not follow symlinks, so it lists nothing behind one.
        return state if place.resolve() == place else replace(state, untracked=None)

    def _walk(self, directory: Path, above: IgnoreState, wanted: list[PathRule] | None) -> None:
        state = above.inside(directory)
        if wanted is None and directory != self.root:
            self._folders[directory] = directory.lstat()
        for entry in sorted(directory.iterdir()):
            is_directory = entry.is_dir() and not entry.is_symlink()
            if rules_match(self._excluded, entry, is_directory) or state.ignores(
                entry, is_directory
            ):
                continue
            if is_directory:
                self._walk(entry, state, wanted)
            elif wanted is None or rules_match(wanted, entry, False):
                self._take(entry)

    def _take(self, path: Path) -> None:
        if path.is_symlink():
            self._links.add(path)
        elif path.is_file() and path not in self._files:
            if self.root not in path.resolve().parents:
                raise LocalFileError(
                    f"`source` includes {path}, which a symlink puts outside {self.root}"
                )
            self._files[path] = path.lstat()
            self._bytes += self._files[path].st_size
        if len(self._files) > _SOURCE_FILES_MAX or self._bytes > _SOURCE_BYTES_MAX:
            raise LocalFileError(
                f"`source` includes more than {_SOURCE_FILES_MAX:,} files or"
                f" {_SOURCE_BYTES_MAX >> 30} GiB; add what no module needs to .skeinignore"
            )

    def _target_of(self, link: Path) -> Path | None:
        """Returns what a symlink points to, or None if that is missing or not included."""
        if not link.exists():
            return None
        for target in (Path(os.path.normpath(link.parent / os.readlink(link))), link.resolve()):
            if target in self._files or target in self._folders or target in self._links:
                return target
        if self.root not in (link.resolve(), *link.resolve().parents):
            raise LocalFileError(
                f"`source` includes {link}, a symlink that points outside the source files"
            )
        return None

    def _in_root(self, path: Path) -> str:
        relative = path.relative_to(self.root).as_posix()
        if re.search(r"[\\\ud800-\udfff]", relative):
            raise LocalFileError(
                f"`source` includes {relative!r}, whose name is not valid on every platform"
            )
        return relative

    def _entry(self, path: Path, found: os.stat_result) -> dict[str, Any]:
        portable = 0o755 if path in self._folders else 0o644
        mode = portable if os.name == "nt" else found.st_mode & 0o777
        return {
            "path": self._in_root(path),
            "mode": mode,
            "changedUs": max(0, found.st_mtime_ns // 1000),
        }
