"""Decides which global variables a call needs, and notices when the caller changes them.

The client cannot know which values came from an import and which the caller has set since. It
sends them all, including functions and classes, and each process compares them with its own.
Variables that share a mutable object are pickled as one group, which keeps them aliases.
"""

from __future__ import annotations

import builtins
import collections
import dis
import functools
import io
import itertools
import logging
import os
import pickle
import threading
import types
import weakref
import zlib
from collections.abc import Callable, Collection, Iterable, Iterator
from typing import Any

from ._executor_objects import (
    ATOM_TYPES,
    UNBOUND,
    CodePickler,
    DigestWriter,
    ValueSnapshot,
    VariableKey,
    _skein_import,
    _skein_new,
    cell_value,
    definition_key,
    describe_settings,
    describe_value,
    is_class,
    is_random_generator,
    module_variables,
    read_variable,
    track_class,
)
from ._executor_payloads import Payload, Reference
from ._executor_process import VariableGroup, _skein_define, _skein_reference
from ._executor_sources import ProjectSources, is_unseeded_in_script
from ._joblib_arrays import reduce_memmap

#: Code that uses one of these can read a variable without naming it.
_REFLECTION = frozenset(
    "* __dict__ attrgetter eval exec getattr getmembers globals hasattr query vars".split()
)
#: A larger variable is sent only if some code can read it.
_UNUSED_LENGTH_MAX = 256
_MANIFESTS_MAX = 16
#: A larger group is a file of its own, which is not sent again when another variable changes.
_GROUP_IN_MANIFEST_BYTES_MAX = 64 * 1024
_METHOD_TYPES = (types.FunctionType, staticmethod, classmethod, property)

Reducer = Callable[[Any], Any]

#: The classes that have been pickled by value. A result must not overwrite their attributes.
sent_classes: weakref.WeakSet[type] = weakref.WeakSet()


class PickleUses:
    """What a process needs in order to load some pickles and run their code."""

    def __init__(self) -> None:
        self.modules: dict[str, None] = {}
        #: The submodules that code reaches as attributes, which must have been imported.
        self.submodules: set[str] = set()
        #: The global variables of `__main__`.
        self.globals: set[str] = set()
        #: All names in the code, including those of attributes.
        self.names: set[str] = set()
        self.references: set[Reference] = set()

    def add(self, other: PickleUses) -> None:
        self.modules.update(other.modules)
        self.submodules |= other.submodules
        self.globals |= other.globals
        self.names |= other.names
        self.references |= other.references


@functools.lru_cache(maxsize=1024)
def _uses_of_code(code: types.CodeType) -> PickleUses:
    uses, module = PickleUses(), ""
    uses.names.update(code.co_names)
    package = module_variables("__main__").get("__package__") or ""
    # A relative import starts from one of the packages around `__main__`.
    prefixes = ["", *itertools.accumulate(f"{part}." for part in package.split(".") if part)]
    for step in dis.get_instructions(code):
        if step.opname.endswith("_GLOBAL") or step.opname == "LOAD_NAME":
            uses.globals.add(step.argval)
        elif step.opname in ("IMPORT_NAME", "IMPORT_FROM"):
            module = step.argval if step.opname == "IMPORT_NAME" else module
            name = module if step.opname == "IMPORT_NAME" else f"{module}.{step.argval}".lstrip(".")
            uses.modules.update((prefix + name, None) for prefix in prefixes)
            uses.globals.add("__package__")
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            uses.add(_uses_of_code(constant))
    return uses


