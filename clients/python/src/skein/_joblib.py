"""The joblib backend "skein".

A `Parallel` call borrows an executor for itself, so it can abort without disturbing other calls.
It then returns the executor, whose warm processes serve the next call with the same options.
"""

from __future__ import annotations

import atexit
import concurrent.futures
import copy
import functools
import importlib
import inspect
import os
import threading
import uuid
from collections.abc import Callable, Mapping
from typing import Any

from ._errors import ConfigurationError
from ._executor import SkeinExecutor
from ._executor_pickling import CallError
from ._joblib_arrays import SharedArrays, explain_read_only

_IDLE_EXECUTORS_MAX = 8
#: joblib passes these to every backend, and the last is an option of loky. None applies here.
_UNUSED_SETTINGS = ("temp_folder", "prefer", "require", "verbose", "context", "idle_worker_timeout")

#: The executors that no call uses, with the keys of their options, oldest first.
_idle_executors: list[tuple[object, SkeinExecutor]] = []
_idle_executors_lock = threading.RLock()
#: Exiting waits for unfinished calls, so an unread generator must not keep adding more.
_joblib_exits = threading.Event()
atexit.register(_joblib_exits.set)


def register_joblib(**options: Any) -> None:
    """Registers the backend for `joblib.parallel_config(backend="skein")`.

    Args:
        options: The options of `SkeinExecutor`. Those given to `parallel_config` override them.
    """
    joblib = importlib.import_module("joblib")
    if not hasattr(joblib, "parallel_config"):
        raise ConfigurationError(f"Skein needs joblib 1.3 or later, but found {joblib.__version__}")
    bases = (_JoblibBackend, joblib.parallel.AutoBatchingMixin, joblib.parallel.ParallelBackendBase)
    factory = functools.partial(type("SkeinBackend", bases, {}), **_executor_options(options))
    joblib.register_parallel_backend("skein", factory)


def _executor_options(given: Mapping[str, Any]) -> dict[str, Any]:
    known = inspect.signature(SkeinExecutor).parameters
    for name in given:
        if name not in known and name not in _UNUSED_SETTINGS:
            raise TypeError(f"The backend skein has no option {name!r}; it has {', '.join(known)}")
    return {name: value for name, value in given.items() if name in known}


def _borrow_executor(key: object, options: Mapping[str, Any]) -> SkeinExecutor:
    with _idle_executors_lock:
        for entry in reversed(_idle_executors):
            if entry[0] == key:
                _idle_executors.remove(entry)
                return entry[1]
    return SkeinExecutor(**options)


def _return_executor(key: object, executor: SkeinExecutor) -> None:
    if executor._owns_client:
        executor.client.close()
    with _idle_executors_lock:
        _idle_executors.append((key, executor))
        if len(_idle_executors) > _IDLE_EXECUTORS_MAX:
            _discard_executor(_idle_executors.pop(0)[1])


def _discard_executor(executor: SkeinExecutor) -> None:
    """Stops its calls and closes its connections, without waiting for the cluster."""
    executor.shutdown(wait=False)
    dispatcher = executor._dispatcher
    dispatcher.abandon(dispatcher.unfinished(), CallError("joblib aborted the call"))
    # A generator may be closed while the interpreter exits, when no thread can start.
    if threading.main_thread().is_alive():
        threading.Thread(target=executor.shutdown, name="skein-shutdown", daemon=True).start()


