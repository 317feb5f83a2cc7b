"""The part of SkeinExecutor that runs on the nodes, as an ordinary Python module.

`worker_source` joins this file with those that it imports, so they may use only each other and
the imports that it lists.
"""

from __future__ import annotations

import base64
import contextlib
import functools
import importlib
import io
import json
import os
import pickle
import shutil
import sys
import time
import traceback
import types
import zlib
from typing import Any, NamedTuple

from ._executor_objects import (
    ATOM_TYPES,
    ObjectPickler,
    definition_key,
    is_class,
    module_variables,
    track_class,
)
from ._executor_observer import call_observer
from ._executor_process import NodeUnpickler, this_process
from ._executor_saved import read_saved_files

#: The key of the pickle format. Code objects can be loaded only by the same minor version.
PYTHON_VERSION = f"{sys.version_info[0]}.{sys.version_info[1]}"
#: The file in the bundle that has the project's sources.
PROJECT_FILE = "project.json"
#: A larger outcome is unlikely to fit into output values even if it is compressed.
_COMPRESSED_OUTCOME_BYTES_MAX = 64 * 1024
#: Compression would not shorten an outcome of this size.
_PLAIN_OUTCOME_BYTES_MAX = 128
#: A chunk starts no further call once it has used this share of its timeout.
_CHUNK_TIMEOUT_SHARE = 0.05
#: A process warns once it has spent this long on the copies for the calls of default chunks.
_COPYING_SECONDS_MAX = 5.0
#: The function and arguments of a call count towards that if they take this long to load.
_SLOW_COPY_SECONDS_MIN = 0.005
#: A group ends once its calls have taken this long together.
_GROUP_SECONDS_MAX = 0.1
#: In base64, this is one output value. A call with a larger outcome is the last of its group.
_GROUPED_OUTCOME_BYTES_MAX = 3000
#: This allows for the name of that value.
_GROUPED_OUTCOME_OVERHEAD_BYTES = 16
#: The runner's own cancellation is none of these.
_CALL_ERRORS = (Exception, SystemExit, KeyboardInterrupt)


class CallSetup(NamedTuple):
    """What the tasks of one `submit` or `map` have in common. Payloads are named by digest."""

    function: list[Any]
    manifest: bytes
    #: The sources that the bundle lacks, or b"".
    sources: bytes
    initializer: bytes
    #: Whether each call gets its own copy of the variables of `__main__`.
    resets_main: bool
    #: The numbers of the references that the caller still has, and the first unused number.
    live_references: list[int]
    next_reference: int
    #: See `caller_variables`. Their values are never sent.
    variable_names: tuple[str, str]


def payload_variable(digest: bytes) -> str:
    return f"SKEIN_CALL_{digest.hex()[:32].upper()}"


def run_calls(ctx: Any) -> dict[str, Any]:
    """Runs the calls of a task, or the tasks of a group for as long as the node allows.

    The outcome is a pickle of the results before the first failure, that failure, warnings,
    observations and saved files. A small, successful outcome is returned as output values, and any
    other is written to a file. For a group, this is the outcome of the last task, and the node adds
    the others.
    """
    wanted, found = ctx.params["python"], sys.implementation.cache_tag
    if wanted != found:
        raise RuntimeError(
            f"The function was pickled by {wanted} and cannot be loaded by this node's {found}."
            " The client and the node's python3 must have the same minor version"
        )
    path = os.path.abspath("outcome.pickle")
    if not this_process.directory:
        _prepare_process(ctx.params["pickler"])
        this_process.env_names = list(ctx.env)
        if ctx.params.get("continues"):
            this_process.warn(
                f"The executor's only process was replaced before run {ctx.run_id}, so the state"
                " that earlier calls left in it is lost"
            )
    call = {**(ctx.item or {}), **ctx.params["call"]}
    begin_group = getattr(ctx, "_begin_group", None)
    if "group" not in call:
        task, room = _TaskRun(ctx, call), ctx.params["inline"]
        outcome = task.finish()
    elif begin_group is None:
        return {"started": 0}
    else:
        task, outcome, room = _run_group(ctx, call, begin_group())
    if task.error is None and len(outcome) <= room:
        return {"outcome0": base64.b64encode(outcome).decode()}
    with open(path, "wb") as file:
        file.write(outcome)
    if task.error is not None:
        # The module fails, so that the run and its log show the exception too.
        raise task.error if isinstance(task.error, Exception) else RuntimeError(repr(task.error))
    return {}


def _run_group(ctx: Any, call: dict[str, Any], group: Any) -> tuple[_TaskRun, bytes, int]:
    """Returns the last task that ran, its outcome, and the bytes of output values left for it."""
    room, seconds_left = ctx.params["inline"], _GROUP_SECONDS_MAX
    for number, arguments in enumerate(call["group"], 1):
        task = _TaskRun(ctx, {**call, "arguments": arguments})
        outcome = task.finish()
        seconds_left -= task.seconds
        fits = len(outcome) <= min(room, _GROUPED_OUTCOME_BYTES_MAX)
        is_last = number == len(call["group"]) or task.error is not None or not fits
        if is_last or seconds_left <= 0 or not group.advance(base64.b64encode(outcome).decode()):
            break
        room -= len(outcome) + _GROUPED_OUTCOME_OVERHEAD_BYTES
    return task, outcome, room


