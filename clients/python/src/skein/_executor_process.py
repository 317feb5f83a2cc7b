"""What a process on a node keeps between the calls of its SkeinExecutor."""

from __future__ import annotations

import contextlib
import importlib
import importlib.machinery
import importlib.util
import io
import os
import pickle
import re
import sys
import types
import zlib
from collections.abc import Iterator
from typing import Any, NamedTuple

from ._executor_objects import (
    _CACHED_FUNCTION,
    ATOM_TYPES,
    UNBOUND,
    CodePickler,
    DigestWriter,
    ValueSnapshot,
    VariableKey,
    attributes_of,
    cell_value,
    definition_key,
    describe_settings,
    is_class,
    is_random_generator,
    module_variables,
    read_variable,
)


class VariableGroup(NamedTuple):
    """Variables that share mutable objects, or a single variable."""

    #: A version changes whenever the caller changes the variable.
    versions: dict[VariableKey, int]
    #: The pickled list of the values, or else the digest of the payload that has it.
    data: bytes
    file: bytes
    #: Why it cannot be pickled, or "".
    problem: str
    #: A description of the first variable, which is empty if that does not exist.
    description: str
    is_class: bool
    has_generator: bool
    may_be_reseeded: bool
    is_constant: bool
    #: The function from which each process of a local pool would get its own value, or "".
    varies_with: str


class NodeUnpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        if name.startswith("_skein_") and name in globals():
            return globals()[name]
        this_process.require((module, name.split(".")[0]))
        this_process.require((module, name))
        return super().find_class(module, name)


class _ComparingPickler(CodePickler):
    """Gives equal values equal pickles, whatever their file names and random states are."""

    def persistent_id(self, value: Any) -> Any:
        kind = type(value)
        if kind is str:
            return sys.intern(value)
        if kind in (set, frozenset) and ATOM_TYPES.issuperset(map(type, value)):
            return [kind.__name__, *sorted(value, key=repr)]
        if kind is types.CodeType:
            names = value.co_names, value.co_varnames, value.co_freevars, value.co_argcount
            return [value.co_code.hex(), repr(names), *value.co_consts]
        return list(value) if kind is tuple and ATOM_TYPES.issuperset(map(type, value)) else None

    def reduce_value(self, value: Any) -> Any:
        if is_random_generator(value) or type(value).__module__ == "_thread":
            return str, (type(value).__name__,)
        return super().reduce_value(value)


class _ProjectLoader(importlib.machinery.SourceFileLoader):
    def get_source(self, fullname: str) -> str:
        return str(this_process.sources[fullname][0])

    def exec_module(self, module: types.ModuleType) -> None:
        # Tools that read or cache a function's source need a file that exists.
        file = self.path if os.path.isfile(self.path) else this_process.copy_path(self.name)
        try:
            exec(compile(self.get_source(self.name), file, "exec", dont_inherit=True), vars(module))
        except (Exception, SystemExit) as error:
            if not this_process.take_by_value(module, error):
                raise
        else:
            if file != self.path and "__file__" in self.get_source(self.name):
                this_process.warn(
                    f"The module {self.name} uses __file__, but a node does not have the files in"
                    f" {os.path.dirname(self.path)}. Pass data as arguments or with `put`"
                )
        this_process.note_import(self.name)


