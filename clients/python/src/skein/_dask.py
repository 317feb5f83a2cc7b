"""Keeps Dask from losing rows or writes when a SkeinExecutor is its scheduler.

The tasks of Dask's disk shuffle append to the files of a `partd` store. On the nodes, each would see
only the rows written on its own disk, and a repeated task would write its rows twice. All partitions
pass through the client anyway, so the store stays there. A dataframe's shuffle runs there too. A
bag's tasks contain the user's code, so they run on the nodes with a store in memory.
"""

from __future__ import annotations

import concurrent.futures
import copy
import functools
import re
import sys
import warnings
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from ._errors import ConfigurationError

#: Matches the key of the task that creates the store of a bag or, with the "z", of a dataframe.
_STORE_KEY = re.compile(r"z?partd-[0-9a-f]{32}")
#: These only create a store, or fill and read that of a dataframe.
_STORE_FUNCTIONS = (
    "partd.encode.Encode",
    "dask.dataframe.shuffle.maybe_buffered_partd",
    "dask.dataframe.dask_expr._shuffle.DiskShuffle._shuffle_group",
    "dask.dataframe.shuffle.collect",
)
_BAG_WRITER = "dask.bag.core.partition"
_BAG_READER = "dask.bag.core.collect"
_ARRAY_WRITER = "dask.array.core.load_store_chunk"


def is_dask_batch(fn: object) -> bool:
    """Returns whether this is the function with which Dask runs a batch of its tasks."""
    execute = getattr(sys.modules.get("dask.local"), "batch_execute_tasks", None)
    return execute is not None and fn is execute


def submit_dask_batch(
    submit: Callable[..., Any], execute: Callable[..., Any], batch: Sequence[Any]
) -> Any:
    """Runs each task here or on the cluster. Returns a future of them all."""
    tasks = {entry[0]: _DaskTask(entry) for entry in batch}
    if not any(task.uses_store for task in tasks.values()):
        return submit(execute, batch)
    remote = [task.entry_for_node() for task in tasks.values() if not task.is_local]
    # Each result carries its task's key, so their order does not matter.
    results = execute([task.entry for task in tasks.values() if task.is_local])
    future: concurrent.futures.Future[Any] = concurrent.futures.Future()

    def combine(others: concurrent.futures.Future[Any]) -> None:
        try:
            for key, result, failed in others.result():
                results.append((key, result if failed else tasks[key].receive(result), failed))
            future.set_result(results)
        except BaseException as error:
            future.set_exception(error)

    if remote:
        submit(execute, remote).add_done_callback(combine)
    else:
        future.set_result(results)
    return future


class _DaskTask:
    """An entry of a batch, which consists of the arguments of `dask.local.execute_task`."""

    def __init__(self, entry: Any) -> None:
        self.entry = entry
        key, content, self._dumps, self._loads = entry[:4]
        if not isinstance(content, tuple):
            # The scheduler "processes" has already pickled the task.
            is_relevant = b"partd" in content or b"load_store_chunk" in content
            content = self._loads(content) if is_relevant else (None, {})
        self._task, self._inputs = content
        self._report_lost_write()
        store = getattr(sys.modules.get("partd.core"), "Interface", ())
        self._store_keys = [name for name, each in self._inputs.items() if isinstance(each, store)]
        creates = isinstance(key, tuple) and len(key) == 1 and _STORE_KEY.fullmatch(str(key[0]))
        self.uses_store = bool(creates or self._store_keys)
        self.is_local = self.uses_store and _dask_function(self._task) in _STORE_FUNCTIONS
        self._written_store: Any = None

    def _report_lost_write(self) -> None:
        for step, values in _dask_steps(self._task, self._inputs):
            if _dask_function(step) != _ARRAY_WRITER:
                continue
            if isinstance(_dask_value(step.args[1], values), sys.modules["numpy"].ndarray):
                problem = (
                    "dask.array.store cannot fill a NumPy array or memmap, because the nodes would"
                    " write to copies."
                )
                hint = "Use target[:] = array.compute(scheduler=executor)"
                if not step.kwargs.get("return_stored"):
                    raise ConfigurationError(f"{problem} {hint}")
                text = f"{problem} Only the returned array has the values. {hint}"
                warnings.warn(text, RuntimeWarning, stacklevel=1)

    def entry_for_node(self) -> Any:
        """Replaces a bag's store with one in memory, which has only the rows that the task reads."""
        if not self.uses_store:
            return self.entry
        task, functions = self._task, (_BAG_WRITER, _BAG_READER)
        steps = [step for step, _ in _dask_steps(task, {}) if _dask_function(step) in functions]
        if len(steps) != 1 or len(self._store_keys) != 1:
            raise ConfigurationError(
                "This use of Dask's disk shuffle would lose rows, because the nodes do not share a"
                ' temporary directory. Call dask.config.set({"dataframe.shuffle.method": "tasks"})'
                " before you build the dataframe or bag"
            )
        [step], [store_key] = steps, self._store_keys
        store = self._inputs[store_key]
        in_memory = copy.copy(store)
        in_memory.partd = sys.modules["partd"].Dict()
        if _dask_function(step) == _BAG_READER:
            group = _dask_value(step.args[1], {})
            in_memory.partd.append({group: store.partd.get(group)})
        else:
            spec = sys.modules["dask._task_spec"]
            task, self._written_store = spec.List(task, spec.TaskRef(store_key)), store
        content = self._dumps((task, {**self._inputs, store_key: in_memory}))
        return (self.entry[0], content, *self.entry[2:])

    def receive(self, result: Any) -> Any:
        """Moves the rows that the task has written to the real store. Returns the task's result."""
        if self._written_store is None:
            return result
        (value, in_memory), worker = self._loads(result)
        rows = in_memory.partd
        self._written_store.partd.append({group: rows.get(group) for group in rows.data})
        # The task returns its store to a barrier, which ignores it.
        return self._dumps((None if value is in_memory else value, worker))


def _dask_steps(task: Any, values: dict[Any, Any]) -> Iterator[tuple[Any, dict[Any, Any]]]:
    """Yields a task and those that Dask has fused into it, each with its known inputs by key."""
    kind: Any = getattr(sys.modules.get("dask._task_spec"), "Task", ())
    if not isinstance(task, kind):
        return
    yield task, values
    inner = task.args
    if _dask_function(task) == "dask._task_spec._execute_subgraph" and len(inner) >= 3:
        graph, _, keys, *arguments = task.args
        inner, given = graph.values(), (*graph.items(), *zip(keys, arguments))
        values = {key: _dask_value(each, values) for key, each in given}
    for each in inner:
        yield from _dask_steps(each, values)


def _dask_value(argument: Any, values: dict[Any, Any]) -> Any:
    """Returns the value of a task's argument, if it needs no computation."""
    spec = sys.modules["dask._task_spec"]
    if isinstance(argument, spec.Alias):
        return values.get(argument.target)
    if isinstance(argument, spec.TaskRef):
        return values.get(argument.key)
    return argument.value if isinstance(argument, spec.DataNode) else argument


def _dask_function(task: Any) -> str:
    function = getattr(task, "func", None)
    if isinstance(function, functools.partial):
        function = function.func
    named: Any = function if hasattr(function, "__qualname__") else type(function)
    return f"{getattr(named, '__module__', '')}.{named.__qualname__}"
