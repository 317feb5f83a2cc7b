"""Turns the tasks of a SkeinExecutor into runs. Each task or group is one item of a `foreach`.

A task that is alone in its run is a plain module instead. The cluster can then start it in the
commit of the submission, which saves one commit in three.
"""

from __future__ import annotations

import base64
import concurrent.futures
import itertools
import numbers
import re
import sys
import uuid
from collections.abc import Collection, Container, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple, TypeVar

from ._errors import ConfigurationError
from ._executor_directory import CallerDirectory
from ._executor_packages import executor_packages
from ._executor_payloads import Payload
from ._executor_pickling import WORKER_FILE, Envelope
from ._executor_worker import PYTHON_VERSION, payload_variable

BATCH_TASKS_MAX = 128
#: Each file is one of a run's 256 parameters. A batch ends here, as one more task can add 64.
BATCH_FILES_MAX = 180
#: A larger outcome travels as a file, so that it does not enlarge the cluster's state.
_INLINE_OUTCOME_BYTES_MAX = 12_000
#: The same limit for all outcomes of a run.
_INLINE_OUTCOMES_BYTES_MAX = 190_000
#: Each of this many groups gets the full size of output values.
BATCH_GROUPS_MAX = _INLINE_OUTCOMES_BYTES_MAX // _INLINE_OUTCOME_BYTES_MAX
#: A process ends after this many tasks.
TASKS_MAX_VARIABLE = "SKEIN_EXECUTOR_TASKS_MAX"
#: The nodes that have this tool can install packages.
PACKAGES_TOOL = "micromamba-packages"
_SIZE_UNITS = {"": 0, "k": 1, "m": 2, "g": 3, "t": 4}


CallResult = TypeVar("CallResult")


class TaskFuture(concurrent.futures.Future[CallResult]):
    """A future that knows where its task runs. It does not keep the task's payloads alive."""

    def __init__(self) -> None:
        super().__init__()
        #: The name of the module, such as `train` or `train[3]`. It is valid once `run_id` is set.
        self.module = ""
        #: The ID of the run, or None until the cluster has accepted it.
        self.run_id: str | None = None
        #: Whether the module's log is this call's. In a group, only the last call can have printed.
        self._owns_log = True
        #: The number of calls in its task.
        self._calls = 1
        #: Whether a thread waits for it without a timeout, and when one last asked about it.
        self._is_awaited = False
        self._asked_at = 0.0


@dataclass(eq=False)
class Task:
    """One call of `submit`, or one chunk of `map`."""

    future: TaskFuture[Any]
    function_name: str
    #: Names the item in the web UI and the command line, such as `call 7`.
    title: str
    bundle: Payload
    function: Envelope
    arguments: Envelope
    #: Identifies the call of `map`, whose chunks share their runs with no other tasks.
    group: object | None
    #: Receives the files that its calls save.
    directory: CallerDirectory = field(default_factory=CallerDirectory)
    #: The batch that it was sent in, or None while it is queued.
    batch: Batch | None = None
    #: Its key in that batch: the name of its module, with its position if it is in a group.
    key: str = ""
    has_started: bool = False
    #: The attempts that it has used up in a group, by a crash or a timeout.
    failures: int = 0
    #: How many times the cluster has lost its run, its arguments or its result.
    losses: int = 0
    #: Whether it is dropped instead of being queued again.
    is_unwanted: bool = False
    #: The arguments of all its calls, if it is a chunk that the user has not asked for.
    chunk: Envelope | None = None
    #: The results of the calls of that chunk that have finished in earlier modules.
    results: list[Any] = field(default_factory=list)
    #: Whether each further call gets a module, because its chunk failed or a group did not help.
    runs_singly: bool = False

    def payloads(self) -> dict[str, Payload]:
        return {"function": self.function, "arguments": self.arguments}

    def files(self) -> dict[str, Payload]:
        """Returns its input files, by the environment variables that hold their paths."""
        shared = (*self.function.files, *self.arguments.files)
        files = {payload_variable(each.digest): each for each in shared}
        files.update((f"SKEIN_CALL_{kind.upper()}", each) for kind, each in self.payloads().items())
        return {variable: each for variable, each in files.items() if each.is_file}

    def continue_chunk(self, results: list[Any]) -> bool:
        """Moves on to the calls after `results`. Returns false if there are none."""
        done = len(self.results) + len(results)
        if self.chunk is None or done == self.future._calls:
            return False
        self.results += results
        self.arguments = self.chunk.part(done, done + 1 if self.runs_singly else None)
        return True


