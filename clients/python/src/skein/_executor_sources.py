"""Finds the sources of the project's modules, which are neither installed nor part of Python."""

from __future__ import annotations

import ast
import contextlib
import importlib.machinery
import importlib.util
import inspect
import os
import re
import sys
import sysconfig
import tokenize
import warnings
from collections.abc import Iterator
from typing import Any, NamedTuple

from ._executor_objects import module_variables

#: The names of functions whose results differ between processes.
_VARYING_FUNCTION = re.compile(
    r"getpid|gethostname|current_process|(time|monotonic|perf_counter)(_ns)?|(utc)?now|uuid[147]"
    r"|urandom|token_(bytes|hex|urlsafe)|(get)?randbits|rand(n|om|int|range|below|bytes)?|integers"
    r"|SeedSequence|mk[ds]temp|TemporaryDirectory"
)


class ModuleSource(NamedTuple):
    text: str
    file: str
    is_package: bool


class ModuleOutline:
    """What a module's source refers to."""

    def __init__(self, name: str, source: ModuleSource) -> None:
        #: The modules that it may import, also inside functions.
        self.imports: list[str] = []
        #: The names of the variables that it may read after its import, in any module.
        self.names: set[str] = set()
        #: The module and the original name of each name that `from … import` binds.
        self.origins: dict[str, tuple[str, str]] = {}
        package = name if source.is_package else name.rpartition(".")[0]
        for node in ast.walk(_parse_source(source.text)):
            if isinstance(node, ast.Import):
                self.imports += [alias.name for alias in node.names]
            elif isinstance(node, ast.ImportFrom):
                with contextlib.suppress(ImportError):
                    self._add_import(node, package)
            elif isinstance(node, ast.Attribute):
                self.names.add(node.attr)
            elif isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)):
                self.names.update(each.id for each in ast.walk(node) if isinstance(each, ast.Name))

    def _add_import(self, node: ast.ImportFrom, package: str) -> None:
        origin = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
        for alias in node.names:
            self.imports.append(f"{origin}.{alias.name}")
            self.names.add(alias.name)
            self.origins[alias.asname or alias.name] = origin, alias.name


class ProjectSources:
    """Reads each file once, so that all processes of an executor import the same text."""

    def __init__(self) -> None:
        self.sources: dict[str, ModuleSource] = {}
        #: The specs of the modules that the caller has imported. A reload replaces the spec.
        self.loaded: dict[str, object] = {}
        self._outlines: dict[str, ModuleOutline] = {}
        self._directories: dict[str, list[str]] = {}
        self._varying: dict[str, dict[str, str]] = {}
        self._module_count = 0
        self._excluded = {"__main__", "__mp_main__", "cloudpickle", __name__.split(".")[0]}
        self._standard = tuple(
            os.path.join(resolve(sysconfig.get_path(name)), "")
            for name in ("stdlib", "platstdlib")
            for resolve in (os.path.abspath, os.path.realpath)
        )

    def was_reloaded(self) -> bool:
        return any(
            module_variables(name).get("__spec__", self) is not spec
            for name, spec in self.loaded.items()
        )

    def refresh(self) -> bool:
        """Reads the modules that have been imported since. Returns whether there are any."""
        if len(sys.modules) == self._module_count:
            return False
        self._module_count, before = len(sys.modules), len(self.loaded)
        files = {}
        for name in list(sys.modules):
            variables = module_variables(name)
            if isinstance(variables.get("__file__"), str) and variables.get("__name__") == name:
                files[name] = variables["__file__"]
        # Native code is not sent, so its whole package must be installed on the nodes.
        native = tuple(importlib.machinery.EXTENSION_SUFFIXES)
        self._excluded.update(name.split(".")[0] for name in files if files[name].endswith(native))
        for name, file in files.items():
            if name not in self.loaded and self._is_own(name, file):
                variables = module_variables(name)
                self.loaded[name] = variables.get("__spec__", self)
                self._read(name, file, "__path__" in variables, self.loaded[name])
        return len(self.loaded) > before

    def outline(self, name: str) -> ModuleOutline:
        if name not in self._outlines:
            self._outlines[name] = ModuleOutline(name, self.sources[name])
        return self._outlines[name]

    def may_reseed(self, variable: str) -> bool:
        """Returns whether any code assigns or seeds such a variable after its module's import."""
        name = re.escape(variable.rpartition(".")[2])
        pattern = (
            rf"(?<!self)\.{name} *=|\b{name}\b[\w.]*\.(\w*seed|set_?state)\(|global .*\b{name}\b"
        )
        # IPython keeps the text of its cells in `_ih`.
        texts = [_script_source(), *module_variables("__main__").get("_ih", ())]
        texts += [source.text for source in self.sources.values()]
        return any(re.search(pattern, text) for text in texts)

    def varying_origin(self, module: str, variable: str) -> str:
        """Returns the function that may give a variable another value in each import, or ""."""
        if module not in self._varying:
            text = _script_source() if module == "__main__" else self.sources[module].text
            body = _parse_source(text).body
            # A local pool cannot import a script that lacks the guard.
            is_imported = module != "__main__" or any(map(_is_main_guard, body))
            self._varying[module] = _varying_variables(body) if is_imported else {}
        return self._varying[module].get(variable, "")

    def locate(self, dotted: str) -> Iterator[str]:
        """Yields the project's modules that `import dotted` would load, without importing any."""
        parent = ""
        for part in dotted.split("."):
            name = f"{parent}.{part}" if parent else part
            if name not in self._directories:
                self._directories[name] = self._search(name, parent, part)
            if name in self.sources:
                yield name
            parent = name

    def _search(self, name: str, parent: str, part: str) -> list[str]:
        """Reads a module that has not been imported. Returns the directories of its submodules."""
        if name in sys.modules or not part:
            return list(module_variables(name).get("__path__") or ())
        if parent:
            spec = importlib.machinery.PathFinder.find_spec(part, self._directories[parent])
        else:
            spec = importlib.util.find_spec(name)
        if spec is None:
            return []
        directories = list(spec.submodule_search_locations or ())
        if not parent and self._is_own(name, spec.origin or "") and _has_native_code(directories):
            self._excluded.add(name)
        if spec.origin and self._is_own(name, spec.origin):
            self._read(name, spec.origin, bool(directories), spec)
        return directories

    def _is_own(self, name: str, file: str) -> bool:
        return (
            file.endswith(".py")
            and not file.startswith(self._standard)
            and {"site-packages", "dist-packages"}.isdisjoint(file.split(os.sep))
            and name.split(".")[0] not in self._excluded
        )

    def _read(self, name: str, file: str, is_package: bool, spec: Any) -> None:
        try:
            if getattr(spec, "_initializing", False):
                raise ImportError("importing it would submit its calls again")
            if hasattr(getattr(spec, "loader", None), "get_source"):
                text = spec.loader.get_source(spec.name) or ""
            else:
                with tokenize.open(file) as stream:
                    text = stream.read()
        except (ImportError, OSError, SyntaxError, UnicodeError) as error:
            # The nodes then take the module's contents by value.
            text = f"raise ImportError({str(error)!r})"
        self.sources.setdefault(name, ModuleSource(text, file, is_package))


