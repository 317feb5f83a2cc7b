"""The bytes that a SkeinExecutor sends. Equal large data is kept and uploaded once."""

from __future__ import annotations

import hashlib
import io
import pickle
import weakref
from typing import Any

#: A larger payload is uploaded as a file, and stays out of the cluster's log.
_INLINE_PAYLOAD_BYTES_MAX = 4096
#: A piece of this size is a file of its own, whose CID does not depend on the other arguments.
_SEPARATE_PIECE_BYTES_MIN = 4 * 1024 * 1024
#: A task that refers to this many files gets its own copy of further pieces.
_SHARED_FILES_MAX = 32


class Payload:
    """A pickle or a bundle. The client keeps it until its tasks end, in case the nodes lose it."""

    def __init__(self, data: bytes, *, is_file: bool = False) -> None:
        self.data = data
        self.is_file = is_file or len(data) > _INLINE_PAYLOAD_BYTES_MAX
        self.digest = hashlib.sha256(data).digest()
        #: Where its pieces start, by their digests.
        self.offsets: dict[bytes, int] = {}


class Reference:
    """The result of `SkeinExecutor.put`. Calls receive the value in its place."""

    def __init__(self, number: int, payload: Payload, uses: Any) -> None:
        self._number = number
        self._payload = payload
        self._uses = uses

    def __repr__(self) -> str:
        return f"<skein.Reference {self._number} to {len(self._payload.data):,} bytes>"

    def __copy__(self) -> Reference:
        return self

    def __deepcopy__(self, memo: object) -> Reference:
        return self

    def __reduce__(self) -> tuple[Any, ...]:
        raise pickle.PicklingError("A skein.Reference can be sent only through a SkeinExecutor")


class PieceWriter:
    """A file for the pickles of one task, which replaces each large write by its digest.

    A pickler writes each large buffer, and each frame of other objects, separately. Calls that
    share data therefore share pieces, although each has a pickle of its own.
    """

    def __init__(self, known: weakref.WeakValueDictionary[bytes, Payload]) -> None:
        """`known` has the payloads of unfinished tasks, by the digests of their pieces."""
        self.payloads: dict[bytes, Payload] = {}
        self._known = known
        self._pieces: list[bytes | tuple[bytes, int]] = []
        self._places: dict[bytes, tuple[bytes, int]] = {}
        self._new = io.BytesIO()
        self._new_offsets: dict[bytes, int] = {}

    def write(self, data: Any) -> None:
        view = pickle.PickleBuffer(data).raw()
        if len(view) <= _INLINE_PAYLOAD_BYTES_MAX:
            self._pieces.append(bytes(view))
            return
        digest = hashlib.sha256(view).digest()
        self._pieces.append((digest, len(view)))
        if digest in self._places or digest in self._new_offsets:
            return
        payload, has_room = self._known.get(digest), len(self.payloads) < _SHARED_FILES_MAX
        if payload is None and has_room and len(view) >= _SEPARATE_PIECE_BYTES_MIN:
            self._add(data if isinstance(data, bytes) else bytes(view), {digest: 0})
        elif payload is not None and (has_room or payload.digest in self.payloads):
            self._refer(payload, digest)
        else:
            self._new_offsets[digest] = self._new.tell()
            self._new.write(view)

    def take(self) -> list[bytes | tuple[bytes, int]]:
        """Returns what has been written since the last time."""
        pieces, self._pieces = self._pieces, []
        return pieces

    def finish(self) -> dict[bytes, tuple[bytes, int]]:
        """Returns the payload's digest and the offset for each large piece."""
        if self._new_offsets:
            self._add(self._new.getvalue(), self._new_offsets)
        return self._places

    def _add(self, data: bytes, offsets: dict[bytes, int]) -> None:
        payload = Payload(data)
        payload.offsets = offsets
        for digest in offsets:
            self._known[digest] = payload
            self._refer(payload, digest)

    def _refer(self, payload: Payload, digest: bytes) -> None:
        self.payloads[payload.digest] = payload
        self._places[digest] = payload.digest, payload.offsets[digest]