@dataclass(eq=False)
class CallGroup:
    """Calls of `submit` that share a module, which starts them in order and may end after any."""

    module: str
    #: The keys of its tasks.
    keys: list[str]
    #: When to ask whether one of its calls holds up the others, by `time.monotonic()`.
    check_at: float = 0.0


@dataclass(eq=False)
class Batch:
    """The tasks of one run."""

    #: The unfinished tasks, by their keys.
    tasks: dict[str, Task]
    #: The tasks of each `foreach`, until the run has been submitted.
    modules: dict[str, list[Task]]
    #: The groups, by module name. If there are any, each task is in one.
    groups: dict[str, CallGroup] = field(default_factory=dict)
    #: Empty until the cluster has accepted the run.
    run_id: str = ""
    #: The modules that have ended according to the events, and whose outcomes have not been read.
    ended: set[str] = field(default_factory=set)
    #: When its state was last read, by `time.monotonic()`.
    read_at: float = 0.0
    #: Whether its run is to be paused, and whether it is. Tasks that have not started then move.
    is_recalled: bool = False
    is_paused: bool = False
    #: The CIDs of its files.
    files: dict[str, Payload] = field(default_factory=dict)

    def add(self, task: Task, module: str, key: str) -> None:
        task.batch, task.key = self, key
        task.future.run_id, task.future.module = None, module
        self.tasks[key] = task

    def tasks_of(self, module: str) -> list[Task]:
        """Returns the unfinished tasks of a module, in order."""
        keys = self.groups[module].keys if module in self.groups else [module]
        return list(filter(None, map(self.tasks.get, keys)))


class Template(NamedTuple):
    """What all runs of an executor have in common."""

    module: dict[str, Any]
    params: dict[str, Any]


def _memory_bytes(size: int | str, option: str) -> int:
    match = re.fullmatch(r"(\d+(?:\.\d+)?) *(?:([kmgt])(i?))?b?", str(size).lower())
    if match is None:
        raise ConfigurationError(f"{option} must be bytes or a size such as '4GiB', not {size!r}")
    base: int = 1024 if match[3] else 1000
    return int(float(match[1]) * base ** _SIZE_UNITS[match[2] or ""])


def _whole_number(value: object, option: str, most: int) -> int:
    if not isinstance(value, int) or not 0 <= value <= most:
        raise ConfigurationError(f"{option} must be an integer from 0 to {most}, not {value!r}")
    return int(value)


def check_count(value: object, option: str) -> None:
    """Checks an optional, positive number, and raises what the standard executors raise."""
    if value is not None and not isinstance(value, numbers.Integral):
        raise TypeError(f"{option} must be an integer or None, not {value!r}")
    if value is not None and value <= 0:
        raise ConfigurationError(f"{option} must be greater than 0, but is {value}")


