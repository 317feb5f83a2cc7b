"""Pickles functions and arguments for the nodes, and unpickles what comes back."""

from __future__ import annotations

import functools
import importlib
import inspect
import io
import json
import pickle
import re
import sys
import threading
import types
import warnings
import weakref
import zlib
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures.process import BrokenProcessPool
from typing import Any, NamedTuple

from ._errors import SkeinError
from ._executor_environment import caller_variables
from ._executor_objects import (
    ATOM_TYPES,
    _skein_class,
    _skein_class_state,
    definition_key,
    module_variables,
)
from ._executor_observer import CallObserver, Observations
from ._executor_payloads import Payload, PieceWriter, Reference
from ._executor_process import WorkerProcess
from ._executor_saved import SavedFile
from ._executor_variables import PickleUses, Project, Reducer, SendingPickler, sent_classes
from ._executor_warnings import explain_missing_file
from ._executor_worker import PROJECT_FILE, CallSetup, run_calls

WORKER_FILE = "skein_executor.py"
_WORKER_HEADER = (
    "from __future__ import annotations\n"
    "import base64, contextlib, functools, hashlib, importlib.machinery, importlib.util, io\n"
    "import itertools, json, marshal, operator, os, pickle, shutil, sys, time, traceback\n"
    "import glob, pathlib, re, stat, types, warnings, weakref, zlib\n"
    "from typing import NamedTuple, TypeVar\n"
)
#: A module can have 64 input files, and a task has two envelopes, which may be files themselves.
_ENVELOPE_FILES_MAX = 31
_SMALL_ATOM_BYTES_MAX = 1024

#: The positional and keyword arguments of a call.
CallArguments = tuple[tuple[Any, ...], dict[str, Any]]

_reference_lock = threading.Lock()
_live_references: weakref.WeakValueDictionary[int, Reference] = weakref.WeakValueDictionary()


class CallError(SkeinError):
    """A call failed without an exception that could be raised here.

    Its process crashed, its run was cancelled, or its exception cannot be unpickled.
    """


class CrashError(CallError, BrokenProcessPool):
    """A call's process has died, or its result cannot be read. The executor remains usable."""


class InitializerError(BrokenProcessPool):
    """The executor's initializer raised an exception in one of its processes."""


class RemoteTraceback(Exception):
    """The traceback on the node, as text. It is the `__cause__` of a call's exception."""


class Envelope(Payload):
    """A task's function or arguments. It embeds small payloads, and refers to the others."""

    def __init__(
        self,
        content: object,
        places: dict[bytes, tuple[bytes, int]],
        payloads: Iterable[Payload],
        references: Iterable[Reference],
    ) -> None:
        #: The processes keep these values for as long as the references exist.
        self.references = list(references)
        payloads = [*payloads, *(each._payload for each in self.references)]
        unique = {each.digest: each for each in payloads}.values()
        by_size = sorted(unique, key=lambda each: (-len(each.data), each.digest))
        self.files = [each for each in by_size[:_ENVELOPE_FILES_MAX] if each.is_file]
        table = {each.digest: b"" if each in self.files else each.data for each in by_size}
        super().__init__(zlib.compress(pickle.dumps((content, places, table)), 1))

    def part(self, start: int, stop: int | None) -> Envelope:
        """Returns the arguments of some of a chunk's calls."""
        units, places, table = pickle.loads(zlib.decompress(self.data))
        payloads = [*self.files, *(Payload(data) for data in table.values() if data)]
        return Envelope(units[start:stop], places, payloads, self.references)


class PickledCalls(NamedTuple):
    bundle: Payload
    function: Envelope
    #: The arguments of each task, and its number of calls.
    chunks: list[tuple[Envelope, int]]
    #: Why the call after those chunks cannot be pickled, if there is such a call.
    error: Exception | None