class _JoblibBackend:
    """Implements joblib's `ParallelBackendBase`, which `register_joblib` adds as a base class."""

    supports_retrieve_callback = True
    supports_inner_max_num_threads = True
    # joblib sizes its batches to take this many seconds. A round trip is slower than with loky.
    MIN_IDEAL_BATCH_DURATION = 1.0
    MAX_IDEAL_BATCH_DURATION = 5.0

    MAX_NUM_THREADS_VARS: list[str]
    reset_batch_stats: Callable[[], None]

    def __init__(
        self,
        nesting_level: int | None = None,
        inner_max_num_threads: int | None = None,
        **options: Any,
    ) -> None:
        super().__init__()
        self.nesting_level = nesting_level
        self.inner_max_num_threads = inner_max_num_threads
        self.parallel: Any = None
        self._options = {"name": "joblib", **_executor_options(options)}
        self._id = uuid.uuid4()
        #: The executor of the call in progress, with its key and its arrays.
        self._call: tuple[object, SkeinExecutor, SharedArrays] | None = None

    def configure(self, n_jobs: int = 1, parallel: Any = None, **settings: Any) -> int:
        if self.parallel is not parallel:
            # All `Parallel` objects in a `parallel_config` share its backend, and the other
            # methods are not told which one calls them. Each therefore switches to its own copy.
            own = copy.copy(self)
            own.parallel, own._id = parallel, uuid.uuid4()
            raise importlib.import_module("joblib.parallel").FallbackToBackend(own)
        self._array_settings = settings.pop("max_nbytes"), settings.pop("mmap_mode")
        self._options = {**self._options, **_executor_options(settings)}
        return self.effective_n_jobs(n_jobs)

    def effective_n_jobs(self, n_jobs: int | None) -> int:
        if n_jobs == 0:
            raise ValueError("n_jobs == 0 in Parallel has no meaning")
        if n_jobs is None or n_jobs > 0:
            return n_jobs or 1
        # With 1, joblib would run the tasks in this process.
        return max(2, self._capacity() + 1 + n_jobs)

    def _capacity(self) -> int:
        key, executor = self._borrow(None)
        try:
            return executor._max_workers
        finally:
            _return_executor(key, executor)

    def _borrow(self, max_workers: int | None) -> tuple[object, SkeinExecutor]:
        options = dict(self._options)
        if max_workers is not None:
            options["max_workers"] = min(max_workers, options.get("max_workers") or max_workers)
        if self.inner_max_num_threads is not None:
            threads = dict.fromkeys(self.MAX_NUM_THREADS_VARS, str(self.inner_max_num_threads))
            options["env"] = {**(options.get("env") or {}), **threads}
        # There is no telling whether an initializer would do the same as an earlier one.
        owner = self._id if options.get("initializer") else None
        # The default client depends on these variables, and a child process has no threads.
        variables = {name: text for name, text in os.environ.items() if name.startswith("SKEIN_")}
        plain = {name: repr(value) for name, value in options.items() if name != "initargs"}
        key = (plain, owner, variables, os.getpid())
        return key, _borrow_executor(key, options)

    def start_call(self) -> None:
        n_jobs = self.parallel.n_jobs
        # joblib dispatches more tasks than `n_jobs`, and leaves the limit to its backend.
        if n_jobs < -1:
            n_jobs = max(1, self._capacity() + 1 + n_jobs)
        key, executor = self._borrow(None if n_jobs == -1 else n_jobs)
        self._call = key, executor, SharedArrays(executor.put, *self._array_settings)

    def stop_call(self) -> None:
        call, self._call = self._call, None
        if call is not None:
            _return_executor(call[0], call[1])

    def terminate(self) -> None:
        self.reset_batch_stats()

    def abort_everything(self, ensure_ready: bool = True) -> None:
        call, self._call = self._call, None
        if call is not None:
            _discard_executor(call[1])

    def submit(self, batch: Any, callback: Callable[[Any], object]) -> object:
        try:
            future = self._submit_batch(batch)
        except Exception as error:
            # joblib also submits from callbacks, where an exception would leave it waiting forever.
            future = concurrent.futures.Future()
            future.set_exception(error)
        future.add_done_callback(callback)
        return future

    #: This is the name of `submit` before joblib 1.5.
    apply_async = submit

    def _submit_batch(self, batch: Any) -> concurrent.futures.Future[Any]:
        call = self._call
        if call is None or _joblib_exits.is_set():
            raise CallError("joblib aborted the call")
        _, executor, arrays = call
        # Each task is a call of its own, so that it shares no argument with the rest of its batch.
        nested = batch._backend, batch._n_jobs
        calls: list[Any] = [((type(batch)([item], nested),), {}) for item in batch.items]
        # The module is named after the user's function.
        run: Any = functools.partial(type(batch).__call__)
        run.__name__ = str(getattr(batch.items[0][0], "__name__", ""))
        start = self.parallel.n_dispatched_tasks - len(calls)
        try:
            futures = executor._submit_chunks(
                run, calls, len(calls), start, self._id, share=False, reduce=arrays.reduce
            )
        finally:
            self._allow_for_hashing(arrays.rehash_seconds)
            arrays.end_batch()
        # There is a second future only if a task cannot be pickled, and it has that error.
        return futures[-1]

    def _allow_for_hashing(self, seconds: float) -> None:
        """Lets batches grow when hashing large arrays, and not the tasks, makes them slow."""
        # A batch's duration includes submitting the others in flight, of which each job has two.
        overhead = 2 * self.parallel._cached_effective_n_jobs * seconds
        self.MIN_IDEAL_BATCH_DURATION = _JoblibBackend.MIN_IDEAL_BATCH_DURATION + 2 * overhead
        self.MAX_IDEAL_BATCH_DURATION = _JoblibBackend.MAX_IDEAL_BATCH_DURATION + 8 * overhead

    def retrieve_result_callback(self, future: concurrent.futures.Future[Any]) -> list[Any]:
        results, error = future.result()
        if error is not None:
            explain_read_only(error)
            raise error
        return [result for (result,) in results]