def _module_env(env: Mapping[str, str], max_tasks_per_child: int | None) -> dict[str, str]:
    # Modules with different environment variables never share a process.
    variables = {"SKEIN_EXECUTOR_ID": uuid.uuid4().hex}
    if max_tasks_per_child is not None:
        variables[TASKS_MAX_VARIABLE] = str(int(max_tasks_per_child))
    for name, value in env.items():
        if not isinstance(name, str) or not re.fullmatch(r"[^=\0]+", name):
            raise ConfigurationError(f"env: {name!r} is not the name of an environment variable")
        if name.startswith(("SKEIN_EXECUT", "SKEIN_CALL_", "SKEIN_PROGRESS")):
            raise ConfigurationError(f"env: {name} is reserved for Skein")
        if not isinstance(value, str) or "\0" in value:
            raise ConfigurationError(f"env: the value of {name} must be a string without NUL")
        # A node evaluates expressions in the values.
        variables[name] = value.replace("${{", "${{ '$' }}{{")
    return variables


def run_template(
    *,
    cpu: float,
    memory: int | str,
    gpu: int,
    gpu_memory: int | str,
    labels: Sequence[str] | Mapping[str, str],
    retries: int,
    timeout: float | None,
    env: Mapping[str, str],
    packages: Sequence[str],
    max_tasks_per_child: int | None,
    pickler: str,
) -> Template:
    """Checks an executor's options."""
    check_count(max_tasks_per_child, "max_tasks_per_child")
    if not cpu >= 0:
        raise ConfigurationError(f"cpu must not be negative, but is {cpu!r}")
    if timeout is not None and not timeout > 0:
        raise ConfigurationError(f"timeout must be a positive number of seconds, not {timeout!r}")
    if isinstance(labels, Mapping):
        labels = [f"{key}={value}" for key, value in labels.items()]
    specs = executor_packages(packages)
    python = {PACKAGES_TOOL: "*"} if specs else {"python3": PYTHON_VERSION}
    requires: dict[str, Any] = {
        "cpu": cpu,
        "memory": _memory_bytes(memory, "memory"),
        "labels": [labels] if isinstance(labels, str) else list(labels),
        "tools": {"skein:python": "*", **python},
        "os": [],
        "arch": [],
    }
    if _whole_number(gpu, "gpu", 64) > 0:
        requires["gpu"] = {"count": int(gpu), "memory": _memory_bytes(gpu_memory, "gpu_memory")}
    elif gpu_memory:
        raise ConfigurationError("gpu_memory needs gpu=1 or more")
    retry = {"backoffMs": 100, "factor": 2, "jitter": True, "capMs": 10_000}
    retries = _whole_number(retries, "retries", 99)
    module = {
        "needs": [],
        "env": _module_env(env, max_tasks_per_child),
        "requires": requires,
        "timeoutMs": 0 if timeout is None else max(1, round(timeout * 1000)),
        # The worker repeats a call that raises, so that the rest of its chunk does not run again.
        "retry": {**retry, "attempts": retries + 1, "never": ["MODULE_THREW"]},
        "effectful": False,
        "durationMs": 0,
        "outputsOnFailure": True,
    }
    if specs:
        module["packages"] = {"specs": specs, "channels": []}
    params = {"python": sys.implementation.cache_tag, "pickler": pickler, "retries": retries}
    return Template(module, {**params, "timeout": float(timeout or 0)})


def name_modules(tasks: Sequence[Task]) -> Batch:
    """Makes a batch in which the tasks with the same function name and files share a `foreach`."""
    groups: dict[tuple[object, ...], list[Task]] = {}
    for task in tasks:
        files = (task.bundle.digest, *(each.digest for each in task.files().values()))
        groups.setdefault((task.function_name, task.failures, *files), []).append(task)
    batch = Batch({}, {})
    for number, items in enumerate(groups.values()):
        module = items[0].function_name + (f"-{number + 1}" if len(groups) > 1 else "")
        batch.modules[module] = items
        for index, task in enumerate(items):
            name = module if len(tasks) == 1 else f"{module}[{index}]"
            batch.add(task, name, name)
            task.future._owns_log = True
    return batch