class WorkerProcess:
    def __init__(self) -> None:
        self.cloudpickle: Any = None
        self.directory = ""
        #: The names in the executor's `env`.
        self.env_names: list[str] = []
        #: The text, the caller's path and whether it is a package, for each project module.
        self.sources: dict[str, Any] = {}
        #: The current task's payloads by digest, as their bytes or their paths.
        self.payloads: dict[bytes, bytes | str] = {}
        #: The values from `put`, by number.
        self.values: dict[int, Any] = {}
        #: The CPU time spent on loading large data again for each call of a chunk.
        self.copying_seconds = 0.0
        self.is_initialized = False
        self.initializer_error: BaseException | None = None
        #: Each warning, and whether the caller has been sent it.
        self._warnings: dict[str, bool] = {}
        self._manifest = b""
        self._imports: list[str] = []
        self._groups: list[VariableGroup] = []
        self._pending: dict[VariableKey, VariableGroup] = {}
        self._versions: dict[VariableKey, int] = {}
        #: The variables that the initializer has changed.
        self._pinned: set[VariableKey] = set()
        #: The cached functions that the initializer has called, whose results it may have changed.
        self._pinned_caches: set[Any] = set()
        #: The fingerprints after the import, for modules that the caller had not imported yet.
        self._imported: dict[VariableKey, object] = {}
        #: The immutable values that were assigned last, which need not be loaded again.
        self._constants: dict[VariableKey, Any] = {}

    def warn(self, text: str) -> None:
        self._warnings.setdefault(text, False)

    def take_warnings(self) -> list[str]:
        texts = [text for text, is_sent in self._warnings.items() if not is_sent]
        self._warnings = dict.fromkeys(self._warnings, True)
        return texts

    def open(self, digest: bytes) -> Any:
        payload = self.payloads[digest]
        return open(payload, "rb") if isinstance(payload, str) else io.BytesIO(payload)

    def load_compressed(self, digest: bytes) -> Any:
        with self.open(digest) as file:
            return pickle.loads(zlib.decompress(file.read()))

    # Modules

    def add_sources(self, sources: dict[str, Any]) -> None:
        """Also writes the files, for tracebacks and for the processes that a call starts."""
        for name in sources.keys() - self.sources.keys():
            self.sources[name] = sources[name]
            os.makedirs(os.path.dirname(self.copy_path(name)), exist_ok=True)
            with open(self.copy_path(name), "w", encoding="utf-8") as file:
                file.write(sources[name][0])
            importlib.invalidate_caches()

    def copy_path(self, name: str) -> str:
        ending = os.sep + "__init__.py" if self.sources[name][2] else ".py"
        return os.path.join(self.directory, *name.split(".")) + ending

    def find_spec(self, name: str, path: object = None, target: object = None) -> Any:
        if name not in self.sources:
            return None
        # With the caller's path, files beside the code are those of a shared file system, and
        # calls leave none in this process's copy.
        _, file, is_package = self.sources[name]
        loader = _ProjectLoader(name, file)
        spec: Any = importlib.util.spec_from_file_location(name, file, loader=loader)
        directories = [os.path.dirname(file), os.path.dirname(self.copy_path(name))]
        spec.submodule_search_locations = directories if is_package else None
        return spec

    def take_by_value(self, module: types.ModuleType, error: BaseException) -> bool:
        """Completes a module whose import has failed with the caller's variables, if it has any."""
        name = module.__name__
        if name not in self._imports:
            return False
        self.warn(
            f"The module {name} cannot be imported on a node ({type(error).__name__}: {error}),"
            " so its contents are pickled by value"
        )

        def supply(attribute: str) -> Any:
            self.require((name, attribute))
            if attribute not in vars(module):
                raise AttributeError(f"module {name!r} has no attribute {attribute!r}") from error
            return vars(module)[attribute]

        # The module that is importing this one needs its variables before their turn.
        vars(module).setdefault("__getattr__", supply)
        return True

    def note_import(self, module: str) -> None:
        if module not in self._imports:
            for name, value in list(module_variables(module).items()):
                if not name.startswith("__") and definition_key(value) is None:
                    self._imported[module, name] = self._fingerprint({(module, name): value})

    # Variables

    def synchronize(self, manifest: bytes) -> None:
        """Imports a task's modules, and sets the variables that the caller has changed."""
        if manifest == self._manifest:
            return
        self._manifest = b""
        self._imports, submodules, groups = self.load_compressed(manifest)
        self._groups = [VariableGroup(*fields) for fields in groups]
        self._apply_all(self._groups, [*self._imports, *submodules])
        self._manifest = manifest

    @contextlib.contextmanager
    def keeping_main(self) -> Iterator[None]:
        """Restores the variables of `__main__` after a block that works on copies of them."""
        variables = module_variables("__main__")
        before = variables.copy()
        try:
            yield
        finally:
            # Functions and classes are updated in place, so their aliases must stay the copies.
            for group in self._groups:
                for module, name in group.versions if len(group.versions) > 1 else ():
                    if module == "__main__" and name in variables:
                        before[name] = variables[name]
            variables.update(before)
            for name in variables.keys() - before.keys():
                del variables[name]

    def reset_main(self) -> None:
        """Gives the next call its own copy of the variables of `__main__`."""
        groups = [
            group
            for group in self._groups
            if not group.is_class and all(module == "__main__" for module, _ in group.versions)
        ]
        for group in groups:
            for key in group.versions:
                if not group.is_constant or read_variable(key) is not self._constants.get(key):
                    self._versions[key] = -1
        self._apply_all(groups, [])

    @contextlib.contextmanager
    def pinning(self) -> Iterator[None]:
        """Protects the variables and caches that the block changes from being overwritten later."""
        before = {key: read_variable(key) for key in self._versions}
        snapshots = {key: ValueSnapshot([attributes_of(value)]) for key, value in before.items()}
        modules = ["__main__", *self.sources]
        usage = {function: function.cache_info() for function in _cached_functions(modules)}
        yield
        for function in _cached_functions(modules):
            if function.cache_info().currsize and function.cache_info() != usage.get(function):
                self._pinned_caches.add(function)
        for key, value in before.items():
            if read_variable(key) is not value or not snapshots[key].is_current():
                self._pinned.add(key)

    def _apply_all(self, groups: list[VariableGroup], imports: list[str]) -> None:
        self._pending = {key: group for group in groups for key in group.versions}
        try:
            for name in imports:
                importlib.import_module(name)
            for key in list(self._pending):
                self.require(key)
        finally:
            self._pending = {}

    def require(self, key: VariableKey) -> None:
        """Brings a variable up to date. Unpickling one calls this for those that it refers to."""
        group = self._pending.get(key)
        if group is None:
            return
        for module, name in group.versions:
            importlib.import_module(module)
            self.require((module, name.rpartition(".")[0]))
        if key not in self._pending:
            return
        # In a cycle, a class is loaded a second time, and cloudpickle returns the same object.
        if not group.is_class:
            self._settle(group)
        if any(self._versions.get(each) != version for each, version in group.versions.items()):
            try:
                self._apply(group)
            except Exception as error:
                if key[0] == "__main__" and not group.problem:
                    raise
                self.warn(f"Your value of {'.'.join(key)} cannot be sent to the nodes: {error}")
            self._versions.update(group.versions)
        self._settle(group)

    def _settle(self, group: VariableGroup) -> None:
        for key in group.versions:
            self._pending.pop(key, None)

    def define(self, key: VariableKey, value: Any) -> None:
        """Binds a function or class before its attributes are loaded, which may refer to it."""
        if is_class(value) or read_variable(key) is UNBOUND:
            self._pending.pop(key, None)
            module_variables(key[0])[key[1]] = value

    def _apply(self, group: VariableGroup) -> None:
        own = {key: read_variable(key) for key in group.versions}
        first = next(iter(own))
        known = [key for key in own if key in self._versions]
        is_changed = any(self._versions[key] != group.versions[key] for key in known)
        if is_changed and not self._pinned.isdisjoint(own):
            self.warn(f"Your change of {'.'.join(first)} is ignored, as the initializer has set it")
            is_changed = False
        # The version -1 only asks for a new copy of the same value.
        if is_changed and all(self._versions[key] != -1 for key in known):
            self._clear_caches(first)
        if not group.description:
            if is_changed:
                _write_variable(first, UNBOUND)
            return
        if group.is_class or group.problem:
            if not is_changed and describe_settings(own[first]) == group.description:
                return
            if group.problem:
                raise pickle.PicklingError(group.problem)
        with self.open(group.file) if group.file else io.BytesIO(group.data) as file:
            values = dict(zip(own, NodeUnpickler(file).load()))
        if group.is_class:
            # Its attributes may have changed since the class was pickled.
            inside = [key for key in self._versions if key[1].startswith(f"{first[1]}.")]
            self._versions.update((key, -1) for key in inside if key[0] == first[0])
        elif not is_changed:
            values = self._first_values(own, values, known)
            self._warn_of_conflicts(group, values)
        for key, value in values.items():
            _write_variable(key, value)
            if group.is_constant:
                self._constants[key] = value
        if group.has_generator and len(values) == len(own):
            self.warn(
                f"{'.'.join(first)} holds a random generator that is copied to the nodes, so calls"
                " may draw the same numbers. Create it in the call or in an initializer"
            )

    def _clear_caches(self, changed: VariableKey) -> None:
        """Empties each `lru_cache`, whose results may come from the old value of a variable."""
        modules = ["__main__"] if changed[0] == "__main__" else ["__main__", *self.sources]
        for function in _cached_functions(modules):
            if function not in self._pinned_caches:
                function.cache_clear()
                continue
            name = f"{function.__module__}.{getattr(function, '__qualname__', 'a function')}"
            self.warn(
                f"The cache of {name} is kept, as the initializer has used it. If its results"
                f" depend on {'.'.join(changed)}, which you have changed, use a new executor"
            )

    def _warn_of_conflicts(self, group: VariableGroup, assigned: dict[VariableKey, Any]) -> None:
        """Reports the cases in which either the import's value or the caller's may be wanted."""
        module, name = next(iter(group.versions))
        if group.varies_with and assigned and not group.has_generator:
            self.warn(
                f"{module}.{name} comes from {group.varies_with}(), but has your value in every"
                " process. If they need different values, such as seeds, set it in an initializer"
            )
        if module not in self.sources:
            return
        if group.may_be_reseeded and not assigned:
            self.warn(
                f"Each process has its own random generator in {module}.{name}, so seeding it has"
                " an effect only in a call or in an initializer"
            )
        text = self.sources[module][0] if assigned else ""
        assignments = re.findall(rf"\b{re.escape(name)} *(?::[^=\n]+)?= *(.*)", text)
        if len(assignments) == 1 and re.fullmatch(r"[-\d._]+|True|False|None", assignments[0]):
            return
        for variable in self.env_names:
            if f'"{variable}"' in text or f"'{variable}'" in text:
                self.warn(
                    f"{module}.{name} has your value on the nodes, even if the import derives it"
                    f" from {variable}. Read {variable} in a call or in an initializer"
                )

    def _first_values(
        self, own: dict[VariableKey, Any], sent: dict[VariableKey, Any], known: list[VariableKey]
    ) -> dict[VariableKey, Any]:
        """Returns what to assign when a group has variables that have not been sent before."""
        present = {key: value for key, value in own.items() if value is not UNBOUND}
        kept = known or [key for key in present if self._is_own_work(key, sent[key])]
        if not kept and present:
            if self._fingerprint(present) == self._fingerprint({key: sent[key] for key in present}):
                kept = list(present)
        if not kept:
            return sent
        # The other variables must share the objects of those that stay.
        counterparts: dict[int, Any] = {}
        for key in kept:
            _pair_objects(sent[key], own[key], counterparts)
        return {key: _substitute(sent[key], counterparts) for key in sent if key not in kept}

    def _is_own_work(self, key: VariableKey, sent: Any) -> bool:
        """Returns whether any difference from the caller's value was made in this process."""
        if key[0] == "__main__":
            return "." not in key[1] and not key[1].startswith("__")
        return key in self._imported and self._imported[key] == self._fingerprint({key: sent})

    def _fingerprint(self, values: dict[VariableKey, Any]) -> object:
        file = DigestWriter()
        try:
            _ComparingPickler(file, self.cloudpickle, values).dump(list(values.values()))
        except Exception:
            return object()
        return file.hash.digest()