class SendingPickler(CodePickler):
    """Pickles for the nodes, and records what the pickle uses."""

    def __init__(
        self, file: Any, project: Project, uses: PickleUses, keys: Collection[VariableKey] = ()
    ) -> None:
        super().__init__(file, project.cloudpickle, keys)
        self._loaded = project.files.loaded
        self._uses = uses
        #: The project's functions and classes that were pickled by name.
        self.named: list[Any] = []
        is_main = any(module == "__main__" for module, _ in keys)
        self.reduce_first: Reducer | None = reduce_memmap if is_main else None

    def reduce_name(self, value: Any, key: VariableKey) -> Any:
        if key[0] == "__main__":
            self._require_cloudpickle(value)
            self._uses.globals.add(key[1].split(".")[0])
        elif key[0] in self._loaded:
            self._uses.modules[key[0]] = None
        else:
            return self._note_class(value, super().reduce_name(value, key))
        self.named.append(value)
        return NotImplemented

    def reduce_definition(self, value: Any, key: VariableKey) -> Any:
        if not is_class(value):
            reduced = self.reduce_value(value)
        elif self.cloudpickle is None:
            raise pickle.PicklingError("sending a class needs `pip install cloudpickle`")
        else:
            reduced = self._note_class(value, self._reduce_class(value))
        if reduced is NotImplemented or "." in key[1]:
            return reduced
        return _skein_define, (key, *reduced[:2]), *reduced[2:]

    def _reduce_class(self, value: type) -> Any:
        reduced = super().reduce_value(value)
        if reduced is not NotImplemented:
            return reduced
        # Only an importable class needs this private function. The public way, registering the
        # module, would affect the program's other threads.
        reducers = module_variables(self.cloudpickle.CloudPickler.__module__)
        if "_dynamic_class_reduce" not in reducers:
            raise pickle.PicklingError("this version of cloudpickle cannot send a module's class")
        return reducers["_dynamic_class_reduce"](value)

    def shares_globals(self, function: Any) -> bool:
        module = function.__globals__.get("__name__")
        if not super().shares_globals(function):
            return False
        if module == "__main__" or module in self._loaded:
            return True
        by_value: Any = getattr(self.cloudpickle, "list_registry_pickle_by_value", tuple)()
        return bool(self.keys) and not any(f"{module}.".startswith(f"{m}.") for m in by_value)

    def reduce_value(self, value: Any) -> Any:
        if self.reduce_first and (reduced := self.reduce_first(value)) is not NotImplemented:
            return reduced
        kind = type(value)
        if kind is Reference:
            self._uses.add(value._uses)
            self._uses.references.add(value)
            return _skein_reference, (value._number, value._payload.digest)
        if kind is _Recipe:
            return value.function, value.arguments
        if kind is types.FunctionType:
            self._require_cloudpickle(value)
            self._note_function(value)
        elif is_class(value):
            self._require_cloudpickle(value)
        elif kind is types.ModuleType:
            self._uses.modules[value.__name__] = None
            if not self.keys:
                self._uses.names.add("*")
        elif kind is io.TextIOWrapper and any(key[0] != "__main__" for key in self.keys):
            raise pickle.PicklingError("it is an open file")
        elif kind.__module__ in self._loaded:
            self._uses.modules[kind.__module__] = None
        return self._note_class(value, super().reduce_value(value))

    def _note_class(self, value: Any, reduced: Any) -> Any:
        if reduced is not NotImplemented and is_class(value):
            sent_classes.add(value)
            return track_class(value, reduced)
        return reduced

    def _note_function(self, function: Any) -> None:
        module, shares = function.__globals__.get("__name__"), self.shares_globals(function)
        if shares and module != "__main__":
            self._uses.modules[module] = None
            if module in self._loaded:
                self._uses.names.update(function.__code__.co_names)
            return
        uses = _uses_of_code(function.__code__)
        self._uses.modules.update(uses.modules)
        self._uses.names |= uses.names
        if shares:
            self._uses.globals |= uses.globals
        values = [function.__globals__.get(name) for name in uses.globals]
        values += map(cell_value, function.__closure__ or ())
        packages = [each.__name__ for each in values if type(each) is types.ModuleType]
        for package in packages:
            found = [f"{package}.{name}" for name in uses.names]
            found = [name for name in found if module_variables(name).get("__spec__")]
            packages += found
            self._uses.submodules.update(found)
            self._uses.modules.update(dict.fromkeys(found))

    def _require_cloudpickle(self, value: Any) -> None:
        is_local = value.__module__ == "__main__" or "<" in getattr(value, "__qualname__", "")
        if is_local and self.cloudpickle is None and not self.keys:
            raise pickle.PicklingError(
                f"{value.__qualname__} cannot be sent to the nodes, because they cannot import it."
                " Run `pip install cloudpickle`, or define it at the top level of another file"
            )


