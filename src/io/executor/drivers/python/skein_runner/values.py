"""Converts a function's return value into output values. The node checks their names and sizes."""

from __future__ import annotations

import json
import math
import os
import sys
from collections.abc import Mapping
from enum import Enum
from typing import Any

from .failures import Failure

# Larger integers would be rounded by the programs that read them, including Skein.
INTEGER_MAX = 2**53 - 1
# These only bound the work and the message. The node's own limits are lower.
DEPTH_MAX = 64
TEXT_LENGTH_MAX = 6 * 1024 * 1024


def encode_outputs(returned: object) -> str:
    """A dict gives one output per key, None gives none, and anything else gives `value`."""
    if returned is None:
        return "{}"
    is_record = isinstance(returned, Mapping) or _is_dataclass(returned)
    outputs = _plain(returned if is_record else {"value": returned}, "", 0)
    text = json.dumps(outputs, separators=(",", ":"))
    if len(text) > TEXT_LENGTH_MAX:
        raise _invalid(
            f"it takes {len(text)} bytes as JSON: "
            "write large results to a file and list it under `outputs`"
        )
    return text


def _plain(value: Any, path: str, depth: int) -> object:
    """Returns the value in the types of JSON. `path` names it in errors."""
    if value is None or isinstance(value, (str, bool)):
        return value
    if isinstance(value, int):
        if abs(value) > INTEGER_MAX:
            raise _invalid(f'"{path}" is an integer beyond 2**53 - 1: return it as a string')
        return value
    if isinstance(value, float):
        if not math.isfinite(value):
            raise _invalid(f'"{path}" is {value}, which JSON lacks: return None or a string')
        return value
    if depth > DEPTH_MAX:
        raise _invalid(f'"{path[:40]}" is nested too deeply, or contains itself')
    if isinstance(value, Mapping):
        return _plain_mapping(value, path, depth)
    if isinstance(value, (list, tuple)):
        return [_plain(item, f"{path}[{at}]", depth + 1) for at, item in enumerate(value)]
    return _plain(_converted(value, path), path, depth + 1)


def _plain_mapping(mapping: Mapping[Any, Any], path: str, depth: int) -> dict[str, object]:
    result: dict[str, object] = {}
    for key, item in mapping.items():
        plain = (
            key if isinstance(key, str) else _plain(key, f"a key of {path or 'the dict'}", depth)
        )
        if isinstance(plain, (list, dict)):
            raise _invalid(f"the key {key!r:.40} is neither a string nor a number")
        name = plain if isinstance(plain, str) else json.dumps(plain)
        if name in result:
            raise _invalid(f'two keys are both "{name:.40}" in JSON')
        result[name] = _plain(item, f"{path}.{name:.40}" if path else name[:40], depth + 1)
    return result


def _converted(value: Any, path: str) -> object:
    """Converts a value of a common type that JSON lacks."""
    kind = type(value)
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if _is_dataclass(value):
        fields = sys.modules["dataclasses"].fields(value)
        return {field.name: getattr(value, field.name) for field in fields}
    # Arrays and scalars of NumPy and PyTorch have `tolist`, and dates have `isoformat`.
    for method in ("tolist", "isoformat"):
        if hasattr(kind, method):
            return getattr(value, method)()
    raise _invalid(f'"{path}" has the type {kind.__name__}, which cannot be converted to JSON')


def _is_dataclass(value: object) -> bool:
    return hasattr(type(value), "__dataclass_fields__")


def _invalid(problem: str) -> Failure:
    return Failure("MODULE_OUTPUT", f"invalid return value: {problem}")