def _cached_functions(modules: list[str]) -> Iterator[Any]:
    """Yields each `lru_cache` that the modules define, also below other decorators."""
    for module in modules:
        pending, seen = list(module_variables(module).values()), set()
        while pending:
            value = pending.pop()
            if id(value) in seen:
                continue
            seen.add(id(value))
            if is_class(value):
                pending += vars(value).values()
            elif type(value) in (staticmethod, classmethod):
                pending.append(value.__func__)
            elif type(value) is property:
                pending.append(value.fget)
            elif type(value) is types.FunctionType:
                pending.append(getattr(value, "__wrapped__", None))
            elif type(value) is _CACHED_FUNCTION and getattr(value, "__module__", "") == module:
                yield value


def _members_of(value: Any) -> dict[Any, Any]:
    value = attributes_of(value)
    if type(value) in (list, tuple):
        return dict(enumerate(value))
    return dict(value) if issubclass(type(value), dict) else {}


def _pair_objects(copy: Any, original: Any, originals: dict[int, Any]) -> None:
    """Records which object of this process each part of an unpickled copy stands for."""
    pending = [(copy, original)]
    while pending:
        copy, original = pending.pop()
        kind = type(copy)
        if kind not in ATOM_TYPES and kind is type(original) and id(copy) not in originals:
            originals[id(copy)] = original
            copies, members = _members_of(copy), _members_of(original)
            pending += [(each, members[key]) for key, each in copies.items() if key in members]


