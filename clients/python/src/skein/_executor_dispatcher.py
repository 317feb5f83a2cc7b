"""Sends the tasks of a SkeinExecutor to the cluster, and completes their futures.

Three threads run while there is work. The sender submits whatever has been queued since its last
submission as one run. The watcher reads the cluster's events, which carry the small outcomes. The
collector requests the other outcomes, and also polls, so a missed event only delays a result.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import itertools
import logging
import math
import threading
import time
from collections.abc import Callable, Iterable
from typing import Any

from ._errors import ApiError, NotFoundError, SkeinError, UnreachableError
from ._executor_batch import (
    BATCH_FILES_MAX,
    BATCH_TASKS_MAX,
    Batch,
    CallGroup,
    Task,
    TaskFuture,
    name_groups,
    name_modules,
)
from ._executor_groups import GroupPolicy, earlier_outcomes
from ._executor_nested import NestedCalls
from ._executor_nodes import ExecutorNodes
from ._executor_observer import Observations, ShownWarning
from ._executor_outcomes import CRASH_CODES, CallCounts, error_of_module
from ._executor_pickling import CallError, CrashError, InitializerError, load_outcome
from ._executor_runs import BatchRuns, inline_outcome
from ._executor_warnings import CallWarnings

#: Further tasks wait in the client, so that one executor cannot exhaust the cluster's limits.
_OPEN_RUNS_MAX = 1000
_SENT_TASKS_MAX = 10_000
_POLL_SECONDS = 2.0
#: The most runs that are polled in each period of `_POLL_SECONDS`.
_POLLED_RUNS_MAX = 8
#: Without work, the threads end after this long, or after this many events of other runs.
_IDLE_SECONDS = 30.0
_IDLE_EVENTS_MAX = 20
#: Sending pauses for this long after a cancel, because cancels come in bursts.
_CANCEL_PAUSE_SECONDS = 0.05
#: A group that is still running after this long may have a slow call.
_GROUP_CHECK_SECONDS = 0.25
_TASK_LOSSES_MAX = 3
_UNSTARTED_PHASES = ("waiting", "ready")
_STARTED_PHASES = ("claimed", "running")
_ENDED_PHASES = ("succeeded", "cached", "failed", "skipped", "cancelled")
#: The worker repeats a call that raises, but it cannot repeat one that ends like this.
_RETRIED_CODES = (*CRASH_CODES, "MODULE_TIMEOUT")

_executor_log = logging.getLogger("skein")


class Dispatcher:
    def __init__(
        self, runs: BatchRuns, nodes: ExecutorNodes, policy: GroupPolicy, max_workers: int | None
    ) -> None:
        self._runs = runs
        self._nodes = nodes
        self._policy = policy
        self._nested = NestedCalls(runs.transport)
        #: Unlike a `limit` in the cluster, this bound keeps the order and never waits for a lost node.
        self._max_workers = max_workers or math.inf
        self._sent_max = min(self._max_workers, _SENT_TASKS_MAX)
        self._ended = CallCounts()
        self._broken: InitializerError | None = None
        self._lock = threading.RLock()
        self._may_send = threading.Condition(self._lock)
        self._may_collect = threading.Condition(self._lock)
        self._progress = threading.Condition(self._lock)
        #: A task is completed by the thread that removes it from here.
        self._unfinished: dict[TaskFuture[Any], Task] = {}
        self._completing = 0
        self._queue: collections.deque[Task] = collections.deque()
        self._batches: dict[str, Batch] = {}
        self._sent_count = 0
        #: The outcomes that have arrived in events, with those events.
        self._arrived: list[tuple[Batch, Any, bytes]] = []
        #: The batches with ended tasks, and those whose events may have been missed.
        self._due: dict[Batch, None] = {}
        self._unsure: dict[Batch, None] = {}
        #: The groups that have started, while one of their calls could hold up another.
        self._watched: dict[CallGroup, Batch] = {}
        #: The batch that is being submitted, and the events that may turn out to be about it.
        self._sending: Batch | None = None
        self._early: list[Any] = []
        #: The IDs of the runs that the collector is to cancel.
        self._abandoned: set[str] = set()
        self._cancels = 0
        self._paused_until = 0.0
        self._warned = ""
        self._call_warnings = CallWarnings()
        #: Ends the current threads. It is set while there are none.
        self._stop = threading.Event()
        self._stop.set()

    def add(self, tasks: Iterable[Task]) -> None:
        with self._lock:
            if self._broken is not None:
                raise InitializerError(*self._broken.args) from self._broken.__cause__
            if not self._unfinished:
                # An executor in a warm process can outlive the module that created it.
                self._nested = NestedCalls(self._runs.transport)
            if not self._queue:
                # With queued tasks, the sender is busy or waits for something else.
                self._may_send.notify()
            for task in tasks:
                self._unfinished[task.future] = task
                self._queue.append(task)
            if self._queue and self._stop.is_set():
                self._stop = threading.Event()
                for loop in (self._watch, self._send, self._collect):
                    name = f"skein-{loop.__name__.strip('_')}"
                    threading.Thread(
                        None, self._guard, name, (loop, self._stop), daemon=True
                    ).start()

    def unfinished(self) -> list[TaskFuture[Any]]:
        with self._lock:
            return list(self._unfinished)

    def progress(self) -> CallCounts:
        with self._lock:
            tasks = self._unfinished.values()
            waiting = sum(task.future._calls for task in tasks if not task.has_started)
            running = sum(task.future._calls for task in tasks if task.has_started)
            return dataclasses.replace(self._ended, waiting=waiting, running=running)

    def join(self) -> None:
        """Waits for all tasks and their callbacks, and ends the threads."""
        with self._lock:
            while self._is_busy():
                self._nested.is_joined = True
                self._progress.wait(1)
            self._end_threads()

    def cancel(self, future: TaskFuture[Any]) -> bool:
        """Removes a task that has not started. Returns whether it did.

        The cluster cannot cancel a single module. The task's run is therefore paused, and its
        other tasks that have not started move to a new run.
        """
        with self._lock:
            task = self._unfinished.get(future)
            if task is None or task.has_started:
                return False
            self._cancels += 1
        try:
            with self._lock:
                while task.batch is not None and not task.batch.run_id:
                    self._progress.wait()
                batch = None if task.has_started else task.batch
            if batch is not None:
                batch.is_recalled = True
                with contextlib.suppress(SkeinError):
                    self._read(batch, None)
            with self._lock:
                if task.batch is not None or task.has_started or not self._remove(task):
                    return False
                self._ended.cancelled += future._calls
                return True
        finally:
            with self._lock:
                self._cancels -= 1
                self._paused_until = time.monotonic() + _CANCEL_PAUSE_SECONDS
                self._may_send.notify()

    def drop(self, futures: Iterable[TaskFuture[Any]]) -> None:
        """Forgets tasks unless they have started. Nobody may wait for their futures."""
        with self._lock:
            for task in filter(None, map(self._unfinished.get, futures)):
                task.is_unwanted = True
                if task.batch is None:
                    self._requeue(task)
                else:
                    task.batch.is_recalled = True

    def abandon(
        self, futures: Iterable[TaskFuture[Any]], error: BaseException, *, is_failure: bool = False
    ) -> None:
        """Fails tasks, and cancels their runs. The runs must have no other tasks."""
        with self._lock:
            taken = [self._unfinished[future] for future in futures if future in self._unfinished]
            for task in taken:
                if task.batch is not None and task.batch.run_id:
                    self._abandoned.add(task.batch.run_id)
                self._remove(task)
                if is_failure:
                    self._ended.failed += task.future._calls
                else:
                    self._ended.cancelled += task.future._calls
            self._may_collect.notify()
            self._completing += 1
        self._set_outcomes(taken, [], error)

    def _fail_all(self, error: BaseException) -> None:
        self.abandon(self.unfinished(), error, is_failure=True)

    def _guard(self, loop: Callable[[threading.Event], None], stop: threading.Event) -> None:
        """Runs a thread. If it fails, so do the futures, which would otherwise wait forever."""
        try:
            loop(stop)
        except BaseException as error:
            with self._lock:
                futures = [] if stop.is_set() else self.unfinished()
                if not stop.is_set():
                    self._end_threads()
                    self._queue.clear()
            self.abandon(futures, error, is_failure=True)
            self._cancel_abandoned()

    def _cancel_abandoned(self) -> None:
        with self._lock:
            run_ids = set(self._abandoned)
        if not run_ids:
            return
        with contextlib.suppress(SkeinError):
            for run_id in run_ids:
                self._runs.control(run_id, "cancel", "its results are no longer needed")
        with self._lock:
            self._abandoned -= run_ids
            self._progress.notify_all()

    def _is_busy(self) -> bool:
        return bool(self._unfinished or self._completing or self._abandoned or self._sending)

    def _end_threads(self) -> None:
        self._stop.set()
        self._may_send.notify_all()
        self._may_collect.notify_all()

    # The sender

    def _send(self, stop: threading.Event) -> None:
        while batch := self._next_batch(stop):
            self._submit(batch)
            # An idle sender must not keep the payloads alive.
            del batch

    def _next_batch(self, stop: threading.Event) -> Batch | None:
        with self._lock:
            while not stop.is_set():
                pause = self._paused_until - time.monotonic()
                has_room = len(self._batches) < _OPEN_RUNS_MAX and self._sent_count < self._sent_max
                if pause > 0 or self._cancels or not has_room or not self._queue:
                    self._may_send.wait(pause if pause > 0 else None)
                    continue
                pause = self._policy.seconds_to_wait(self._queue[0], self._sent_count)
                if pause > 0:
                    self._may_send.wait(pause)
                elif batch := self._take_groups() or self._take_tasks():
                    self._sent_count += len(batch.tasks)
                    self._sending = batch
                    return batch
            return None

    def _take_groups(self) -> Batch | None:
        wanted = itertools.takewhile(lambda task: task.future in self._unfinished, self._queue)
        groups = self._policy.leading_groups(self._queue[0], wanted)
        for _ in range(sum(map(len, groups))):
            self._queue.popleft()
        return name_groups(groups) if groups else None

    def _take_tasks(self) -> Batch | None:
        tasks: list[Task] = []
        files: set[bytes] = set()
        group = self._queue[0].group
        while self._queue and self._queue[0].group is group and len(files) < BATCH_FILES_MAX:
            task = self._queue.popleft()
            if task.future in self._unfinished:
                tasks.append(task)
                files.update(each.digest for each in task.files().values())
            if len(tasks) in (BATCH_TASKS_MAX, self._max_workers - self._sent_count):
                break
        return name_modules(tasks) if tasks else None

    def _submit(self, batch: Batch) -> None:
        with self._lock:
            tasks = list(batch.tasks.values())
        try:
            if not tasks:
                return
            run_id = self._runs.submit(batch)
            with self._lock:
                self._ended.run_id = run_id
                batch.run_id, batch.read_at = run_id, time.monotonic()
                for task in batch.tasks.values():
                    task.future.run_id = run_id
                if batch.tasks:
                    self._batches[run_id] = batch
                else:
                    self._abandoned.add(run_id)
                for event in list(self._early):
                    self._note(event)
                if self._unsure or self._abandoned:
                    self._may_collect.notify()
        except SkeinError as error:
            for task in tasks:
                self._complete(task, batch, [], error)
        finally:
            with self._lock:
                self._early, self._sending = [], None
                self._progress.notify_all()

    # The watcher

    def _watch(self, stop: threading.Event) -> None:
        idle_events = 0
        for event in self._runs.module_events(stop):
            with self._lock:
                if event is None:
                    self._unsure.update(dict.fromkeys(self._batches.values()))
                    if self._sending is not None:
                        self._unsure[self._sending] = None
                    self._may_collect.notify()
                    continue
                idle_events = 0 if self._is_busy() else idle_events + 1
                if idle_events > _IDLE_EVENTS_MAX and not stop.is_set():
                    self._end_threads()
                self._note(event)

    def _note(self, event: Any) -> None:
        batch = self._batches.get(event["runId"])
        if batch is None:
            if self._sending is not None and event["runName"] == self._runs.name:
                self._early.append(event)
        elif not batch.tasks_of(event["module"]):
            pass
        elif event["phase"] not in _ENDED_PHASES:
            self._note_phase(batch, event["module"], event["phase"])
        elif outcome := inline_outcome(event):
            self._arrived.append((batch, event, outcome))
            self._may_collect.notify()
        else:
            batch.ended.add(event["module"])
            self._due[batch] = None
            self._may_collect.notify()

    def _note_phase(self, batch: Batch, module: str, phase: str, was_lost: bool = False) -> None:
        """Marks the tasks that a module may have started."""
        tasks, group = batch.tasks_of(module), batch.groups.get(module)
        is_running = phase in _STARTED_PHASES
        if is_running or was_lost:
            for task in tasks:
                self._mark_started(task)
        if is_running and group is not None and group not in self._watched and len(tasks) > 1:
            group.check_at = time.monotonic() + _GROUP_CHECK_SECONDS
            self._watched[group] = batch
            self._may_collect.notify()

    # The collector

    def _collect(self, stop: threading.Event) -> None:
        busy_at = polled_at = time.monotonic()
        while not stop.is_set():
            with self._lock:
                has_work = self._arrived or self._due or self._abandoned
                if not (has_work or any(each.run_id for each in self._unsure)):
                    self._may_collect.wait(_GROUP_CHECK_SECONDS if self._watched else _POLL_SECONDS)
                if self._is_busy():
                    busy_at = time.monotonic()
                elif time.monotonic() - busy_at > _IDLE_SECONDS and not stop.is_set():
                    self._end_threads()
            self._take_arrived()
            self._cancel_abandoned()
            self._read_unsure()
            self._read_due()
            self._check_groups()
            if time.monotonic() - polled_at >= _POLL_SECONDS:
                self._poll()
                self._end_deadlock()
                polled_at = time.monotonic()

    def _take_arrived(self) -> None:
        with self._lock:
            arrived, self._arrived = self._arrived, []
        for batch, event, outcome in arrived:
            module = {**event, "name": event["module"]}
            if task := self._last_task(batch, module):
                self._load(task, batch, module, outcome)
            self._cancel_if_emptied(batch)

    def _read_unsure(self) -> None:
        with self._lock:
            unsure = [batch for batch in self._unsure if batch.run_id and batch.tasks]
            self._unsure = {each: None for each in self._unsure if each.tasks and not each.run_id}
        for batch in unsure:
            self._runs.restore_files(batch)
            self._read(batch, None)

    def _read_due(self) -> None:
        with self._lock:
            due, self._due = self._due, {}
        for batch in due:
            with self._lock:
                names = [name for name in batch.ended if batch.tasks_of(name)]
                batch.ended.clear()
            with contextlib.suppress(NotFoundError):
                self._read(batch, names)
            # The node that answered may be behind the one that sent the events.
            if any(map(batch.tasks_of, names)):
                self._read(batch, None)

    def _poll(self) -> None:
        with self._lock:
            batches = sorted(self._batches.values(), key=lambda batch: batch.read_at)
            is_stalled = not any(task.has_started for task in self._unfinished.values())
        before = time.monotonic() - _POLL_SECONDS
        quiet = [batch for batch in batches[:_POLLED_RUNS_MAX] if batch.read_at < before]
        for batch in quiet:
            self._read(batch, None)
        if quiet and (is_stalled or self._nodes.pinned):
            with contextlib.suppress(SkeinError):
                reason = self._runs.unplaceable(quiet[0].run_id)
                if reason and self._nodes.pinned:
                    text = "Node %s is unavailable, so the calls continue in a new process"
                    _executor_log.warning(text, self._nodes.pinned)
                    self._nodes.unpin()
                    quiet[0].is_recalled = True
                    self._read(quiet[0], None)
                elif reason and reason != self._warned:
                    self._warned = reason
                    _executor_log.warning("The calls of run %s wait: %s", quiet[0].run_id, reason)

    def _end_deadlock(self) -> None:
        with self._lock:
            nested = self._nested
            run_id = nested.awaited_run(self._unfinished.values())
        if run_id and (error := nested.wait.check(run_id)):
            self._fail_all(error)

    def _read(self, batch: Batch, names: list[str] | None) -> None:
        """Completes the tasks that have ended. Without `names`, it asks the leader about all."""
        if batch.is_recalled and not batch.is_paused:
            self._runs.control(batch.run_id, "pause", _recall_reason(batch))
            batch.is_paused = True
        # Only the leader's answer to a request made after the pause proves that nothing can start.
        may_move = batch.is_paused and names is None
        try:
            modules = self._runs.modules(batch.run_id, names)
        except NotFoundError:
            if names is not None:
                raise
            for task in list(batch.tasks.values()):
                self._repeat(task, batch, f"the cluster no longer has run {batch.run_id}")
            return
        if names is None:
            batch.read_at = time.monotonic()
        with self._lock:
            found = [module for module in modules if batch.tasks_of(module["name"])]
            for module in reversed(found):
                name, phase = module["name"], module["phase"]
                self._note_phase(batch, name, phase, was_lost=module["earlierExecutions"] > 0)
                if may_move and phase in _UNSTARTED_PHASES:
                    for task in reversed(batch.tasks_of(name)):
                        self._requeue(task)
        for module in found:
            if module["phase"] in ("cancelled", "skipped"):
                for task in batch.tasks_of(module["name"]):
                    self._receive(task, batch, module)
            elif module["phase"] in _ENDED_PHASES:
                if last := self._last_task(batch, module):
                    self._receive(last, batch, module)
            elif may_move and (outcomes := self._released_outcomes(batch, module)) is not None:
                self._split_group(batch, module, outcomes)
        if found:
            self._cancel_if_emptied(batch)

    def _cancel_if_emptied(self, batch: Batch) -> None:
        if batch.is_paused and not batch.tasks:
            self._runs.control(batch.run_id, "cancel", f"{_recall_reason(batch)}; the others moved")

    def _receive(self, task: Task, batch: Batch, module: Any) -> None:
        where = f"module {module['name']} of run {batch.run_id}"
        code = module["error"] and module["error"]["code"]
        try:
            outcome = self._runs.outcome(module)
        except NotFoundError:
            return self._repeat(task, batch, f"no node has the result of {where}")
        except UnreachableError:
            # A proxy's failure is an ApiError too, but says nothing about the task.
            raise
        except ApiError as refusal:
            return self._complete(task, batch, [], refusal)
        if outcome is not None:
            self._load(task, batch, module, outcome)
        elif code in ("MODULE_INPUT", "OUTPUT_LOST") or module["phase"] == "succeeded":
            self._repeat(task, batch, f"the arguments or the result of {where} were lost")
        elif module["phase"] == "failed" and task.chunk is not None and not task.runs_singly:
            task.runs_singly = True
            self._complete(task, batch, [], None)
        elif batch.groups and self._runs.has_retries and code in _RETRIED_CODES:
            self._retry(task, batch)
        else:
            self._complete(task, batch, [], error_of_module(module, where))

    def _load(self, task: Task, batch: Batch, module: Any, outcome: bytes) -> None:
        def report(seen: Observations, saved: dict[str, Any]) -> None:
            for fields in seen.shown:
                self._call_warnings.forward(ShownWarning(*fields))
            task.directory.check_searches(seen.patterns)
            task.directory.receive(saved)

        where = f"module {module['name']} of run {batch.run_id}"
        try:
            results, raised = load_outcome(outcome, f"{where}, on {module['node']}", report)
        except (Exception, SystemExit) as reason:
            results, raised = [], CrashError(f"The result of {where} cannot be unpickled")
            raised.__cause__ = reason
        if isinstance(raised, InitializerError):
            self._broken = raised
            return self._fail_all(raised)
        self._nodes.pin(batch.run_id, module["name"])
        self._complete(task, batch, results, raised)

    # Groups

    def _check_groups(self) -> None:
        """Frees the neighbours of slow calls."""
        now = time.monotonic()
        with self._lock:
            watched = list(self._watched.items())
        for group, batch in watched:
            if len(batch.tasks_of(group.module)) <= 1:
                with self._lock:
                    self._watched.pop(group, None)
            elif group.check_at <= now:
                # A group that lost its node would start over, so its run must be paused first.
                if batch.is_recalled or self._has_slow_call(batch, group):
                    batch.is_recalled = True
                    self._read(batch, None)
                group.check_at = time.monotonic() + _GROUP_CHECK_SECONDS

    def _has_slow_call(self, batch: Batch, group: CallGroup) -> bool:
        try:
            [module] = self._runs.modules(batch.run_id, [group.module])
        except NotFoundError:
            return False
        return self._released_outcomes(batch, module) is not None

    def _released_outcomes(self, batch: Batch, module: Any) -> list[bytes] | None:
        if module["phase"] != "running" or len(batch.tasks_of(module["name"])) <= 1:
            return None
        return self._runs.released_outcomes(batch.run_id, module)

    def _last_task(self, batch: Batch, module: Any) -> Task | None:
        """Returns the task whose outcome is that of an ended module, and settles the others."""
        name, started = module["name"], module["values"].get("started")
        if name not in batch.groups:
            return batch.tasks.get(name)
        if started:
            return self._split_group(batch, module, earlier_outcomes(module["values"]))
        if started == 0:
            # The node cannot run groups.
            self._policy.is_enabled = False
            self._requeue_unstarted(batch, batch.groups[name].keys, was_in_vain=True)
        for task in reversed(batch.tasks_of(name)):
            self._repeat(task, batch, f"module {name} of run {batch.run_id} left no results")
        return None

    def _split_group(self, batch: Batch, module: Any, outcomes: list[bytes]) -> Task | None:
        """Completes the tasks with `outcomes`, returns the next one, and requeues the rest."""
        keys = batch.groups[module["name"]].keys
        last_key, *unstarted = keys[len(outcomes) :]
        with self._lock:
            self._requeue_unstarted(batch, unstarted, was_in_vain=not outcomes)
            if last := batch.tasks.get(last_key):
                last.future._owns_log = True
                self._mark_started(last)
        for key, outcome in zip(keys, outcomes):
            if task := batch.tasks.get(key):
                self._load(task, batch, module, outcome)
        return last

    def _requeue_unstarted(self, batch: Batch, keys: list[str], *, was_in_vain: bool) -> None:
        """The tasks may join another group, unless this one has run at most one call."""
        with self._lock:
            for task in filter(None, map(batch.tasks.get, reversed(keys))):
                task.runs_singly = was_in_vain
                # An earlier execution of the group, on a node that was lost, may have run it.
                self._mark_started(task)
                self._requeue(task)

    # Transitions of a task

    def _mark_started(self, task: Task) -> None:
        with self._lock:
            if not task.has_started:
                task.has_started = True
                task.future.set_running_or_notify_cancel()

    def _repeat(self, task: Task, batch: Batch, reason: str) -> None:
        with self._lock:
            if task.batch is batch and task.losses < _TASK_LOSSES_MAX:
                task.losses += 1
                self._mark_started(task)
                return self._requeue(task)
        text = f"Gave up after {_TASK_LOSSES_MAX + 1} submissions: {reason}"
        self._complete(task, batch, [], CallError(text))

    def _retry(self, task: Task, batch: Batch) -> None:
        with self._lock:
            if task.batch is batch:
                task.failures += 1
                self._requeue(task)

    def _requeue(self, task: Task) -> None:
        if task.is_unwanted:
            self._remove(task)
            self._ended.cancelled += task.future._calls
            return
        self._detach(task)
        self._queue.appendleft(task)
        self._may_send.notify()

    def _detach(self, task: Task) -> None:
        batch, task.batch = task.batch, None
        if batch is None:
            return
        del batch.tasks[task.key]
        self._sent_count -= 1
        if not batch.tasks:
            self._batches.pop(batch.run_id, None)
        if self._queue:
            self._may_send.notify()

    def _remove(self, task: Task) -> bool:
        if self._unfinished.pop(task.future, None) is None:
            return False
        self._detach(task)
        self._nested.restart()
        self._progress.notify_all()
        return True

    def _complete(
        self, task: Task, batch: Batch, results: list[Any], error: BaseException | None
    ) -> None:
        with self._lock:
            if task.batch is batch and error is None and task.continue_chunk(results):
                self._mark_started(task)
                return self._requeue(task)
            if task.batch is not batch or not self._remove(task):
                return
            # `map` empties this very list, so that this thread keeps no yielded result alive.
            results[:0], task.results = task.results, []
            self._completing += 1
            self._ended.succeeded += len(results)
            if error is not None:
                self._ended.failed += 1
                self._ended.cancelled += max(0, task.future._calls - len(results) - 1)
        self._set_outcomes([task], results, error)

    def _set_outcomes(
        self, tasks: list[Task], results: list[Any], error: BaseException | None
    ) -> None:
        """Completes removed tasks, for which the caller has incremented `_completing`."""
        try:
            for task in tasks:
                self._set_outcome(task, results, error)
        finally:
            with self._lock:
                self._completing -= 1
                self._progress.notify_all()

    def _set_outcome(self, task: Task, results: list[Any], error: BaseException | None) -> None:
        self._mark_started(task)
        if task.group is not None:
            task.future.set_result((results, error))
        elif error is not None:
            task.future.set_exception(error)
        else:
            task.future.set_result(results[0])


def _recall_reason(batch: Batch) -> str:
    return "a grouped call was slow or cancelled" if batch.groups else "a future was cancelled"
