"""Makes Dask's writers raise if their output would not reach the client.

Most writers make their path absolute in the client, so they may also write to a node's own disk.
A marker file in the target directory shows whether the node sees the same directory as the client.
"""

from __future__ import annotations

import contextlib
import os
import sys
import uuid
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from ._advice import advise
from ._dask_steps import DaskStep, qualified_name
from ._errors import ConfigurationError

_ARRAY_WRITERS = ("dask.array.core.load_store_chunk", "dask.array.core.store_chunk")
_HDF_WRITER = "dask.dataframe.io.hdf._pd_to_hdf"
#: The position of the argument that says where each function writes.
_TARGET_POSITIONS = {
    **dict.fromkeys(_ARRAY_WRITERS, 1),
    "dask.bag.avro._write_avro_part": 1,
    "dask.bag.core._to_textfiles_chunk": 1,
    "dask.dataframe.io.csv._write_csv": 1,
    _HDF_WRITER: 2,
    "dask.dataframe.io.json.write_json_partition": 1,
}
_PARQUET_WRITER = "dask.dataframe.io.parquet.core.ToParquetFunctionWrapper"
_NPY_STACK_KEY = "to-npy-stack-"
#: A pickled task that contains none of these has no writer.
WRITER_WORDS = (
    b"save",
    *(name.rpartition(".")[2].encode() for name in (*_TARGET_POSITIONS, _PARQUET_WRITER)),
)
_WRITER_HINT = (
    "Use an absolute path on a file system that the nodes share with you, or object storage."
    ' To write on this machine, call persist() and then write with the scheduler "threads"'
)


class DaskWrite:
    """One call of a writer."""

    def __init__(self, target: Any) -> None:
        self._target = target
        self._directory = _target_directory(target)
        #: The path of the marker file, or "" if there is none.
        self.marker = ""

    def place_marker(self, cleanup: contextlib.ExitStack) -> None:
        if self._directory is None:
            return
        # The name is new, so no node has cached that it does not exist.
        marker = Path(self._directory, f".skein-{uuid.uuid4().hex}")
        try:
            marker.touch()
        except OSError:
            # The directory is meant for the nodes alone.
            return
        self.marker = str(marker)
        cleanup.callback(marker.absolute().unlink, missing_ok=True)

    def check_unshared(self, error: BaseException | None) -> None:
        """Judges a write whose node did not find the marker. `error` is what the task has raised."""
        directory = Path(self.marker).parent
        # Files under a relative path come back, but a Zarr array may also need its earlier chunks.
        comes_back = not directory.is_absolute() and _zarr_store(self._target) is None
        if not comes_back or _is_missing_target(error, directory):
            raise ConfigurationError(
                f"Dask's output does not reach {str(directory)!r} on this machine, because a node"
                f" does not share that directory. {_WRITER_HINT}"
            )


def dask_writes(key: Any, steps: Iterable[DaskStep]) -> list[DaskWrite]:
    """Returns the writes of a task. It refuses those that would change only a copy in memory."""
    writes = []
    for step in steps:
        if step.name in _ARRAY_WRITERS:
            _check_array_target(step)
        if step.name == _HDF_WRITER:
            _check_hdf_target(step.args[_TARGET_POSITIONS[step.name]][0])
        if step.name in _TARGET_POSITIONS:
            writes.append(DaskWrite(step.args[_TARGET_POSITIONS[step.name]]))
        elif step.name == _PARQUET_WRITER:
            writes.append(DaskWrite(step.function))
        elif step.name == "numpy.save" and _NPY_STACK_KEY in str(key):
            writes.append(DaskWrite(step.args[0]))
    return writes


def _check_hdf_target(path: Any) -> None:
    if isinstance(path, (str, os.PathLike)) and not os.path.isabs(path):
        raise ConfigurationError(
            f"to_hdf cannot add to {str(path)!r}, because each task would start a file of its own."
            f" {_WRITER_HINT}"
        )


def _check_array_target(step: DaskStep) -> None:
    target = step.args[1]
    if isinstance(target, sys.modules["numpy"].ndarray):
        kind = "a NumPy array or memmap"
    elif type(_zarr_store(target)).__name__ == "MemoryStore":
        kind = "a Zarr array in memory"
    else:
        return
    problem = f"dask.array.store cannot fill {kind}, because the nodes would write to copies."
    hint = "Use target[:] = array.compute(scheduler=executor)"
    names = step.function.__code__.co_varnames if hasattr(step.function, "__code__") else ()
    arguments = {**dict(zip(names, step.args)), **step.kwargs}
    if not arguments.get("return_stored"):
        raise ConfigurationError(f"{problem} {hint}")
    text = f"{problem} Only the returned array has the values. {hint}"
    advise(text)


def _is_missing_target(error: BaseException | None, directory: Path) -> bool:
    """Returns whether a write has failed because its node lacks the target."""
    if isinstance(error, FileNotFoundError) and isinstance(error.filename, str):
        return Path(error.filename).is_relative_to(directory)
    return False


def _zarr_store(target: Any) -> Any:
    array: Any = getattr(sys.modules.get("zarr"), "Array", ())
    return target.store if isinstance(target, array) else None


def _target_directory(target: Any) -> str | None:
    """Returns the directory that a target is in, if it is known to be on a file system."""
    if isinstance(target, str):
        return os.path.dirname(target)
    store = _zarr_store(target)
    if type(store).__name__ == "LocalStore":
        return str(store.root)
    if type(store).__name__ in ("DirectoryStore", "NestedDirectoryStore") or _has_local_fs(store):
        return str(store.path)
    name = qualified_name(target)
    if name == _PARQUET_WRITER and _has_local_fs(target):
        return str(target.path)
    if name == "fsspec.core.OpenFile" and _has_local_fs(target):
        return os.path.dirname(str(target.path))
    return None


def _has_local_fs(owner: Any) -> bool:
    return type(getattr(owner, "fs", None)).__name__ == "LocalFileSystem"