def _substitute(value: Any, originals: dict[int, Any]) -> Any:
    """Replaces the copies in an unpickled value by the objects that they stand for."""
    if type(value) in ATOM_TYPES or id(value) in originals:
        return originals.get(id(value), value)
    if type(value) is tuple:
        return tuple(_substitute(each, originals) for each in value)
    originals[id(value)] = value
    if type(value) is types.FunctionType:
        value.__defaults__ = _substitute(value.__defaults__, originals)
        value.__kwdefaults__ = _substitute(value.__kwdefaults__, originals)
    for key, member in _members_of(value).items():
        if (replaced := _substitute(member, originals)) is not member:
            attributes_of(value)[key] = replaced
    return value


def _write_variable(key: VariableKey, value: Any) -> None:
    own = read_variable(key)
    path, _, name = key[1].rpartition(".")
    owner = read_variable((key[0], path)) if path else sys.modules[key[0]]
    if value is own:
        return
    if value is UNBOUND:
        delattr(owner, name)
    elif (
        type(own) is type(value) is types.FunctionType
        and definition_key(own) == key == (value.__module__, value.__qualname__)
        and own.__code__ == value.__code__
    ):
        # Other modules may have imported this function, so it keeps its identity.
        for field in ("__defaults__", "__kwdefaults__", "__dict__"):
            setattr(own, field, getattr(value, field))
        for cell, content in zip(own.__closure__ or (), map(cell_value, value.__closure__ or ())):
            if content is not UNBOUND:
                cell.cell_contents = own if content is value else content
    else:
        setattr(owner, name, value)


def _skein_define(key: VariableKey, make: Any, arguments: Any) -> Any:
    value = make(*arguments)
    this_process.define(key, value)
    return value


def _skein_reference(number: int, digest: bytes) -> Any:
    if number not in this_process.values:
        with this_process.open(digest) as file:
            this_process.values[number] = NodeUnpickler(file).load()
    return this_process.values[number]


this_process = WorkerProcess()
