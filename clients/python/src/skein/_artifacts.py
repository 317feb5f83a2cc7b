"""The files that modules produce."""

from __future__ import annotations

import io
import os
import unicodedata
import uuid
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ._advice import advise
from ._blobs import download_blob, wait_for_blob
from ._errors import ResultError, list_files
from ._transport import Transport, api_path


class Artifact:
    """One entry in the `outputs` of a module: a file, or a tree of files."""

    def __init__(
        self, transport: Transport, module: str, name: str, ref: Mapping[str, Any]
    ) -> None:
        self.module = module
        self.name = name
        self.is_tree: bool = ref["kind"] == "tree"
        #: The size of all its files, in bytes.
        self.size: int = ref["size"]
        self._transport = transport
        self._ref = ref

    def __repr__(self) -> str:
        return f"<Artifact {self.name} of {self.module}, {self.size} bytes>"

    def paths(self) -> list[str]:
        """Returns the relative paths of its files."""
        return [file["path"] for file in self._listing()["files"]]

    def read(self, path: str | None = None) -> bytes:
        """Returns the verified content of a file. `path` may be left out if there is only one."""
        files = self._listing()["files"]
        found = [file for file in files if path in (None, file["path"])]
        if len(found) != 1:
            paths = ", ".join(file["path"] for file in files[:10])
            raise ResultError(f"Name one of the files of the artifact {self.name}: {paths}")
        content = io.BytesIO()
        download_blob(self._transport, found[0]["cid"], found[0]["size"], content)
        return content.getvalue()

    def download(self, directory: str | os.PathLike[str]) -> Path:
        """Saves its files in a directory, and returns the file, or for a tree the directory.

        A file appears, or replaces an existing one, only once it is complete and verified. If a
        tree is saved over an earlier one, a warning names the other files that remain.
        """
        listing = self._listing()
        others = _other_files(directory, listing) if self.is_tree else []
        Path(directory).mkdir(parents=True, exist_ok=True)
        for folder in listing.get("folders", []):
            _path_below(directory, folder["path"]).mkdir(parents=True, exist_ok=True)
        saved: dict[str, list[str]] = {}
        for file in listing["files"]:
            target = _path_below(directory, file["path"])
            similar = saved.setdefault(_folded_path(file["path"]), [])
            for other in similar:
                if (
                    target.exists()
                    and not target.is_symlink()
                    and target.samefile(Path(directory, other))
                ):
                    raise ResultError(
                        f"The disk of {directory} cannot tell {other!a} and {file['path']!a} of the"
                        f" artifact {self.name} apart; use another disk, or read(path) for each"
                    )
            self._save(file, target)
            similar.append(file["path"])
        if others:
            text = (
                f"{directory} also has files that are not part of the artifact {self.name}:"
                f" {list_files(others, len(others))}. Download into an empty directory to get only"
                " this result"
            )
            advise(text, stacklevel=2)
        return Path(directory) if self.is_tree else Path(directory, self._ref["name"])

    def _listing(self) -> Any:
        ref = self._ref
        if not self.is_tree:
            return {"files": [{**ref, "path": ref["name"], "executable": ref["kind"] == "program"}]}
        details = ref.get("details", {}).get("cid")
        for cid in filter(None, (ref["cid"], details)):
            wait_for_blob(self._transport, cid)
        return self._transport.request(
            "GET", api_path("blobs", ref["cid"], "files", details=details)
        )

    def _save(self, file: Mapping[str, Any], target: Path) -> None:
        target.parent.mkdir(parents=True, exist_ok=True)
        partial = target.with_name(f".skein-{uuid.uuid4().hex}.part")
        marks = file.get("marks")
        mode = marks["mode"] if marks else 0o777 if file["executable"] else 0o666
        try:
            with open(partial, "xb", opener=lambda path, flags: os.open(path, flags, mode)) as out:
                download_blob(self._transport, file["cid"], file["size"], out)
                out.flush()
                os.fsync(out.fileno())
            if marks:
                os.utime(partial, ns=(marks["changedUs"] * 1000,) * 2)
            os.replace(partial, target)
        finally:
            partial.unlink(missing_ok=True)


def _other_files(directory: str | os.PathLike[str], listing: Any) -> list[str]:
    """Returns the existing files among which those of a tree would be saved."""
    targets = {_path_below(directory, file["path"]) for file in listing["files"]}
    parents = {target.parent for target in targets}
    root = Path(directory)
    found: set[Path] = set()
    # The directory itself may hold anything, so its files count only if the download is a repeat.
    if any(target.parent == root and target.exists() for target in targets):
        found.update(root.iterdir())
    common = Path(os.path.commonpath(list(parents))) if parents else root
    tops = {root / parent.relative_to(root).parts[0] for parent in parents - {root}}
    for top in tops if common == root else [common]:
        found.update(top.rglob("*"))
    return sorted(path.relative_to(root).as_posix() for path in found - targets if path.is_file())


def _folded_path(path: str) -> str:
    """Removes the differences that some file system ignores, such as case and Unicode form."""
    plain = unicodedata.normalize("NFKD", unicodedata.normalize("NFKD", path).lower().upper())
    visible = "".join(sign for sign in plain if unicodedata.category(sign) != "Cf")
    return "/".join(name.rstrip(". ") for name in visible.split("/"))


def _path_below(directory: str | os.PathLike[str], relative: str) -> Path:
    path = Path(relative)
    if path.anchor or not path.parts or ".." in path.parts:
        raise ResultError(f"The artifact has the path {relative!r}, which leaves its directory")
    return Path(directory, path)
