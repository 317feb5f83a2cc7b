"""A `concurrent.futures.Executor` whose calls run on the cluster."""

from __future__ import annotations

import atexit
import collections
import concurrent.futures
import itertools
import numbers
import re
import threading
import time
import weakref
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from typing import Any, cast

from ._client import Client
from ._dask import is_dask_batch, submit_dask_batch
from ._errors import ConfigurationError
from ._executor_batch import (
    BATCH_TASKS_MAX,
    CallResult,
    Task,
    TaskFuture,
    check_count,
    run_template,
)
from ._executor_dispatcher import Dispatcher
from ._executor_groups import GroupPolicy, without_notice
from ._executor_nodes import ExecutorNodes
from ._executor_payloads import Reference
from ._executor_pickling import CallError, CallPickler
from ._executor_runs import BatchRuns
from ._executor_variables import Reducer
from ._notebook import ProgressView, WebLinks, display_progress, executor_view
from ._transport import Request, Response, api_path

#: By default, `map` makes this many chunks for each slot, so that no slot is idle for long.
_CHUNKS_PER_SLOT = 8

_dispatchers: weakref.WeakSet[Dispatcher] = weakref.WeakSet()
_interpreter_exits = threading.Event()


class SkeinFuture(TaskFuture[CallResult]):
    """The future of one call, which runs in one module of a run."""

    def __init__(self, client: Client, dispatcher: Dispatcher) -> None:
        super().__init__()
        self._client = client
        self._dispatcher = dispatcher

    def cancel(self) -> bool:
        """Cancels the call unless it has started. This may have to ask the cluster."""
        if self._dispatcher.cancel(self):
            super().cancel()
            self.set_running_or_notify_cancel()
        return self.cancelled()

    def done(self) -> bool:
        self._asked_at = time.monotonic()
        return super().done()

    def result(self, timeout: float | None = None) -> CallResult:
        self._note_wait(timeout)
        try:
            return super().result(timeout)
        finally:
            # The exception's traceback would otherwise form a cycle with this future.
            del self

    def exception(self, timeout: float | None = None) -> BaseException | None:
        self._note_wait(timeout)
        return super().exception(timeout)

    def _note_wait(self, timeout: float | None) -> None:
        self._asked_at = time.monotonic()
        self._is_awaited |= timeout is None

    def logs(self) -> str:
        """Returns what the call has printed so far."""
        if self.run_id is None or not self._owns_log:
            return ""
        path = api_path("runs", self.run_id, "modules", self.module, "log")
        request = Request("GET", path, headers={"Accept": "text/plain"})
        log = self._client.transport.exchange(request, Response.read)
        return without_notice(log.decode(errors="replace"))


