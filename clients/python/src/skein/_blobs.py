"""Uploads and downloads files, which nodes name by their content."""

from __future__ import annotations

import base64
import hashlib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import BinaryIO

from ._errors import ApiError, LocalFileError, ResultError
from ._transport import Request, Response, Transport, api_path

_CHUNK_BYTES = 4 * 1024 * 1024
_PACKED_FILE_BYTES_MAX = 128 * 1024
_PACK_BYTES = 2 * 1024 * 1024
_PACK_FILES_MAX = 500
_ASKED_CIDS_MAX = 4096
#: A node syncs a large upload to its disk before it responds.
_UPLOAD_SECONDS = 120.0
_DOWNLOAD_SECONDS = 35.0


def _cbor_head(major: int, number: int) -> bytes:
    if number < 24:
        return bytes([major << 5 | number])
    power = next(power for power in range(4) if number < 256**2**power)
    return bytes([major << 5 | 24 + power]) + number.to_bytes(2**power, "big")


class _CidHasher:
    """Computes a CID. That of a file with several chunks covers a manifest of their digests."""

    def __init__(self) -> None:
        self.size = 0
        self._chunks = [hashlib.sha256()]

    def update(self, data: bytes) -> None:
        rest = memoryview(data)
        while rest:
            if self.size == len(self._chunks) * _CHUNK_BYTES:
                self._chunks.append(hashlib.sha256())
            piece = rest[: len(self._chunks) * _CHUNK_BYTES - self.size]
            self._chunks[-1].update(piece)
            self.size += len(piece)
            rest = rest[len(piece) :]

    def cid(self) -> str:
        codec, digest = 0x55, b"".join(chunk.digest() for chunk in self._chunks)
        if len(self._chunks) > 1:
            numbers = b"".join(_cbor_head(0, each) for each in (1, self.size, _CHUNK_BYTES))
            manifest = _cbor_head(4, 4) + numbers + _cbor_head(2, len(digest)) + digest
            codec, digest = 0x71, hashlib.sha256(manifest).digest()
        encoded = base64.b32encode(bytes([1, codec, 0x12, 32]) + digest)
        return "b" + encoded.decode().rstrip("=").lower()


def _file_pieces(file: Path) -> Iterator[bytes]:
    try:
        with file.open("rb") as opened:
            yield from iter(lambda: opened.read(1 << 20), b"")
    except OSError as error:
        raise LocalFileError(f"{file} cannot be read: {error.strerror}") from error


def missing_blobs(transport: Transport, cids: list[str]) -> list[str]:
    """Returns the blobs that the node lacks, once it has verified its copies of the others."""
    while True:
        answer = transport.request("POST", "/api/v1/blobs:missing", {"cids": cids})
        if not answer.get("isVerifying"):
            return list(answer["cids"])


def upload_bytes(transport: Transport, contents: Sequence[bytes]) -> list[str]:
    """Returns the CIDs of the contents, after sending those that the node does not have."""
    cids: list[str] = []
    for content in contents:
        hasher = _CidHasher()
        hasher.update(content)
        cids.append(hasher.cid())
    by_cid = dict(zip(cids, contents))
    for cid in missing_blobs(transport, list(by_cid)) if cids else []:
        transport.request("POST", "/api/v1/blobs", by_cid[cid])
    return cids


def upload_files(transport: Transport, files: Sequence[Path]) -> list[str]:
    """Returns the CIDs of the files, after sending those that the node does not have."""
    cids: list[str] = []
    by_cid: dict[str, tuple[Path, int]] = {}
    for file in files:
        hasher = _CidHasher()
        for piece in _file_pieces(file):
            hasher.update(piece)
        cids.append(hasher.cid())
        by_cid[cids[-1]] = (file, hasher.size)
    unique = list(by_cid)
    pack: dict[str, Path] = {}
    pack_bytes = 0
    for at in range(0, len(unique), _ASKED_CIDS_MAX):
        for cid in missing_blobs(transport, unique[at : at + _ASKED_CIDS_MAX]):
            file, size = by_cid[cid]
            if size > _PACKED_FILE_BYTES_MAX:
                _upload_file(transport, cid, file)
                continue
            if len(pack) == _PACK_FILES_MAX or pack_bytes + size > _PACK_BYTES:
                _upload_pack(transport, pack)
                pack, pack_bytes = {}, 0
            pack[cid] = file
            pack_bytes += size
    if pack:
        _upload_pack(transport, pack)
    return cids


def _upload_file(transport: Transport, cid: str, file: Path) -> None:
    headers = {"Content-Type": "application/octet-stream"}
    request = Request("POST", "/api/v1/blobs", lambda: _file_pieces(file), headers, _UPLOAD_SECONDS)
    _check_stored(file, cid, transport.exchange(request, Response.json)["cid"])


def _upload_pack(transport: Transport, pack: dict[str, Path]) -> None:
    contents = [b"".join(_file_pieces(file)) for file in pack.values()]
    body = b"".join(len(content).to_bytes(4, "big") + content for content in contents)
    stored = transport.request("POST", "/api/v1/blobs:pack", body)["blobs"]
    for at, (cid, file) in enumerate(pack.items()):
        _check_stored(file, cid, stored[at]["cid"])


def _check_stored(file: Path, cid: str, stored: str) -> None:
    if stored != cid:
        raise LocalFileError(f"{file} changed while it was being sent")


def wait_for_blob(transport: Transport, cid: str) -> None:
    """Waits until the node has copied a blob from the others, which may take longer than a request."""
    try:
        while not transport.request("POST", f"{api_path('blobs', cid)}:fetch", {})["whole"]:
            pass
    except ApiError as error:
        # A full node streams the blob from another one.
        if error.code != "BLOB_DISK_FULL":
            raise


def download_blob(transport: Transport, cid: str, size: int, out: BinaryIO) -> None:
    """Writes a blob to an empty file and verifies it. A broken download resumes on any node."""
    if size > _CHUNK_BYTES:
        wait_for_blob(transport, cid)
    request = Request("GET", api_path("blobs", cid, "content"), timeout=_DOWNLOAD_SECONDS)
    hasher = _CidHasher()

    def read(response: Response) -> None:
        nonlocal hasher
        if response.status != 206:
            hasher = _CidHasher()
            out.seek(0)
            out.truncate()
        while hasher.size <= size and (piece := response.read_some()):
            out.write(piece)
            hasher.update(piece)
            request.headers = {"Range": f"bytes={hasher.size}-"} if hasher.size < size else {}

    transport.exchange(request, read)
    if hasher.cid() != cid:
        raise ResultError(f"The downloaded content does not match its CID, {cid}")