class CallPickler:
    """Pickles with cloudpickle if it is installed, and otherwise with the standard library."""

    #: References are numbered across executors, so that any executor can send one.
    _reference_count = 0

    def __init__(
        self, initializer: Callable[..., object] | None = None, initargs: Iterable[Any] = ()
    ) -> None:
        self._initializer = None if initializer is None else (initializer, tuple(initargs))
        self._cloudpickle: Any = None
        try:
            self._cloudpickle = importlib.import_module("cloudpickle")
        except ImportError:
            pass
        #: The module with which the nodes pickle results.
        self.name = "pickle" if self._cloudpickle is None else "cloudpickle"
        self._lock = threading.RLock()
        self._pieces: weakref.WeakValueDictionary[bytes, Payload] = weakref.WeakValueDictionary()
        #: The functions of unfinished tasks, by what they were made from.
        self._functions: weakref.WeakValueDictionary[bytes, Envelope] = (
            weakref.WeakValueDictionary()
        )
        self._generation = 0
        self._start_generation()

    def _start_generation(self) -> None:
        """Forgets what has been sent. The next call has a new bundle, and so new processes."""
        self._generation += 1
        self._project = Project(self._cloudpickle, self._initializer is not None)
        self._pickled_initializer: tuple[Payload, PickleUses] | None = None
        self._bundle: Payload | None = None
        self._bundled_count = self._source_count = 0
        self._later_sources: Payload | None = None

    def _refresh(self) -> None:
        if self._project.files.was_reloaded():
            self._start_generation()
        self._project.refresh()

    def put(self, value: object) -> Reference:
        with self._lock:
            self._refresh()
            payload, uses = self._dump(value)
        with _reference_lock:
            number = CallPickler._reference_count
            CallPickler._reference_count += 1
            reference = _live_references[number] = Reference(number, payload, uses)
        return reference

    def dump_calls(
        self,
        function: object,
        calls: Sequence[CallArguments],
        size: int,
        *,
        share: bool = False,
        reduce: Reducer | None = None,
    ) -> PickledCalls:
        """Pickles chunks of `size` calls, which have objects in common only if `share` is set.

        `reduce` comes before the usual `reducer_override` for the arguments.
        """
        with self._lock:
            self._refresh()
            uses, writer = PickleUses(), PieceWriter(self._pieces)
            SendingPickler(writer, self._project, uses).dump(function)
            chunks: list[tuple[Envelope, int]] = []
            error = None
            for first in range(0, len(calls), size):
                chunk, count, error = self._dump_chunk(
                    calls[first : first + size], share, uses, reduce
                )
                if count > 0:
                    chunks.append((chunk, count))
                if error is not None:
                    break
            envelope = self._function_envelope(function, writer, uses)
            assert self._bundle is not None
            return PickledCalls(self._bundle, envelope, chunks, error)

    def _dump(self, value: object) -> tuple[Payload, PickleUses]:
        buffer, uses = io.BytesIO(), PickleUses()
        SendingPickler(buffer, self._project, uses).dump(value)
        return Payload(buffer.getvalue()), uses

    def _dump_chunk(
        self,
        calls: Sequence[CallArguments],
        share: bool,
        all_uses: PickleUses,
        reduce: Reducer | None,
    ) -> tuple[Envelope, int, Exception | None]:
        uses, writer = PickleUses(), PieceWriter(self._pieces)
        units: list[object] = []
        count, error = 0, None
        try:
            for unit in [calls] if share else ([call] for call in calls):
                args, kwargs = unit[0]
                large = [each for each in (*args, *kwargs.values()) if not _is_small_atom(each)]
                if large or kwargs or len(unit) > 1:
                    pickler = SendingPickler(writer, self._project, uses)
                    pickler.reduce_first = reduce
                    # An argument that is written first has the same pieces in other calls.
                    for value in (*large, unit):
                        pickler.dump(value)
                    units.append(writer.take())
                else:
                    units.append(args)
                count += len(unit)
        except Exception as reason:
            error = reason
        envelope = Envelope(units, writer.finish(), writer.payloads.values(), uses.references)
        uses.references.clear()
        all_uses.add(uses)
        return envelope, count, error

    def _function_envelope(
        self, function: object, writer: PieceWriter, uses: PickleUses
    ) -> Envelope:
        initializer = None
        if self._initializer is not None:
            self._pickled_initializer = self._pickled_initializer or self._dump(self._initializer)
            initializer = self._pickled_initializer[0]
            uses.add(self._pickled_initializer[1])
        manifest = self._project.manifest(uses)
        sources = self._update_sources()
        with _reference_lock:
            live, count = list(_live_references), self._reference_count
        setup = CallSetup(
            function=writer.take(),
            manifest=manifest.payload.digest,
            sources=sources.digest if sources else b"",
            initializer=initializer.digest if initializer else b"",
            resets_main=initializer is None and bool(uses.globals) and _needs_loky(function),
            live_references=live,
            next_reference=count,
            variable_names=caller_variables(),
        )
        places = writer.finish()
        payloads = [manifest.payload, *manifest.files, *writer.payloads.values()]
        payloads += filter(None, (sources, initializer))
        references = uses.references | manifest.uses.references
        parts = [each.digest for each in payloads], sorted(each._number for each in references)
        key = pickle.dumps((tuple(setup), places, parts))
        envelope = self._functions.get(key)
        if envelope is None:
            envelope = self._functions[key] = Envelope(tuple(setup), places, payloads, references)
        return envelope

    def _update_sources(self) -> Payload | None:
        """Returns the sources found after the bundle was made. A new one would restart processes."""
        sources = self._project.files.sources
        if self._bundle is None:
            files = {
                WORKER_FILE: worker_source(),
                PROJECT_FILE: json.dumps(sources, sort_keys=True),
            }
            files["generation"] = str(self._generation)
            if self._cloudpickle is not None:
                files.update(_cloudpickle_sources())
            bundle = json.dumps({"entry": WORKER_FILE, "files": files}, sort_keys=True)
            self._bundle = Payload(bundle.encode(), is_file=True)
            self._bundled_count = len(sources)
        elif len(sources) > self._source_count:
            later = {name: tuple(sources[name]) for name in list(sources)[self._bundled_count :]}
            self._later_sources = Payload(zlib.compress(pickle.dumps(later)))
        self._source_count = len(sources)
        return self._later_sources