def _prepare_process(pickler: str) -> None:
    bundle = os.path.dirname(os.path.abspath(__file__))
    if pickler == "cloudpickle":
        this_process.cloudpickle = importlib.import_module(pickler)
    # The runner ends a process that writes beside its bundle, except in such a directory.
    this_process.directory = os.path.join(bundle, "__pycache__", "project")
    with open(os.path.join(bundle, PROJECT_FILE), encoding="utf-8") as file:
        this_process.add_sources(json.load(file))
    sys.path.insert(0, this_process.directory)
    sys.meta_path.insert(0, this_process)
    # The caller's variables must not mix with those of the runner.
    sys.modules["__skein_runner__"] = sys.modules["__main__"]
    sys.modules["__main__"] = types.ModuleType("__main__")
    vars(sys.modules["__main__"])["__builtins__"] = sys.modules["builtins"]
    call_observer.install()


class _TaskRun:
    """A task consists of units, which share no objects: single calls, or the user's own chunk."""

    def __init__(self, ctx: Any, call: dict[str, Any]) -> None:
        self.seconds = 0.0
        self.results: list[bytes] = []
        self.error: BaseException | None = None
        self.failure: tuple[bytes, str, str, bool] | None = None
        #: The fields of each `SavedFile`, by its path.
        self._saved: dict[str, Any] = {}
        self._ctx = ctx
        self._call = call
        self._places: dict[bytes, tuple[bytes, int]] = {}
        self._function: Any = None
        self._function_pickle = b""
        this_process.payloads = {}
        self._setup = CallSetup(*self._open_envelope("function"))
        self._units = self._open_envelope("arguments")

    def finish(self) -> bytes:
        """Runs the task and returns its outcome."""
        start = time.monotonic()
        try:
            self._run()
        except _CALL_ERRORS as raised:
            self.fail(raised)
        self.seconds = time.monotonic() - start
        notices, observations = this_process.take_warnings(), call_observer.take()
        outcome = pickle.dumps((self.results, self.failure, notices, observations, self._saved))
        if _PLAIN_OUTCOME_BYTES_MAX < len(outcome) <= _COMPRESSED_OUTCOME_BYTES_MAX:
            return pickle.dumps(zlib.compress(outcome, 1))
        return outcome

    def _run(self) -> None:
        setup, timeout = self._setup, self._ctx.params["timeout"]
        last_start = time.monotonic() + timeout * _CHUNK_TIMEOUT_SHARE
        for number in this_process.values.keys() - set(setup.live_references):
            if number < setup.next_reference:
                del this_process.values[number]
        if setup.sources:
            this_process.add_sources(this_process.load_compressed(setup.sources))
        directory, given = os.getcwd(), set(os.listdir())
        this_process.synchronize(setup.manifest)
        # What the imports have searched for or looked up is replaced by the caller's variables.
        call_observer.directory = directory
        call_observer.caller_variables = setup.variable_names
        _initialize_process(setup.initializer)
        created: set[str] = set()
        for position, unit in enumerate(self._units):
            if position > 0:
                if timeout and time.monotonic() > last_start:
                    # The client submits the other calls again, with a timeout of their own.
                    return
                _clear_directory(directory, created)
            try:
                with this_process.keeping_main() if setup.resets_main else contextlib.nullcontext():
                    self._run_unit(unit)
            except _CALL_ERRORS as error:
                # The later calls still run, as they would in tasks of their own.
                self.fail(error)
            created = _entries_of(directory) - given
            try:
                self._saved.update(read_saved_files(directory, created))
            except OSError as error:
                # The last result must not be delivered without its files.
                if self.error is None:
                    self.results.pop()
                self.fail(error)

    def fail(self, error: BaseException) -> None:
        if self.error is None:
            self.error, self.failure = error, _describe_failure(error)

    def _run_unit(self, unit: Any) -> None:
        # The first unit also pays for imports and for the values from `put`.
        start = time.thread_time() if self._function_pickle else None
        function, calls = self._load_unit(unit)
        if start is not None:
            _note_copying(time.thread_time() - start)
        results = []
        try:
            for position in range(len(calls)):
                for left in reversed(range(self._ctx.params["retries"] + 1)):
                    args, kwargs = calls[position]
                    try:
                        results.append(call_observer.call(function, args, kwargs))
                        break
                    except Exception:
                        if left == 0:
                            raise
                        traceback.print_exc()
                    # The failed attempt may have changed its arguments.
                    function, calls = self._load_unit(unit)
        finally:
            if self.error is None:
                self._keep(results)

    def _keep(self, results: list[Any]) -> None:
        try:
            self.results.append(_dump_values(results))
        except Exception:
            for result in results:
                try:
                    self.results.append(_dump_values([result]))
                except Exception as reason:
                    text = f"The function's result cannot be pickled: {reason}"
                    raise pickle.PicklingError(text) from None

    def _load_unit(self, unit: Any) -> tuple[Any, Any]:
        if self._setup.resets_main:
            this_process.reset_main()
        function = self._function
        if not _is_stateless(function):
            data = self._function_pickle or self._join(self._setup.function)
            self._function_pickle = data if len(self._units) > 1 else b""
            function = _load_last(data)
            # `reset_main` may replace a function that has a name.
            if _is_stateless(function) and definition_key(function) is None:
                self._function = function
        return function, [(unit, {})] if isinstance(unit, tuple) else _load_last(self._join(unit))

    def _join(self, pieces: list[Any]) -> bytes:
        stream = io.BytesIO()
        for piece in pieces:
            if isinstance(piece, bytes):
                stream.write(piece)
                continue
            payload, offset = self._places[piece[0]]
            with this_process.open(payload) as file:
                file.seek(offset)
                stream.write(file.read(piece[1]))
        return stream.getvalue()

    def _open_envelope(self, name: str) -> Any:
        ctx = self._ctx
        text = self._call.get(name)
        if text is None:
            with open(ctx.inputs[f"SKEIN_CALL_{name.upper()}"], "rb") as file:
                content, places, payloads = pickle.loads(zlib.decompress(file.read()))
        else:
            decode = _decode_function if name == "function" else _decode_envelope
            content, places, payloads = decode(text)
        self._places.update(places)
        for digest, embedded in payloads.items():
            this_process.payloads[digest] = embedded or ctx.inputs[payload_variable(digest)]
        return content