def _has_native_code(directories: list[str]) -> bool:
    native = tuple(importlib.machinery.EXTENSION_SUFFIXES)
    listings = (files for each in directories for _, _, files in os.walk(each))
    return any(file.endswith(native) for files in listings for file in files)


def _parse_source(text: str) -> ast.Module:
    """Returns an empty module for invalid text, whose import on the node reports the error."""
    with contextlib.suppress(SyntaxError, ValueError), warnings.catch_warnings():
        warnings.simplefilter("ignore")
        return ast.parse(text)
    return ast.parse("")


def _is_main_guard(node: ast.AST) -> bool:
    return isinstance(node, ast.If) and "'__main__'" in ast.unparse(node.test)


def _varying_variables(body: list[ast.stmt]) -> dict[str, str]:
    """Returns the variables that an import derives from a varying function, with its name."""
    variables: dict[str, str] = {}
    definitions: dict[str, str] = {}

    def origins(tree: ast.AST) -> Iterator[str]:
        for node in ast.walk(tree):
            if isinstance(node, ast.Name):
                yield variables.get(node.id, "")
            elif isinstance(node, ast.Call):
                name = getattr(node.func, "attr", getattr(node.func, "id", ""))
                yield name if _VARYING_FUNCTION.fullmatch(name) else definitions.get(name, "")

    def visit(node: ast.AST, prefix: str) -> None:
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
            name = prefix[:-1] if node.name == "__init__" else prefix + node.name
            definitions[name] = next(filter(None, origins(node)), "")
        elif isinstance(node, (ast.Assign, ast.AnnAssign)) and node.value is not None:
            origin = next(filter(None, origins(node.value)), "")
            for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
                for each in ast.walk(target):
                    if origin and isinstance(each, ast.Name):
                        variables[prefix + each.id] = origin
        elif not isinstance(node, ast.expr) and not _is_main_guard(node):
            for child in ast.iter_child_nodes(node):
                visit(child, f"{prefix}{node.name}." if isinstance(node, ast.ClassDef) else prefix)

    for statement in body:
        visit(statement, "")
    return variables


def _script_source() -> str:
    try:
        return inspect.getsource(sys.modules["__main__"])
    except (OSError, TypeError):
        return ""


def is_unseeded_in_script(name: str) -> bool:
    """Returns whether the script sets a variable only to a random generator without a seed."""
    unseeded = stores = 0
    for node in ast.walk(_parse_source(_script_source())):
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            stores += node.id == name
        elif isinstance(node, ast.Attribute) and ast.unparse(node.value) == name:
            stores += node.attr in ("seed", "setstate", "set_state", "bit_generator")
        elif isinstance(node, (ast.Assign, ast.AnnAssign)) and node.value is not None:
            target = node.targets[0] if isinstance(node, ast.Assign) else node.target
            if ast.unparse(target) == name:
                call = ast.unparse(node.value).rpartition(".")[2]
                unseeded += call in ("Random()", "default_rng()", "RandomState()")
    return 0 < unseeded == stores
