"""Sends the large NumPy arrays of joblib's tasks once, where loky would map them from a file."""

from __future__ import annotations

import hashlib
import mmap
import sys
import time
from collections.abc import Callable
from typing import Any


class _WritableCopy:
    """Unpickles as a new `bytearray` with the content of a reference."""

    def __init__(self, content: object) -> None:
        self._content = content

    def __reduce__(self) -> tuple[Any, ...]:
        return bytearray, (self._content,)


class SharedArrays:
    """The arrays of one `Parallel` call. A process keeps each as `bytes`, which cannot change."""

    def __init__(
        self, put: Callable[[bytes], object], max_nbytes: int | None, mmap_mode: str | None
    ) -> None:
        self._put = put
        self._max_nbytes = max_nbytes
        self._gives_copies = mmap_mode in ("c", None)
        #: The references of this batch and the previous one, by the digest of their content.
        self._current: dict[bytes, object] = {}
        self._previous: dict[bytes, object] = {}
        #: The arrays of this batch with their references, by `id`, so that each is hashed once.
        self._hashed: dict[int, tuple[object, object]] = {}
        #: How long this batch took to hash arrays that the previous one had too.
        self.rehash_seconds = 0.0

    def end_batch(self) -> None:
        """Forgets the arrays' identities, because the caller may change them from now on."""
        self._previous, self._current, self._hashed = self._current, {}, {}
        self.rehash_seconds = 0.0

    def reduce(self, array: Any) -> Any:
        """Implements `Pickler.reducer_override`."""
        numpy = sys.modules.get("numpy")
        if numpy is None or type(array) not in (numpy.ndarray, numpy.memmap):
            return NotImplemented
        mode = _memmap_mode(array)
        is_large = self._max_nbytes is not None and array.nbytes > self._max_nbytes
        if array.dtype.hasobject or not array.nbytes or not (is_large or mode):
            return NotImplemented
        order = "F" if array.flags.f_contiguous else "C"
        content = self._reference_to(array, order) if is_large else array.tobytes(order)
        # Other arrays are read-only, so that a write that is meant to be shared fails.
        if mode == "c" or (not mode and self._gives_copies):
            content = _WritableCopy(content)
        return numpy.ndarray, (array.shape, array.dtype, content, 0, None, order)

    def _reference_to(self, array: Any, order: str) -> object:
        if id(array) not in self._hashed:
            started_at = time.monotonic()
            content = array.ravel(order).view("u1")
            digest = hashlib.sha256(content).digest()
            if digest in self._previous:
                self.rehash_seconds += time.monotonic() - started_at
            if digest not in self._current:
                self._current[digest] = self._previous.get(digest) or self._put(content.tobytes())
            self._hashed[id(array)] = array, self._current[digest]
        return self._hashed[id(array)][1]


def reduce_memmap(value: Any) -> Any:
    """A `reducer_override` that makes a copy of a memmap read-only, so that no write is lost."""
    return SharedArrays(bytes, None, "r").reduce(value)


def _memmap_mode(array: Any) -> str:
    """Returns the mode of the `numpy.memmap` whose memory an array uses, or "" if there is none."""
    while (base := getattr(array, "base", None)) is not None:
        if isinstance(base, mmap.mmap):
            return str(getattr(array, "mode", ""))
        array = base
    return ""


def explain_read_only(error: BaseException) -> None:
    """Adds a hint to NumPy's error for a write to a read-only array. Python 3.11 shows it."""
    if isinstance(error, ValueError) and "read-only" in str(error):
        vars(error).setdefault("__notes__", []).append(
            "Memmaps and arrays above max_nbytes are read-only on the nodes, because writes would"
            " not reach this process. Return the values instead, or copy the array in the task."
        )