def _decode_envelope(text: str) -> Any:
    return pickle.loads(zlib.decompress(base64.b64decode(text)))


#: An envelope holds the function as a pickle, so each call still loads its own copy.
_decode_function = functools.lru_cache(maxsize=1)(_decode_envelope)


def _load_last(data: bytes) -> Any:
    """Returns the last of the values that one pickler has written."""
    stream = io.BytesIO(data)
    unpickler = NodeUnpickler(stream)
    while stream.tell() < len(data):
        value = unpickler.load()
    return value


def _is_stateless(function: Any) -> bool:
    """Returns whether a function holds nothing that one call could change for the next."""
    return (
        type(function) is types.FunctionType
        and not (function.__closure__ or function.__defaults__ or function.__kwdefaults__)
        and not vars(function)
        and function.__globals__ is module_variables(function.__module__)
    )


def _note_copying(seconds: float) -> None:
    if seconds >= _SLOW_COPY_SECONDS_MIN:
        this_process.copying_seconds += seconds
        if this_process.copying_seconds > _COPYING_SECONDS_MAX:
            this_process.warn(
                "Each call of `map` loads its own copy of large data, which is slow. If the calls"
                " only read the data, send it with `executor.put` or pass a `chunksize`"
            )


def _initialize_process(initializer: bytes) -> None:
    if initializer and not this_process.is_initialized:
        try:
            with this_process.open(initializer) as file:
                function, arguments = NodeUnpickler(file).load()
            with this_process.pinning():
                call_observer.call(function, arguments, {})
        except _CALL_ERRORS as error:
            this_process.initializer_error = error
        this_process.is_initialized = True
    if this_process.initializer_error is not None:
        raise this_process.initializer_error


def _entries_of(directory: str) -> set[str]:
    try:
        return set(os.listdir(directory))
    except OSError:
        # The call has removed its working directory.
        return set()


def _clear_directory(directory: str, created: set[str]) -> None:
    os.chdir(directory)
    for name in created:
        shutil.rmtree(name, ignore_errors=True)
        with contextlib.suppress(OSError):
            os.unlink(name)


class _ResultPickler(ObjectPickler):
    def reducer_override(self, value: Any) -> Any:
        key = definition_key(value)
        if key is not None and key[0] == "__main__":
            return NotImplemented
        reduced = super().reducer_override(value)
        return track_class(value, reduced) if is_class(value) else reduced


def _dump_values(values: list[Any]) -> bytes:
    if ATOM_TYPES.issuperset(map(type, values)):
        return pickle.dumps(values)
    buffer = io.BytesIO()
    _ResultPickler(buffer, this_process.cloudpickle).dump(values)
    return buffer.getvalue()


def _describe_failure(error: BaseException) -> tuple[bytes, str, str, bool]:
    """Returns an exception's pickle or b"", summary, traceback, and whether it broke the process."""
    frames = error.__traceback__
    while frames is not None and frames.tb_frame.f_globals is globals():
        frames = frames.tb_next
    try:
        pickled = _dump_values([error])
    except Exception:
        pickled = b""
    summary = "".join(traceback.format_exception_only(type(error), error)).strip()
    text = "".join(traceback.format_exception(type(error), error, frames))
    return pickled, summary, text, error is this_process.initializer_error
