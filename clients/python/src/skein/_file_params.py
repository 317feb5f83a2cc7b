"""Uploads the values of parameters of type `file` and `files`."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from ._blobs import upload_files
from ._errors import LocalFileError
from ._transport import Transport

_PARAM_FILES_MAX = 100_000
#: What operating systems and file servers leave in directories. `skein run` skips the same names.
_SYSTEM_FILE = re.compile(
    r"\.(?:ds_store|appledouble|documentrevisions-v100|fseventsd|localized|spotlight-v100"
    r"|temporaryitems|trashes|directory|_.*|trash-\d+)|__macosx|icon\r|\$recycle\.bin|desktop\.ini"
    r"|(?:eh)?thumbs\.db|system volume information|@eadir",
    re.IGNORECASE,
)
#: Windows has no executable bit, so scripts and programs are recognised as `skein run` does it.
_PROGRAM_START = re.compile(rb"(?:\xef\xbb\xbf)?#![ \t]*/|\x7fELF|\xcf\xfa\xed\xfe")
_PROGRAM_START_BYTES = 16


def _is_executable(file: Path) -> bool:
    if os.name != "nt":
        return file.stat().st_mode & 0o111 != 0
    with file.open("rb") as content:
        return _PROGRAM_START.match(content.read(_PROGRAM_START_BYTES)) is not None


def _files_below(directory: Path, above: tuple[Path, ...] = ()) -> Iterator[Path]:
    if directory.resolve() in above:
        raise LocalFileError(f"{directory} is a symlink to one of its parents")
    for entry in sorted(directory.iterdir()):
        if _SYSTEM_FILE.fullmatch(entry.name) and os.environ.get("SKEIN_SYSTEM_FILES") != "send":
            continue
        if entry.is_dir():
            yield from _files_below(entry, (*above, directory.resolve()))
        else:
            yield entry


def find_param_files(kind: str, paths: Sequence[Path]) -> dict[str, Path]:
    """Returns the files of a parameter, by the relative path under which modules receive them."""
    found: dict[str, Path] = {}
    for path in paths:
        is_tree = kind == "files" and path.is_dir()
        base = path if is_tree else path.parent
        for file in _files_below(path) if is_tree else [path]:
            name = file.relative_to(base).as_posix()
            if not file.is_file():
                problem = "is not a regular file" if file.exists() else "does not exist"
                hint = "; expand patterns with glob.glob" if "*" in name else ""
                raise LocalFileError(f"{file} {problem}{hint}")
            if found.setdefault(name, file) != file:
                raise LocalFileError(f"{found[name]} and {file} would have the same name")
            if len(found) > _PARAM_FILES_MAX:
                raise LocalFileError(f"there are more than {_PARAM_FILES_MAX:,} files")
    if not found:
        raise LocalFileError(f"{paths[0]} contains no files")
    return found


def upload_param(transport: Transport, kind: str, files: dict[str, Path]) -> dict[str, Any]:
    """Returns the value that stands for the files in a submission."""
    cids = upload_files(transport, list(files.values()))
    entries = [
        {"path": name, "cid": cids[at], "executable": _is_executable(file)}
        for at, (name, file) in enumerate(files.items())
    ]
    if kind == "file":
        return {"name": entries[0].pop("path"), **entries[0]}
    return {"cid": transport.request("POST", "/api/v1/blobs:list", {"files": entries})["cid"]}