def name_groups(groups: Sequence[Sequence[Task]]) -> Batch:
    """Makes a batch with one `foreach`, whose items are groups of calls of one function."""
    name = groups[0][0].function_name
    batch = Batch({}, {name: [task for tasks in groups for task in tasks]})
    for index, tasks in enumerate(groups):
        module = f"{name}[{index}]"
        for position, task in enumerate(tasks):
            batch.add(task, module, f"{module}/{position}")
            task.future._owns_log = len(tasks) == 1
        batch.groups[module] = CallGroup(module, [task.key for task in tasks])
    return batch


def batch_spec(
    name: str,
    template: Template,
    modules: Mapping[str, Sequence[Task]],
    groups: Collection[CallGroup],
    cids: Mapping[bytes, str],
) -> dict[str, Any]:
    """Returns the compiled run. `cids` has the CID of each uploaded payload, by its digest.

    The calls are in the items or a parameter, because modules with different environment variables
    would not share a warm process.
    """

    def reference(payload: Payload, file: str) -> dict[str, Any]:
        cid, size = cids[payload.digest], len(payload.data)
        return {"kind": "file", "cid": cid, "name": file, "size": size, "count": 1}

    count = len(groups) or sum(map(len, modules.values()))
    share = _INLINE_OUTCOMES_BYTES_MAX // count
    params = {**template.params, "inline": min(_INLINE_OUTCOME_BYTES_MAX, share)}
    outputs = [{"name": "outcome", "pattern": "outcome.pickle", "optional": True}]
    params["call"] = _common_part([task for tasks in modules.values() for task in tasks])
    bundles, specs = {}, []
    for module, tasks in modules.items():
        inputs = []
        for variable, payload in tasks[0].files().items():
            param = f"pickle-{payload.digest.hex()[:32]}"
            params[param] = reference(payload, "payload.pickle")
            inputs.append({"variable": variable, "param": param})
        bundle = cids[tasks[0].bundle.digest]
        bundles[bundle] = reference(tasks[0].bundle, WORKER_FILE)
        action = {"type": "python", "bundle": bundle, "export": "run_calls"}
        retry = template.module["retry"]
        # The cluster would repeat a whole group, so the client repeats the call that has failed.
        attempts = 1 if groups else retry["attempts"] - tasks[0].failures
        spec = {
            **template.module,
            "retry": {**retry, "attempts": attempts},
            "name": module,
            "action": {**action, "sourceName": WORKER_FILE},
            "files": {"inputs": inputs, "outputs": outputs},
        }
        if count > 1:
            items = _group_items(tasks, groups) or [
                (task.title, _item_of(task, params["call"])) for task in tasks
            ]
            source = {"type": "list", "values": [value for _, value in items]}
            spec["foreach"] = {"source": source, "failFast": False, "parallelMax": 0}
            spec["itemNames"] = [title for title, _ in items]
        specs.append(spec)
    return {"name": name, "params": params, "env": {}, "modules": specs, "bundles": bundles}


def _group_items(tasks: Sequence[Task], groups: Collection[CallGroup]) -> list[tuple[str, Any]]:
    """Returns the name and value of each group's item. `tasks` are in the order of the groups."""
    items, remaining = [], iter(tasks)
    for group in groups:
        members = list(itertools.islice(remaining, len(group.keys)))
        arguments = [base64.b64encode(task.arguments.data).decode() for task in members]
        items.append((f"{members[0].title} to {members[-1].title}", {"group": arguments}))
    return items


def _common_part(tasks: Sequence[Task]) -> dict[str, str]:
    """Returns what a run has only once: a lone task, or the function that all its tasks share."""
    if len(tasks) == 1:
        return _item_of(tasks[0], ())
    is_shared = all(task.function.digest == tasks[0].function.digest for task in tasks)
    return _item_of(tasks[0], ["arguments"]) if is_shared else {}


def _item_of(task: Task, omitted: Container[str]) -> dict[str, str]:
    return {
        kind: base64.b64encode(each.data).decode()
        for kind, each in task.payloads().items()
        if not each.is_file and kind not in omitted
    }
