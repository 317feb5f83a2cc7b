"""Pickles functions and arguments for the nodes, and unpickles what comes back."""

from __future__ import annotations

import importlib
import importlib.machinery
import inspect
import io
import json
import os
import pickle
import sys
import sysconfig
import threading
import types
from collections.abc import Callable, Iterable
from concurrent.futures.process import BrokenProcessPool
from typing import Any

from ._errors import SkeinError
from ._executor_worker import worker_source

WORKER_FILE = "skein_executor.py"

#: cloudpickle's list of modules to pickle by value is global.
_by_value_lock = threading.RLock()


class CallError(SkeinError):
    """A call failed without an exception that could be raised here.

    Its process crashed, its run was cancelled, or its exception cannot be unpickled.
    """


class InitializerError(BrokenProcessPool):
    """The executor's initializer raised an exception in one of its processes."""


class Reference:
    """The result of `SkeinExecutor.put`. Calls receive the value in its place."""

    def __init__(self, data: bytes) -> None:
        self._data = data

    def __reduce__(self) -> tuple[Any, ...]:
        return pickle.loads, (self._data,)


class RemoteTraceback(Exception):
    """The traceback on the node, as text. It is the `__cause__` of a call's exception."""


class CallPickler:
    """Pickles with cloudpickle if it is installed, and otherwise with the standard library."""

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
        self._files = {WORKER_FILE: worker_source()}
        if self._cloudpickle is not None:
            # Its versions cannot read each other's pickles, so the nodes get this very copy.
            names = [name for name in list(sys.modules) if name.split(".")[0] == "cloudpickle"]
            self._files.update(_sources_of([sys.modules[name] for name in names]))
        self._modules_seen = 0
        self._local: list[types.ModuleType] = []
        self._bundle = b""

    def dumps(self, value: object) -> bytes:
        if self._cloudpickle is None:
            buffer = io.BytesIO()
            _ByNamePickler(buffer, pickle.HIGHEST_PROTOCOL).dump(value)
            return buffer.getvalue()
        with _by_value_lock:
            self._find_local_modules()
            registered = self._cloudpickle.list_registry_pickle_by_value()
            added = [
                module
                for module in self._local
                if module.__name__ not in registered and module.__name__ in sys.modules
            ]
            for module in added:
                self._cloudpickle.register_pickle_by_value(module)
            try:
                return bytes(self._cloudpickle.dumps(value))
            finally:
                for module in added:
                    self._cloudpickle.unregister_pickle_by_value(module)

    def bundle(self) -> bytes:
        """Returns the code that the nodes need. While it stays the same, processes stay warm."""
        files = self._files
        if self._cloudpickle is None:
            # Functions are pickled by name, so their files travel too.
            with _by_value_lock:
                self._find_local_modules()
            files = {**_sources_of(self._local), **files}
        elif self._bundle:
            return self._bundle
        bundle = json.dumps({"entry": WORKER_FILE, "files": files}, sort_keys=True).encode()
        if bundle != self._bundle:
            self._bundle = bundle
        return self._bundle

    def _find_local_modules(self) -> None:
        if len(sys.modules) != self._modules_seen:
            self._modules_seen, self._local = len(sys.modules), _local_modules()


class _ByNamePickler(pickle.Pickler):
    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, (type, types.FunctionType)) and (
            value.__module__ == "__main__" or "<" in value.__qualname__
        ):
            raise pickle.PicklingError(
                f"{value.__qualname__} cannot be sent to the nodes, because they cannot import it."
                " Run `pip install cloudpickle`, or define it at the top level of another file"
            )
        return NotImplemented


def _local_modules() -> list[types.ModuleType]:
    """Returns the user's own modules, which are neither installed nor part of Python."""
    standard = tuple(
        os.path.join(resolve(sysconfig.get_path(name)), "")
        for name in ("stdlib", "platstdlib")
        for resolve in (os.path.abspath, os.path.realpath)
    )
    extensions = tuple(importlib.machinery.EXTENSION_SUFFIXES)
    excluded = {"__main__", "__mp_main__", "cloudpickle", __name__.split(".")[0]}
    found = []
    for name, module in list(sys.modules.items()):
        if not issubclass(type(module), types.ModuleType):
            continue
        # An ordinary attribute lookup would make a lazy module load itself.
        attributes = object.__getattribute__(module, "__dict__")
        file = attributes.get("__file__")
        if not isinstance(file, str) or attributes.get("__name__") != name:
            continue
        if file.endswith(extensions):
            # Native code cannot be pickled, so its whole package must be installed on the nodes.
            excluded.add(name.split(".")[0])
        is_installed = not {"site-packages", "dist-packages"}.isdisjoint(file.split(os.sep))
        if file.endswith(".py") and not is_installed and not file.startswith(standard):
            found.append(module)
    return [module for module in found if module.__name__.split(".")[0] not in excluded]


def _sources_of(modules: list[types.ModuleType]) -> dict[str, str]:
    """Returns the modules' sources, by the paths from which they can be imported."""
    sources = {}
    for module in modules:
        ending = "/__init__.py" if hasattr(module, "__path__") else ".py"
        try:
            source = inspect.getsource(module)
        except OSError:
            # An empty file has no source.
            if not os.path.isfile(module.__file__ or ""):
                continue
            source = ""
        sources[module.__name__.replace(".", "/") + ending] = source
    return sources


def load_outcome(outcome: bytes, where: str) -> tuple[list[Any], BaseException | None]:
    """Returns the results of a task's calls, and the exception that ended them, if any."""
    results, failure = pickle.loads(outcome)
    if failure is None:
        return results, None
    pickled, summary, text = failure
    try:
        error = pickle.loads(pickled)
    except Exception:
        error = None
    if not isinstance(error, BaseException):
        error = CallError(summary)
    error.__cause__ = RemoteTraceback(f"in {where}\n{text.rstrip()}")
    return results, error
