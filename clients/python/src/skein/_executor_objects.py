"""Inspects and pickles Python objects, both in the client and on the nodes.

Pickles refer to the functions named `_skein_*`. Each side resolves them to its own copy.
"""

from __future__ import annotations

import contextlib
import functools
import hashlib
import importlib
import io
import itertools
import marshal
import operator
import pickle
import sys
import types
import weakref
from collections.abc import Collection, Iterable, Iterator
from typing import Any, TypeVar

#: A module's name, and the qualified name of a variable or a class attribute in it.
VariableKey = tuple[str, str]

ATOM_TYPES = frozenset({type(None), bool, int, float, complex, str, bytes})
#: The value of a variable that does not exist.
UNBOUND = object()
_CACHED_FUNCTION: Any = type(functools.lru_cache(abs))
_DEFINITION_TYPES: Any = (type, types.FunctionType, _CACHED_FUNCTION, TypeVar)
_FUNCTION_PARTS = operator.attrgetter("__code__", "__defaults__", "__kwdefaults__")
_FUNCTION_FIELDS = ("__name__", "__qualname__", "__module__", "__doc__", "__dict__")
#: The pickles of these types, and of the types in these modules, do not change.
_CONSTANT_TYPES = (object, range, types.ModuleType, types.GenericAlias)
_CONSTANT_MODULES = ("re", "typing", "pathlib", "datetime", "dataclasses", "__future__")
#: Every process has its own instance of these, so a copy would be wrong.
_PROCESS_OBJECTS = (("random", "_inst"), ("numpy.random.mtrand", "_rand"), ("os", "environ"))

#: The classes that have been pickled by value, by the IDs that cloudpickle has given them.
_classes_by_id: weakref.WeakValueDictionary[str, type] = weakref.WeakValueDictionary()


def module_variables(name: str) -> dict[str, Any]:
    module = sys.modules.get(name)
    if not issubclass(type(module), types.ModuleType):
        return {}
    # An ordinary attribute lookup would make a lazy module load itself.
    variables: dict[str, Any] = object.__getattribute__(module, "__dict__")
    return variables


def read_variable(key: VariableKey) -> Any:
    first, *rest = key[1].split(".")
    value = module_variables(key[0]).get(first, UNBOUND)
    for name in rest:
        value = vars(value).get(name, UNBOUND) if is_class(value) else UNBOUND
    return value


def is_class(value: object) -> bool:
    # Unlike `isinstance`, this does not evaluate a lazy proxy.
    return issubclass(type(value), type)


def definition_key(value: Any) -> VariableKey | None:
    """Returns the name under which a function or class can be found, if there is one."""
    if not issubclass(type(value), _DEFINITION_TYPES):
        return None
    key = value.__module__, getattr(value, "__qualname__", getattr(value, "__name__", ""))
    found = read_variable(key)
    return key if (found.__func__ if type(found) is staticmethod else found) is value else None


def attributes_of(value: Any) -> Any:
    """Returns the dictionary of an ordinary instance, and any other value as it is."""
    if not issubclass(type(value), (type, types.ModuleType, types.FunctionType, dict, list)):
        with contextlib.suppress(AttributeError, TypeError):
            return object.__getattribute__(value, "__dict__")
    return value


def describe_value(value: Any) -> str:
    """Returns what can be compared between processes without pickling the value."""
    if is_class(value):
        members = vars(value).get("_member_map_", {}).items()
        values = [(name, type(each.value) in ATOM_TYPES and each.value) for name, each in members]
        fields = list(vars(value).get("__dataclass_fields__", ()))
        return repr(([base.__qualname__ for base in value.__mro__], values, fields))
    if type(value) is types.FunctionType:
        return f"{value.__code__.co_name} {value.__code__.co_code.hex()}"
    return "" if value is UNBOUND else type(value).__qualname__


def describe_settings(value: Any) -> str:
    """Adds the public numbers and strings in an object to its description."""
    members = attributes_of(value)
    items = list(members.items()) if type(members) is dict else []
    plain = [item for item in items if ATOM_TYPES.issuperset(map(type, item))]
    return describe_value(value) + "".join(repr(each) for each in plain if str(each[0])[:1] != "_")


def is_random_generator(value: object) -> bool:
    return any(
        base.__name__ in ("Random", "RandomState", "Generator", "BitGenerator")
        and base.__module__.startswith(("_random", "numpy.random", "torch"))
        for base in type(value).__mro__
    )