class _Recipe:
    """Stands for a value that each process makes for itself."""

    def __init__(self, function: Any, *arguments: Any) -> None:
        self.function = function
        self.arguments = arguments


class _FingerprintPickler(SendingPickler):
    """Ignores the state of a module's random generators, as drawing does not set a variable."""

    has_generator = False
    has_failed = False

    def reduce_value(self, value: Any) -> Any:
        reduced = super().reduce_value(value)
        if reduced is NotImplemented and is_random_generator(value):
            self.has_generator = True
            if all(module != "__main__" for module, _ in self.keys):
                return int, (id(value),)
        return reduced


class _Variable:
    """One version of a variable."""

    _versions = itertools.count()

    def __init__(self, project: Project, key: VariableKey, value: Any) -> None:
        self.key = key
        self.value = value
        self.version = next(self._versions)
        self.is_class = is_class(value) and definition_key(value) == key
        self.sent = project.recipe(key, value) or value
        self.snapshot = ValueSnapshot([value] if self.sent is value else [])
        self.uses = PickleUses()
        self._digest, pickler = self._fingerprint(project, self.uses)
        self.named = pickler.named
        self.has_generator = pickler.has_generator
        #: The mutable objects in it, by ID.
        self.parts: dict[int, Any] = {}
        if not pickler.has_failed and not self.is_class and value is not UNBOUND:
            memo: Any = pickler.memo
            self.parts = {id(each): each for _, each in memo.copy().values() if _is_mutable(each)}

    def is_current(self, project: Project) -> bool:
        return (
            read_variable(self.key) is self.value
            and all(map(definition_key, self.named))
            and self.snapshot.is_current()
            and (
                self.snapshot.is_complete
                or self._fingerprint(project, PickleUses())[0] == self._digest
            )
        )

    def _fingerprint(self, project: Project, uses: PickleUses) -> tuple[bytes, _FingerprintPickler]:
        file = DigestWriter()
        pickler = _FingerprintPickler(file, project, uses, [self.key])
        try:
            pickler.dump(self.sent)
        except Exception:
            # Pickling its group reports the error.
            pickler.has_failed = True
            return describe_settings(self.value).encode(), pickler
        return file.hash.digest(), pickler


def _is_mutable(value: object) -> bool:
    kind: Any = type(value)
    constant = (type, types.FunctionType, types.ModuleType, logging.Logger, Reference)
    return (
        kind.__hash__ in (None, object.__hash__)
        and not issubclass(kind, constant)
        and kind.__module__ not in ("typing", "dataclasses")
        and definition_key(value) is None
    )


