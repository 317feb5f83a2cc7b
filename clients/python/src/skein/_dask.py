"""Keeps Dask's disk shuffle from losing rows when a SkeinExecutor is its scheduler.

The tasks of that shuffle append to the files of a `partd` store. On the nodes, each would see only
the rows written on its own disk, and a repeated task would write its rows twice. All partitions
pass through the client anyway, so a dataframe's store stays there. Any other use of a store is
refused, because its tasks contain the user's code, which must run on the nodes.
"""

from __future__ import annotations

import concurrent.futures
import re
import sys
from collections.abc import Callable, Sequence
from typing import Any

from ._errors import ConfigurationError

#: Matches the key of the task that creates the store of a dataframe or a bag.
_STORE_KEY = re.compile(r"z?partd-[0-9a-f]{32}")
#: These only create, fill and read the store of a dataframe.
_STORE_FUNCTIONS = (
    "dask.dataframe.shuffle.maybe_buffered_partd",
    "dask.dataframe.dask_expr._shuffle.DiskShuffle._shuffle_group",
    "dask.dataframe.shuffle.collect",
)


def is_dask_shuffle(fn: object, args: Sequence[Any]) -> bool:
    """Returns whether a call is a batch of Dask's tasks of which some use a disk shuffle."""
    execute = getattr(sys.modules.get("dask.local"), "batch_execute_tasks", None)
    return execute is not None and fn is execute and any(map(_uses_store, args[0]))


def submit_dask_shuffle(
    executor: concurrent.futures.Executor, execute: Callable[..., Any], batch: Sequence[Any]
) -> Any:
    """Runs the shuffle's tasks here and the others on the cluster. Returns a future of them all."""
    local = [entry for entry in batch if _uses_store(entry)]
    remote = [entry for entry in batch if not _uses_store(entry)]
    if not all(map(_is_store_function, local)):
        raise ConfigurationError(
            "This use of Dask's disk shuffle would lose rows, because the nodes do not share a"
            ' temporary directory. Call dask.config.set({"dataframe.shuffle.method": "tasks"})'
            ' before you build the dataframe or bag, or pass shuffle="tasks" to the bag\'s groupby'
        )
    # Each result carries its task's key, so their order does not matter.
    results = execute(local)
    future: concurrent.futures.Future[Any] = concurrent.futures.Future()

    def combine(others: concurrent.futures.Future[Any]) -> None:
        try:
            future.set_result(results + others.result())
        except BaseException as error:
            future.set_exception(error)

    if remote:
        executor.submit(execute, remote).add_done_callback(combine)
    else:
        future.set_result(results)
    return future


def _dask_task(entry: Any) -> tuple[Any, dict[Any, Any]]:
    """Returns a task and its inputs, unless the scheduler "processes" has already pickled them."""
    return entry[1] if isinstance(entry[1], tuple) else (None, {})


def _uses_store(entry: Any) -> bool:
    key, (_, inputs) = entry[0], _dask_task(entry)
    if isinstance(key, tuple) and len(key) == 1 and _STORE_KEY.fullmatch(str(key[0])):
        return True
    store = getattr(sys.modules.get("partd.core"), "Interface", ())
    return any(isinstance(value, store) for value in inputs.values())


def _is_store_function(entry: Any) -> bool:
    function = getattr(_dask_task(entry)[0], "func", None)
    named: Any = function if hasattr(function, "__qualname__") else type(function)
    return f"{getattr(named, '__module__', '')}.{named.__qualname__}" in _STORE_FUNCTIONS