def cell_value(cell: Any) -> Any:
    try:
        return cell.cell_contents
    except ValueError:
        return UNBOUND


class ValueSnapshot:
    """Detects changes inside plain data and functions, several times faster than pickling."""

    def __init__(self, values: Iterable[Any], namespaces: Iterable[Any] = ()) -> None:
        """Of the mappings in `namespaces`, only the entries are watched and not their contents."""
        #: Whether every change is detected. Other objects, such as arrays, are not looked into.
        self.is_complete = True
        self._mappings = list(namespaces)
        self._containers = list(self._mappings)
        self._functions: list[Any] = []
        self._cells: list[Any] = []
        pending = list(values)
        roots, seen = set(map(id, pending)), set()
        while pending:
            value = pending.pop()
            if type(value) not in ATOM_TYPES and id(value) not in seen:
                seen.add(id(value))
                pending += self._watch(value, id(value) in roots)
        self._lengths = list(map(len, self._containers))
        self._parts = list(self._current_parts())

    def is_current(self) -> bool:
        return self._lengths == list(map(len, self._containers)) and all(
            map(operator.is_, self._parts, self._current_parts())
        )

    def _watch(self, value: Any, is_root: bool) -> Iterable[Any]:
        """Returns the objects that a value contains."""
        kind = type(value)
        if kind in (dict, list, set):
            self._containers.append(value)
        if kind is dict:
            self._mappings.append(value)
            return itertools.chain(value, value.values())
        if kind in (list, set, tuple, frozenset):
            return list(value)
        if definition_key(value) and (not is_root or is_class(value)):
            return ()
        if kind is types.FunctionType:
            cells = value.__closure__ or ()
            self._functions.append(value)
            self._cells += cells
            return value.__defaults__, value.__kwdefaults__, vars(value), *map(cell_value, cells)
        if kind in (staticmethod, classmethod):
            return self._watch(value.__func__, is_root)
        if kind is property:
            return value.fget, value.fset, value.fdel
        if kind is _CACHED_FUNCTION:
            return [value.__wrapped__]
        if kind is functools.partial:
            return value.func, value.args, value.keywords
        if kind is types.BuiltinFunctionType:
            return [value.__self__]
        if kind.__module__ not in _CONSTANT_MODULES and kind not in _CONSTANT_TYPES:
            self.is_complete = False
        return ()

    def _current_parts(self) -> Iterator[Any]:
        values = map(operator.methodcaller("values"), self._mappings)
        functions, cells = map(_FUNCTION_PARTS, self._functions), map(cell_value, self._cells)
        return itertools.chain.from_iterable(
            itertools.chain(self._containers, values, functions, [cells])
        )


class DigestWriter:
    """A file that keeps only the hash of its content."""

    def __init__(self) -> None:
        self.hash = hashlib.sha256()

    def write(self, data: Any) -> None:
        self.hash.update(pickle.PickleBuffer(data).raw())


class ObjectPickler(pickle.Pickler):
    """Extends the standard pickler by what cloudpickle can do, if that is installed."""

    def __init__(self, file: Any, cloudpickle: Any) -> None:
        super().__init__(file, pickle.HIGHEST_PROTOCOL)
        self.cloudpickle = cloudpickle
        self._delegate: Any = None

    def reducer_override(self, value: Any) -> Any:
        if self.cloudpickle is None:
            return NotImplemented
        if self._delegate is None:
            self._delegate = self.cloudpickle.CloudPickler(io.BytesIO())
        reducer = self._delegate.dispatch_table.get(type(value))
        return reducer(value) if reducer else self._delegate.reducer_override(value)