def _is_small_atom(value: object) -> bool:
    return type(value) in ATOM_TYPES and sys.getsizeof(value) <= _SMALL_ATOM_BYTES_MAX


def _needs_loky(function: Any) -> bool:
    """Returns whether ProcessPoolExecutor could not run a function, while loky would copy it."""
    while isinstance(function, functools.partial):
        function = function.func
    if getattr(function, "__module__", None) == "joblib.parallel":
        return True
    is_local = isinstance(function, types.FunctionType) and definition_key(function) is None
    return is_local or "__file__" not in module_variables("__main__")


@functools.cache
def worker_source() -> str:
    """Returns the text of the file that the nodes run."""
    parts = {
        "objects": definition_key,
        "process": WorkerProcess,
        "observer": CallObserver,
        "saved": SavedFile,
        "worker": run_calls,
    }
    texts = [_WORKER_HEADER]
    for part, member in parts.items():
        text = inspect.getsource(sys.modules[member.__module__])
        # In the single-file client, each part is a section.
        section = re.search(rf"(?ms)^# ---- _executor_{part}\.py ----$(.*?)^# ---- ", text)
        imports = r"(?m)^(?:import .+|from \S+ import (?:\([^)]*\)|.+))\n"
        texts.append(section[1] if section else re.sub(imports, "", text))
    return "\n".join(texts)


def _cloudpickle_sources() -> dict[str, str]:
    """Its versions cannot read each other's pickles, so the nodes get this very copy."""
    sources = {}
    for name, module in list(sys.modules.items()):
        if name.split(".")[0] == "cloudpickle":
            ending = "/__init__.py" if hasattr(module, "__path__") else ".py"
            sources[name.replace(".", "/") + ending] = inspect.getsource(module)
    return sources


class _ResultUnpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        if name == _skein_class.__name__:
            return _skein_class
        if name == _skein_class_state.__name__:
            return _fill_new_class
        return super().find_class(module, name)


def _fill_new_class(target: type, state: Any) -> None:
    if target not in sent_classes:
        _skein_class_state(target, state)


def load_outcome(
    outcome: bytes, where: str, report: Callable[[Observations, dict[str, Any]], None]
) -> tuple[list[Any], BaseException | None]:
    """Returns the results of a task's calls, and the exception that ended them, if any.

    `report` receives the observations and the saved files, and raises to fail the task.
    """
    content = pickle.loads(outcome)
    if isinstance(content, bytes):
        content = pickle.loads(zlib.decompress(content))
    units, failure, notices, observations, saved = content
    results: list[Any] = []
    error: Any
    try:
        if observations or saved:
            report(Observations(*(observations or ([], []))), saved)
    except SkeinError as refusal:
        # A call's own exception matters more.
        if failure is None:
            return [], refusal
    try:
        for notice in notices:
            warnings.warn(notice, RuntimeWarning, stacklevel=1)
    except RuntimeWarning as refusal:
        return [], refusal
    try:
        for unit in units:
            results += _ResultUnpickler(io.BytesIO(unit)).load()
    except (Exception, SystemExit) as reason:
        error = CrashError(f"The result of {where} cannot be unpickled")
        error.__cause__ = reason
        return results, error
    if failure is None:
        return results, None
    pickled, summary, text, is_initializer = failure
    try:
        [error] = _ResultUnpickler(io.BytesIO(pickled)).load()
    except Exception:
        error = None
    if is_initializer:
        error = InitializerError(f"The executor's initializer failed: {summary}")
    elif not isinstance(error, BaseException):
        error = CallError(summary)
    explain_missing_file(error)
    error.__cause__ = RemoteTraceback(f"in {where}\n{text.rstrip()}")
    return results, error
