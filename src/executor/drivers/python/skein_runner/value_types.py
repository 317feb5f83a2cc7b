"""Records what JavaScript would lose of a value, in the format of src/core/lib/value-types.ts."""

from __future__ import annotations

import math
from typing import Any

TYPES_PREFIX = "#types:"
FLOAT, INTEGER = 1, 2


class LargeInteger(str):
    """The digits of an integer that JavaScript would round."""

    __slots__ = ()


def with_types(outputs: dict[str, Any]) -> dict[str, Any]:
    needing = (name for name, value in outputs.items() if _needs_types(value))
    return {**outputs, **{TYPES_PREFIX + name: _types(outputs[name]) for name in needing}}


def _needs_types(value: Any) -> bool:
    if isinstance(value, float):
        return value.is_integer()
    if isinstance(value, list):
        return any(map(_needs_types, value))
    if isinstance(value, dict):
        return not _keeps_order(list(value)) or any(map(_needs_types, value.values()))
    return isinstance(value, LargeInteger)


def _keeps_order(keys: list[str]) -> bool:
    """Snapshots sort keys, messages put short ones first, and JavaScript moves numeric ones."""
    return len(keys) < 2 or (
        keys == sorted(keys) == sorted(keys, key=len)
        and all(key.isascii() and not key.isdigit() for key in keys)
    )


def _types(value: Any) -> object:
    if isinstance(value, float):
        return "-0.0" if value == 0 and math.copysign(1, value) < 0 else FLOAT
    if isinstance(value, list):
        types = [_types(item) for item in value]
        return {"each": types[0]} if types and types.count(types[0]) == len(types) else types
    if isinstance(value, dict):
        return [part for key, item in value.items() for part in (key, _types(item))]
    return INTEGER if isinstance(value, LargeInteger) else 0