class CodePickler(ObjectPickler):
    """Pickles a function without its global variables, so that it shares those of its module."""

    def __init__(self, file: Any, cloudpickle: Any, keys: Collection[VariableKey] = ()) -> None:
        """`keys` are the variables being pickled, whose own functions and classes go by value."""
        super().__init__(file, cloudpickle)
        self.keys = keys

    def reducer_override(self, value: Any) -> Any:
        key = definition_key(value)
        if key is None:
            return self.reduce_value(value)
        owners = itertools.accumulate(key[1].split("."), "{}.{}".format)
        if any((key[0], owner) in self.keys for owner in owners):
            return self.reduce_definition(value, key)
        return self.reduce_name(value, key)

    def reduce_name(self, value: Any, key: VariableKey) -> Any:
        return NotImplemented if key[0] == "__main__" else super().reducer_override(value)

    def reduce_definition(self, value: Any, key: VariableKey) -> Any:
        return self.reduce_value(value)

    def shares_globals(self, function: Any) -> bool:
        return module_variables(function.__globals__.get("__name__")) is function.__globals__

    def reduce_value(self, value: Any) -> Any:
        kind: Any = type(value)
        if kind is types.FunctionType and self.shares_globals(value):
            names = (*_FUNCTION_FIELDS, "__defaults__", "__kwdefaults__", "__annotations__")
            parts = value.__code__, value.__globals__["__name__"], value.__closure__
            fields = {name: getattr(value, name) for name in names}
            return _skein_function, parts, fields, None, None, _skein_set
        if kind is types.CellType:
            fields = {} if cell_value(value) is UNBOUND else {"cell_contents": cell_value(value)}
            return _skein_cell, (), fields, None, None, _skein_set
        if kind is types.CodeType:
            # Later versions of the format depend on reference counts.
            return marshal.loads, (marshal.dumps(value, 2),)
        if kind is _CACHED_FUNCTION:
            return _skein_cached, (value.__wrapped__, value.cache_parameters())
        if self.keys:
            return self._reduce_in_variable(value, kind)
        return super().reducer_override(value)

    def _reduce_in_variable(self, value: Any, kind: Any) -> Any:
        for module, name in _PROCESS_OBJECTS:
            if module_variables(module).get(name) is value:
                return _skein_import, (module, name)
        if kind in (staticmethod, classmethod):
            return kind, (value.__func__,)
        if kind is module_variables("random").get("SystemRandom"):
            return kind, ()
        if kind is property:
            return kind, (value.fget, value.fset, value.fdel, value.__doc__)
        if kind is functools.cached_property:
            return kind, (value.func,), {"attrname": value.attrname}
        if kind is weakref.WeakKeyDictionary:
            return kind, (), None, None, iter(list(value.items()))
        if kind is TypeVar:
            return _skein_type_variable, (value.__module__, value.__name__)
        if issubclass(kind, types.ModuleType) and self.cloudpickle is None:
            return importlib.import_module, (value.__name__,)
        return super().reducer_override(value)


def track_class(value: type, reduced: Any) -> Any:
    """Changes cloudpickle's reduction of a class so that each process creates the class once.

    cloudpickle would create and discard a duplicate, which `__init_subclass__` may register.
    """
    if reduced is NotImplemented or len(reduced) < 6:
        return reduced
    make, arguments, state, _, _, setter = reduced
    if len(arguments) < 2 or type(arguments[-2]) is not str or len(arguments[-2]) != 32:
        raise pickle.PicklingError("This version of cloudpickle is not supported. Install 3.1")
    _classes_by_id[arguments[-2]] = value
    parts = make, arguments, value.__qualname__
    return _skein_class, parts, (setter, state), None, None, _skein_class_state


def _skein_class(make: Any, arguments: Any, name: str) -> type:
    found = _classes_by_id.get(arguments[-2])
    if found is None:
        found = _classes_by_id[arguments[-2]] = make(*arguments)
        found.__qualname__ = name
    return found


def _skein_function(code: Any, module: str, cells: Any) -> Any:
    return types.FunctionType(code, vars(importlib.import_module(module)), None, None, cells)


def _skein_cell() -> Any:
    return types.CellType()


def _skein_set(target: Any, fields: dict[str, Any]) -> None:
    for name, value in fields.items():
        setattr(target, name, value)


def _skein_cached(function: Any, parameters: dict[str, Any]) -> Any:
    return functools.lru_cache(**parameters)(function)


def _skein_import(module: str, name: str) -> Any:
    return getattr(importlib.import_module(module), name)


def _skein_new(module: str, name: str) -> Any:
    return _skein_import(module, name)()


def _skein_type_variable(module: str, name: str) -> Any:
    variable = _skein_import("typing", "TypeVar")(name)
    variable.__module__ = module
    return variable


def _skein_class_state(target: type, state: Any) -> None:
    """Fills in a class. The client skips this for the classes that it has sent."""
    setter, fields = state
    setter(target, fields)
