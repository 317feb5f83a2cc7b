"""Makes a bundle and the source files importable, and imports the function's file."""

from __future__ import annotations

import importlib
import importlib.util
import json
import os
import posixpath
import shutil
import sys
from collections.abc import Callable
from types import FunctionType, ModuleType
from typing import Any

from .failures import Failure


class Bundle:
    """The function's file and its neighbours, by relative path."""

    def __init__(self, path: str) -> None:
        with open(path, "rb") as file:
            bundle = json.load(file)
        self.entry: str = bundle["entry"]
        self.files: dict[str, str] = bundle["files"]
        for name in self.files:
            if {"", ".", ".."} & set(name.split("/")) or "\\" in name or os.path.isabs(name):
                raise ValueError(f"the path {name!r} is not a plain relative path")
        if self.entry not in self.files:
            raise ValueError(f"it lacks the file {self.entry!r}")

    def find_in(self, source: str, source_name: str) -> str | None:
        """Returns the directory among the source files that holds exactly the bundle's files.

        Importing from there lets the code find data files and plugins next to `__file__`.
        """
        parts = posixpath.normpath(source_name).split("/")[: -len(self.entry.split("/"))]
        # The module's source may be a subdirectory of the pipeline's.
        for skipped in range(len(parts) + 1):
            root = os.path.join(source, *parts[skipped:])
            if ".." not in parts[skipped:] and self._is_in(root):
                return root
        return None

    def _is_in(self, root: str) -> bool:
        try:
            for name, text in self.files.items():
                with open(os.path.join(root, name), encoding="utf-8-sig", newline="") as file:
                    if file.read() != text.lstrip("\ufeff"):
                        return False
        except (OSError, UnicodeError):
            return False
        return True

    def unpack(self, root: str) -> str:
        # An earlier attempt to load the function may have left its files.
        shutil.rmtree(root, ignore_errors=True)
        for name, text in self.files.items():
            path = os.path.join(root, name)
            os.makedirs(os.path.dirname(path), exist_ok=True)
            if os.path.exists(path):
                raise FileExistsError(
                    f"this node's disk ignores case or Unicode form, and cannot tell {name!a} from"
                    " another Python file. Rename one of them, or choose other nodes with `requires`"
                )
            with open(path, "w", encoding="utf-8", newline="") as file:
                file.write(text)
        return root


def import_entry(root: str, entry: str, source: str | None) -> ModuleType:
    """Imports the file `entry` below `root`, as a part of its package if it is in one."""
    path = os.path.join(root, *entry.split("/"))
    directory, file_name = os.path.split(path)
    names = [] if file_name == "__init__.py" and directory != root else [file_name[: -len(".py")]]
    top = directory
    while top != root and os.path.exists(os.path.join(top, "__init__.py")):
        top, package = os.path.split(top)
        names.insert(0, package)

    first = [top, root]
    if source is not None:
        # The interpreter has resolved relative entries against another directory.
        given = os.environ.get("PYTHONPATH", "").split(os.pathsep)
        first += [source, *(os.path.normpath(os.path.join(source, path)) for path in given if path)]
    sys.path[:0] = dict.fromkeys(first)
    if top != directory:
        # As a script, the file could import its neighbours without the name of their package.
        sys.path.append(directory)
    importlib.invalidate_caches()

    if top != directory and names[0] not in sys.modules:
        return importlib.import_module(".".join(names))
    # A file such as `select.py` must not be mistaken for the module that is already loaded.
    name = names[-1].replace(".", "_")
    if name in sys.modules or name in sys.builtin_module_names:
        name = f"skein_{name}"
    spec = importlib.util.spec_from_file_location(name, path)
    if spec is None or spec.loader is None:
        raise ImportError(f"{entry} is not a Python file")
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def function_of(module: ModuleType, name: str, source_name: str) -> Callable[[Any], object]:
    """Returns the named callable, whether the file defines, assigns or imports it."""
    found: object = getattr(module, name, None)
    if callable(found):
        return found
    names = [
        key
        for key, value in vars(module).items()
        if isinstance(value, FunctionType) and not key.startswith("_")
    ]
    raise Failure(
        "MODULE_SPAWN",
        f'{source_name} has no function "{name}"; it has {", ".join(names[:50]) or "none"}',
    )