class VariableManifest:
    """The modules and variables that some code can reach, as they are now."""

    def __init__(self, project: Project, roots: PickleUses) -> None:
        self.uses = PickleUses()
        self.uses.add(roots)
        self._variables: dict[VariableKey, _Variable] = {}
        self._namespaces: list[Any] = []
        modules = self._collect(project)
        variables = list(self._variables.values())
        self._groups = [project.group(members) for members in _alias_groups(variables)]
        imports = [name for name in modules if name in project.files.loaded]
        groups = [tuple(group.record) for group in self._groups]
        content = pickle.dumps((imports, sorted(self.uses.submodules), groups))
        self.payload = Payload(zlib.compress(content, 1))
        self.files = [group.file for group in self._groups if group.file]
        plain = [each.value for each in variables if each.snapshot.is_complete]
        self._snapshot = ValueSnapshot(plain, self._namespaces)
        self._opaque = [each for each in variables if not each.snapshot.is_complete]
        self._globals = {name: read_variable(("__main__", name)) for name in self.uses.globals}

    def is_current(self, project: Project) -> bool:
        main = module_variables("__main__")
        return (
            all(main.get(name, UNBOUND) is value for name, value in self._globals.items())
            and self._snapshot.is_current()
            and all(each.is_current(project) for each in self._opaque)
        )

    def _collect(self, project: Project) -> list[str]:
        """Adds variables and modules until they use no further ones. Returns the modules."""
        uses, files = self.uses, project.files
        modules: list[str] = []
        size = None
        while size != (size := (len(uses.modules), len(uses.globals), len(uses.names))):
            for name in sorted(uses.globals):
                if name in module_variables("__main__") or not hasattr(builtins, name):
                    self._add(project, ("__main__", name))
            for module in itertools.chain.from_iterable(map(files.locate, list(uses.modules))):
                if module not in modules:
                    modules.append(module)
                    self._namespaces.append(module_variables(module))
                    uses.modules.update(dict.fromkeys(files.outline(module).imports))
                    uses.names |= files.outline(module).names
            reads_all = not _REFLECTION.isdisjoint(uses.names)
            for module in modules:
                for name, value in project.entries((module, ""), module_variables(module)):
                    if _is_module_metadata(name):
                        continue
                    if reads_all or name in uses.names or _is_cheap(value, _UNUSED_LENGTH_MAX):
                        self._add(project, (module, name))
        return modules

    def _add(self, project: Project, key: VariableKey) -> None:
        if key in self._variables:
            return
        variable = self._variables[key] = project.variable(key)
        self.uses.add(variable.uses)
        if variable.is_class:
            attributes = vars(variable.value)
            self._namespaces.append(attributes)
            for name, value in project.entries(key, attributes):
                if _is_class_setting(name, value) and name not in attributes.get(
                    "_member_map_", ()
                ):
                    self._add(project, (key[0], f"{key[1]}.{name}"))


def _is_module_metadata(name: str) -> bool:
    """Returns whether Python itself maintains a variable."""
    fields = "name doc package loader spec path file cached builtins annotations warningregistry"
    return name.startswith("__") and name.strip("_") in (*fields.split(), "annotate")


def _is_class_setting(name: str, value: object) -> bool:
    """Returns whether an attribute is a method or data, and not the work of a metaclass."""
    if name.startswith("_") and name.endswith("_"):
        return type(value) is types.FunctionType and name.startswith("__")
    if type(value) in _METHOD_TYPES:
        return True
    return name != "_abc_impl" and not hasattr(type(value), "__get__")