class SkeinExecutor(concurrent.futures.Executor):
    """Runs calls on the nodes whose `python3` has the same minor version as this interpreter.

    A call runs again if its node is lost, so it should be safe to repeat.

    Args:
        client: A `Client`, or the URLs of one or more nodes. Default: `Client()`. An integer
            here means `max_workers`, as for the standard executors.
        mp_context: Ignored. Processes always start afresh, as with "spawn".
        initializer: Is called with `initargs` in each process before its first call.
        max_workers: The most calls that run at once. With 1, they run in order in one process.
        max_tasks_per_child: The number of calls, or chunks of `map`, after which a process ends.
        env: Environment variables that each process starts with.
        packages: The conda packages that the nodes install for the calls, such as ["numpy=2.1"].
            This interpreter's minor version of Python is added, so the nodes need only micromamba.
        name: The name of the runs in `skein runs list`.
        cpu: The slots that each call reserves.
        memory: The memory that each call reserves, in bytes or as a size such as "4GiB".
        gpu: The number of GPUs that each call gets.
        gpu_memory: The memory that each of those GPUs must have.
        labels: The labels that a node must have, such as ["rack=a"] or {"rack": "a"}.
        retries: How many times a call is repeated if it raises, crashes or times out.
        timeout: The seconds after which a call, or a chunk of a given `chunksize`, is stopped.
        group_calls: Lets up to 32 calls of `submit` share a module, which speeds up very short
            calls. They can start in any order, so they must not wait for each other.
    """

    def __init__(
        self,
        client: Client | str | Sequence[str] | int | None = None,
        mp_context: object = None,
        initializer: Callable[..., object] | None = None,
        initargs: Iterable[Any] = (),
        *,
        max_workers: int | None = None,
        max_tasks_per_child: int | None = None,
        env: Mapping[str, str] | None = None,
        packages: Sequence[str] = (),
        name: str = "python",
        cpu: float = 1,
        memory: int | str = 0,
        gpu: int = 0,
        gpu_memory: int | str = 0,
        labels: Sequence[str] | Mapping[str, str] = (),
        retries: int = 0,
        timeout: float | None = None,
        group_calls: bool = False,
    ) -> None:
        if isinstance(client, (int, numbers.Number)):
            if max_workers is not None:
                raise TypeError("max_workers was given both as the first argument and by name")
            client, max_workers = None, cast(int, client)
        check_count(max_workers, "max_workers")
        if mp_context is not None and not hasattr(mp_context, "get_start_method"):
            raise TypeError(f"mp_context must be a multiprocessing context, not {mp_context!r}")
        if initializer is not None and not callable(initializer):
            raise TypeError("initializer must be a callable")
        if group_calls and (max_workers is not None or max_tasks_per_child is not None):
            raise ConfigurationError(
                "group_calls cannot be combined with max_workers or max_tasks_per_child,"
                " which need a module for each call"
            )
        self._workers_max = None if max_workers is None else int(max_workers)
        self._reported_workers = self._workers_max
        self._limits_tasks = max_tasks_per_child is not None
        self.client = client if isinstance(client, Client) else Client(client)
        self._name = name
        self._owns_client = self.client is not client
        self._pickler = CallPickler(initializer=initializer, initargs=initargs)
        template = run_template(
            cpu=cpu,
            memory=memory,
            gpu=gpu,
            gpu_memory=gpu_memory,
            labels=labels,
            retries=retries,
            timeout=timeout,
            env=env or {},
            packages=packages,
            max_tasks_per_child=max_tasks_per_child,
            pickler=self._pickler.name,
        )
        self._nodes = ExecutorNodes(self.client.transport, template, self._workers_max)
        runs = BatchRuns(self.client.transport, name, template)
        policy = GroupPolicy(is_enabled=group_calls)
        self._dispatcher = Dispatcher(runs, self._nodes, policy, self._workers_max)
        self._numbers = itertools.count()
        self._shutdown_lock = threading.Lock()
        self._is_shut_down = False
        _dispatchers.add(self._dispatcher)

    @property
    def _max_workers(self) -> int:
        """How many calls can run at once. Dask and others read this from the standard executors."""
        return self._reported_workers or self._nodes.capacity()

    @_max_workers.setter
    def _max_workers(self, count: int) -> None:
        self._reported_workers = count

    def submit(
        self, fn: Callable[..., CallResult], /, *args: Any, **kwargs: Any
    ) -> SkeinFuture[CallResult]:
        """Schedules `fn(*args, **kwargs)`. The function and its arguments are pickled at once."""
        if is_dask_batch(fn):
            return cast(SkeinFuture[CallResult], submit_dask_batch(self._submit_call, fn, args[0]))
        return self._submit_call(fn, *args, **kwargs)

    def _submit_call(
        self, fn: Callable[..., CallResult], /, *args: Any, **kwargs: Any
    ) -> SkeinFuture[CallResult]:
        future: SkeinFuture[CallResult] = SkeinFuture(self.client, self._dispatcher)
        try:
            bundle, function, chunks, problem = self._pickler.dump_calls(fn, [(args, kwargs)], 1)
            if problem is not None:
                raise problem
        except Exception as error:
            self._add([])
            future.set_exception(error)
        else:
            title, arguments = f"call {next(self._numbers)}", chunks[0][0]
            self._add([Task(future, _function_name(fn), title, bundle, function, arguments, None)])
        return future

    def map(
        self,
        fn: Callable[..., CallResult],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int | None = None,
        buffersize: int | None = None,
    ) -> Iterator[CallResult]:
        """Like the built-in `map`, but all calls are scheduled at once.

        Args:
            timeout: The seconds from now after which the iterator raises `TimeoutError`.
            chunksize: The number of calls in one module. Default: 1 for up to 128 calls, and
                otherwise enough to make 128 chunks, or eight for each slot of the cluster.
            buffersize: The most chunks that are scheduled ahead of the iterator. The iterables are
                then read lazily, and `chunksize` defaults to 1.
        """
        if chunksize is not None and chunksize < 1:
            raise ValueError("chunksize must be at least 1")
        check_count(buffersize, "buffersize")
        deadline = None if timeout is None else time.monotonic() + timeout
        calls: Iterator[Any] = ((args, {}) for args in zip(*iterables))
        if buffersize is None:
            listed = list(calls)
            size = chunksize or self._default_chunksize(len(listed))
            chunks = self._submit_chunks(fn, listed, size, 0, object(), share=bool(chunksize))
            return self._results(collections.deque(chunks), iter(()), deadline)
        later = self._submit_lazily(fn, calls, chunksize or 1)
        return self._results(
            collections.deque(itertools.islice(later, buffersize)), later, deadline
        )

    def _submit_lazily(
        self, fn: Callable[..., Any], calls: Iterator[Any], size: int
    ) -> Iterator[TaskFuture[Any]]:
        start, group = 0, object()
        while chunk := list(itertools.islice(calls, size)):
            yield self._submit_chunks(fn, chunk, size, start, group)[0]
            start += size

    def _submit_chunks(
        self,
        fn: Callable[..., Any],
        calls: list[Any],
        size: int,
        start: int,
        group: object,
        *,
        share: bool = True,
        reduce: Reducer | None = None,
    ) -> list[TaskFuture[Any]]:
        """With `share`, the calls of a chunk are pickled together, as the standard executors do."""
        pickled = self._pickler.dump_calls(fn, calls, size, share=share, reduce=reduce)
        name, tasks = _function_name(fn), []
        for first, (arguments, count) in zip(itertools.count(start, size), pickled.chunks):
            title = f"items {first}-{first + count - 1}" if size > 1 else f"item {first}"
            future: SkeinFuture[Any] = SkeinFuture(self.client, self._dispatcher)
            future._calls = count
            task = Task(future, name, title, pickled.bundle, pickled.function, arguments, group)
            task.chunk = None if share or count == 1 else arguments
            tasks.append(task)
        self._add(tasks)
        futures = [task.future for task in tasks]
        if pickled.error is not None:
            futures.append(TaskFuture())
            futures[-1].set_result(([], pickled.error))
        return futures

    def put(self, value: object) -> Reference:
        """Pickles a value once, and returns a reference that calls receive as that value.

        Each process loads the value once and gives all its calls the same object, so they should
        not change it. The value is released when the last reference to it is dropped.
        """
        return self._pickler.put(value)

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Accepts no more calls. Ctrl-C while it waits cancels those that are unfinished."""
        with self._shutdown_lock:
            self._is_shut_down = True
        if cancel_futures:
            for future in self._dispatcher.unfinished():
                future.cancel()
        if wait:
            _wait_for_calls(self._dispatcher)
            if self._owns_client:
                self.client.close()

    def __enter__(self) -> SkeinExecutor:
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        if isinstance(error, KeyboardInterrupt):
            _interrupt_calls(self._dispatcher)
        self.shutdown()

    def _repr_html_(self) -> str:
        return self._view_reader()().as_html()

    def _ipython_display_(self) -> None:
        display_progress(self._view_reader())

    def _view_reader(self) -> Callable[[], ProgressView]:
        # A display must not keep the executor alive.
        executor, dispatcher = weakref.ref(self), self._dispatcher
        name, links = self._name, WebLinks(self.client.transport)

        def read() -> ProgressView:
            is_shut_down = getattr(executor(), "_is_shut_down", True)
            return executor_view(name, links, dispatcher.progress(), is_shut_down)

        return read

    def _add(self, tasks: list[Task]) -> None:
        with self._shutdown_lock:
            if self._is_shut_down:
                raise RuntimeError("cannot schedule new futures after shutdown")
            if _interpreter_exits.is_set():
                raise RuntimeError("cannot schedule new futures after interpreter shutdown")
            self._dispatcher.add(tasks)

    def _default_chunksize(self, count: int) -> int:
        if count <= BATCH_TASKS_MAX or self._limits_tasks:
            return 1
        slots = int(self.client.request("GET", api_path("status"))["slots"]["total"])
        return -(-count // max(BATCH_TASKS_MAX, _CHUNKS_PER_SLOT * slots))

    def _results(
        self,
        chunks: collections.deque[TaskFuture[Any]],
        later: Iterator[TaskFuture[Any]],
        deadline: float | None,
    ) -> Generator[Any, None, None]:
        try:
            while chunks:
                left = None if deadline is None else deadline - time.monotonic()
                results, error = chunks[0].result(left)
                chunks.popleft()
                if error is None:
                    chunks.extend(itertools.islice(later, 1))
                # No reference to a result may remain once it has been yielded.
                results.reverse()
                while results:
                    yield results.pop()
                if error is not None:
                    raise error
        finally:
            if self._workers_max is None:
                self._dispatcher.abandon(chunks, CallError("The iterator of `map` was closed"))
            else:
                # Stopping a call would end its process, and the next call could overlap with it.
                self._dispatcher.drop(chunks)


def _function_name(fn: object) -> str:
    return re.sub(r"\W", "", str(getattr(fn, "__name__", "")), flags=re.ASCII)[:80] or "call"


def _interrupt_calls(dispatcher: Dispatcher) -> None:
    dispatcher.abandon(dispatcher.unfinished(), CallError("The call was cancelled with Ctrl-C"))


def _wait_for_calls(dispatcher: Dispatcher) -> None:
    try:
        dispatcher.join()
    except KeyboardInterrupt:
        _interrupt_calls(dispatcher)
        raise


@atexit.register
def _wait_for_all_calls() -> None:
    """The interpreter waits for pending calls, as it does with the standard executors."""
    for dispatcher in list(_dispatchers):
        _wait_for_calls(dispatcher)
    _interpreter_exits.set()
