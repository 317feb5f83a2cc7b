"""Keeps Dask from losing rows or writes when a SkeinExecutor is its scheduler.

The tasks of Dask's disk shuffle append to the files of a `partd` store. On the nodes, each would see
only the rows written on its own disk, and a repeated task would write its rows twice. All partitions
pass through the client anyway, so the store stays there. A dataframe's shuffle runs there too. A
bag's tasks and fused tasks contain the user's code, so they run on the nodes with a store in memory.
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import copy
import functools
import os
import re
import sys
from collections.abc import Callable, Sequence
from typing import Any

from ._dask_steps import dask_call, dask_steps, with_dask_inputs
from ._dask_writes import WRITER_WORDS, dask_writes
from ._errors import ConfigurationError, SkeinError

#: Matches the key of the task that creates the store of a bag or, with the "z", of a dataframe.
_STORE_KEY = re.compile(r"z?partd-[0-9a-f]{32}")
_FRAME_WRITERS = (
    "dask.dataframe.dask_expr._shuffle.DiskShuffle._shuffle_group",
    # Dask has these before 2025.
    "dask_expr._shuffle.DiskShuffle._shuffle_group",
    "dask.dataframe.shuffle.shuffle_group_3",
)
#: These only create a store, or fill and read that of a dataframe.
_STORE_FUNCTIONS = (
    "partd.encode.Encode",
    "dask.dataframe.shuffle.maybe_buffered_partd",
    "dask.dataframe.shuffle.collect",
    *_FRAME_WRITERS,
)
_STORE_WRITERS = ("dask.bag.core.partition", *_FRAME_WRITERS)
_STORE_READERS = ("dask.bag.core.collect", "dask.dataframe.shuffle.collect")
_UNKNOWN_SHUFFLE = (
    "This use of Dask's disk shuffle would lose rows, because the nodes do not share a temporary"
    ' directory. Call dask.config.set({"dataframe.shuffle.method": "tasks"}) before you build the'
    " dataframe or bag"
)


def is_dask_batch(fn: object) -> bool:
    """Returns whether this is the function with which Dask runs a batch of its tasks."""
    execute = getattr(sys.modules.get("dask.local"), "batch_execute_tasks", None)
    return execute is not None and fn is execute


def submit_dask_batch(
    submit: Callable[..., Any], execute: Callable[..., Any], batch: Sequence[Any]
) -> Any:
    """Runs each task here or on the cluster. Returns a future of them all."""
    tasks = [_DaskTask(entry) for entry in batch]
    if not any(task.uses_store or task.writes for task in tasks):
        return submit(execute, batch)
    # Each result carries its task's key, so their order does not matter.
    results = execute([task.entry for task in tasks if task.is_local])
    remote = [task for task in tasks if not task.is_local]
    return _DaskBatch(functools.partial(submit, execute), remote, results).start()


class _DaskBatch:
    """Runs tasks on a node, checks their writes, and adds their results to the given ones."""

    def __init__(
        self, submit: Callable[[list[Any]], Any], tasks: list[_DaskTask], results: list[Any]
    ) -> None:
        self._submit = submit
        self._tasks = tasks
        self._results = results
        self._future: concurrent.futures.Future[Any] = concurrent.futures.Future()
        self._markers = contextlib.ExitStack()
        self._marker_entries: list[Any] = []

    def start(self) -> concurrent.futures.Future[Any]:
        if not self._tasks:
            self._future.set_result(self._results)
            return self._future
        entries = [task.entry_for_node() for task in self._tasks]
        with contextlib.ExitStack() as cleanup:
            for task in self._tasks:
                self._marker_entries += task.marker_entries(cleanup)
            sent = self._submit(entries + self._marker_entries)
            self._markers = cleanup.pop_all()
        sent.add_done_callback(self._on_done)
        return self._future

    def _on_done(self, sent: Any) -> None:
        error = None if sent.cancelled() else sent.exception()
        has_raised = error is not None and not isinstance(error, SkeinError)
        checked = sent
        if has_raised and self._marker_entries:
            # A directory that the node lacks may be the reason. After shutdown, that stays unknown.
            with contextlib.suppress(RuntimeError):
                checked = self._submit(self._marker_entries)
        checked.add_done_callback(functools.partial(self._finish, error))

    def _finish(self, error: BaseException | None, checked: Any) -> None:
        try:
            self._markers.close()
            outcomes = {key: (result, failed) for key, result, failed in checked.result()}
            for task in self._tasks:
                task.check_writes(outcomes, error)
            if error is not None:
                raise error
            for task in self._tasks:
                key = task.entry[0]
                result, failed = outcomes[key]
                self._results.append((key, result if failed else task.receive(result), failed))
            self._future.set_result(self._results)
        except BaseException as raised:
            if error is not None and raised is not error:
                raised.__cause__ = error
            self._future.set_exception(raised)


class _DaskTask:
    """An entry of a batch, which consists of the arguments of `dask.local.execute_task`."""

    def __init__(self, entry: Any) -> None:
        self.entry = entry
        key, content, self._dumps, self._loads = entry[:4]
        if not isinstance(content, tuple):
            # The scheduler "processes" has already pickled the task.
            is_relevant = any(word in content for word in (b"partd", *WRITER_WORDS))
            content = self._loads(content) if is_relevant else (None, {})
        self._task, self._inputs = content
        self._steps = list(dask_steps(self._task, self._inputs))
        self.writes = dask_writes(key, self._steps)
        store = getattr(sys.modules.get("partd.core"), "Interface", ())
        self._store_keys = [name for name, each in self._inputs.items() if isinstance(each, store)]
        creates = isinstance(key, tuple) and len(key) == 1 and _STORE_KEY.fullmatch(str(key[0]))
        self.uses_store = bool(creates or self._store_keys)
        function = self._steps[0].name if self._steps else ""
        is_fused = isinstance(self._task, tuple) and len(self._steps) > 1 and not creates
        self.is_local = self.uses_store and function in _STORE_FUNCTIONS and not is_fused
        #: For each store that it writes to, how many bytes of each group are sent along.
        self._sent_sizes: dict[Any, dict[Any, int]] = {}

    def marker_entries(self, cleanup: contextlib.ExitStack) -> list[Any]:
        """Places the markers of its writes, and returns tasks that look for them on the node."""
        entries = []
        for write in self.writes:
            write.place_marker(cleanup)
            if write.marker:
                task = dask_call(self._task, os.access, write.marker, os.F_OK)
                entries.append((write.marker, self._dumps((task, {})), *self.entry[2:]))
        return entries

    def check_writes(self, outcomes: dict[Any, Any], error: BaseException | None) -> None:
        for write in self.writes:
            if write.marker:
                result, _ = outcomes[write.marker]
                is_shared, _ = self._loads(result)
                if not is_shared:
                    write.check_unshared(error)

    def entry_for_node(self) -> Any:
        """Replaces each store with one in memory, which has only the rows that the task reads."""
        if not self.uses_store:
            return self.entry
        if not self._store_keys:
            raise ConfigurationError(_UNKNOWN_SHUFFLE)
        stores = {key: self._store_for_node(key) for key in self._store_keys}
        written = list(self._sent_sizes)
        task = with_dask_inputs(self._task, written) if written else self._task
        content = self._dumps((task, {**self._inputs, **stores}))
        return (self.entry[0], content, *self.entry[2:])

    def _store_for_node(self, key: Any) -> Any:
        store = self._inputs[key]
        steps = [step for step in self._steps if any(each is store for each in step.args)]
        groups = [step.args[1] for step in steps if step.name in _STORE_READERS]
        is_written = any(step.name in _STORE_WRITERS for step in steps)
        if not groups and not is_written:
            raise ConfigurationError(_UNKNOWN_SHUFFLE)
        rows = {group: store.partd.get(group) for group in groups}
        if is_written:
            self._sent_sizes[key] = {group: len(data) for group, data in rows.items()}
        in_memory = copy.copy(store)
        in_memory.partd = sys.modules["partd"].Dict()
        in_memory.partd.append(rows)
        return in_memory

    def receive(self, result: Any) -> Any:
        """Moves the rows that the task has written to the real stores. Returns the task's result."""
        if not self._sent_sizes:
            return result
        (value, *stores), worker = self._loads(result)
        for (key, sizes), in_memory in zip(self._sent_sizes.items(), stores):
            rows = in_memory.partd
            added = {group: rows.get(group)[sizes.get(group, 0) :] for group in rows.data}
            self._inputs[key].partd.append(added)
            if value is in_memory:
                # The task returns its store to a barrier, which ignores it.
                value = None
        return self._dumps((value, worker))