def _is_cheap(value: Any, length: int) -> bool:
    kind = type(value)
    if kind in (dict, list, set, tuple, frozenset):
        items = value.values() if kind is dict else value
        return len(value) <= length and all(_is_cheap(each, length // 4) for each in items)
    if kind in (str, bytes):
        return len(value) <= _UNUSED_LENGTH_MAX
    return kind in ATOM_TYPES or kind is object or definition_key(value) is not None


def _alias_groups(variables: list[_Variable]) -> Iterable[list[_Variable]]:
    groups = {variable: [variable] for variable in variables}
    owners: dict[int, _Variable] = {}
    for variable in variables:
        for owner in {owners.setdefault(part, variable) for part in variable.parts}:
            if groups[owner] is not groups[variable]:
                merged = sorted(groups[owner] + groups[variable], key=lambda each: each.key)
                groups.update(dict.fromkeys(merged, merged))
    return {id(group): group for group in groups.values()}.values()


class _PickledGroup:
    def __init__(self, project: Project, members: list[_Variable]) -> None:
        keys, first, problem = [each.key for each in members], members[0], ""
        buffer = io.BytesIO()
        try:
            SendingPickler(buffer, project, PickleUses(), keys).dump([m.sent for m in members])
        except Exception as error:
            # A process gets a value of its own only from an import or an initializer.
            if first.key[0] == "__main__" and project.cloudpickle and not project.has_initializer:
                raise
            buffer, problem = io.BytesIO(), str(error) or repr(error)
        payload = Payload(buffer.getvalue())
        self.file = payload if len(payload.data) > _GROUP_IN_MANIFEST_BYTES_MAX else None
        self.record = VariableGroup(
            versions={each.key: each.version for each in members},
            data=b"" if self.file else payload.data,
            file=payload.digest if self.file else b"",
            problem=problem,
            description=(describe_settings if problem else describe_value)(first.value),
            is_class=first.is_class,
            has_generator=any(each.has_generator for each in members),
            may_be_reseeded=any(
                each.has_generator and project.files.may_reseed(each.key[1]) for each in members
            ),
            is_constant=type(first.value) in ATOM_TYPES or first.sent is not first.value,
            varies_with=project.varies_with(first),
        )


class Project:
    """The caller's modules and variables, as far as one executor has seen them."""

    def __init__(self, cloudpickle: Any, has_initializer: bool) -> None:
        self.cloudpickle = cloudpickle
        self.has_initializer = has_initializer
        self.files = ProjectSources()
        self._variables: dict[VariableKey, _Variable] = {}
        self._names: dict[VariableKey, dict[str, object]] = collections.defaultdict(dict)
        self._groups: dict[VariableKey, _PickledGroup] = {}
        self._manifests: dict[object, VariableManifest] = {}

    def refresh(self) -> None:
        if self.files.refresh():
            self._manifests.clear()

    def manifest(self, uses: PickleUses) -> VariableManifest:
        roots = PickleUses()
        roots.add(uses)
        # A remembered manifest must not keep a call's references alive.
        roots.references.clear()
        key = tuple(map(frozenset, (uses.modules, uses.submodules, uses.globals, uses.names)))
        manifest = self._manifests.get(key)
        if manifest is None or not manifest.is_current(self):
            if len(self._manifests) >= _MANIFESTS_MAX:
                self._manifests.clear()
            manifest = self._manifests[key] = VariableManifest(self, roots)
        return manifest

    def entries(self, owner: VariableKey, namespace: Any) -> Iterator[tuple[str, Any]]:
        """Yields the variables of a module or class, including those that have been deleted."""
        names = self._names[owner]
        names.update(dict.fromkeys(namespace.copy()))
        for name in list(names):
            if isinstance(name, str) and "." not in name:
                yield name, namespace.get(name, UNBOUND)

    def variable(self, key: VariableKey) -> _Variable:
        known = self._variables.get(key)
        if known is None or not known.is_current(self):
            if known is not None:
                self._manifests.clear()
            known = self._variables[key] = _Variable(self, key, read_variable(key))
        return known

    def group(self, members: list[_Variable]) -> _PickledGroup:
        known = self._groups.get(members[0].key)
        if known is None or known.record.versions != {each.key: each.version for each in members}:
            known = self._groups[members[0].key] = _PickledGroup(self, members)
        return known

    def varies_with(self, variable: _Variable) -> str:
        """Returns the function to name in a warning that all processes get the same value."""
        module, name = variable.key
        # No process imports the script, so none can confirm that its seeded data is the same.
        is_data = module == "__main__" and type(variable.value) not in ATOM_TYPES
        if is_data or variable.sent is not variable.value:
            return ""
        origin = self.files.varying_origin(module, name)
        return origin if origin and not self.files.may_reseed(name) else ""

    def recipe(self, key: VariableKey, value: Any) -> _Recipe | None:
        """Returns how a process makes a value that must not be copied."""
        module, name = key
        if type(value) is type(threading.Lock()):
            return _Recipe(_skein_new, "threading", "Lock")
        if type(value) is type(threading.RLock()):
            return _Recipe(_skein_new, "threading", "RLock")
        if type(value) is int and value == os.getpid():
            if self.files.varying_origin(module, name) == "getpid":
                return _Recipe(_skein_new, "os", "getpid")
        if module != "__main__":
            origin = self.files.outline(module).origins.get(name)
            if origin and origin[0] not in (*self.files.loaded, "__main__"):
                if type(value) is not types.ModuleType and read_variable(origin) is value:
                    return _Recipe(_skein_import, *origin)
        elif is_random_generator(value) and is_unseeded_in_script(name):
            is_modern = type(value).__name__ == "Generator"
            maker = "default_rng" if is_modern else type(value).__name__
            return _Recipe(_skein_new, type(value).__module__, maker)
        return None
