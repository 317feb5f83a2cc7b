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
from .losses import has_fine_dates, is_named_tuple, loss_of
from .value_types import LargeInteger, with_types

# JavaScript would round larger integers.
INTEGER_MAX = 2**53 - 1
# Python refuses to print or parse longer integers.
INTEGER_DIGITS_MAX = 4300
# These only bound the work and the message. The node's own limits are lower.
DEPTH_MAX = 64
TEXT_LENGTH_MAX = 6 * 1024 * 1024


def encode_outputs(returned: Any, keeps_types: bool) -> str:
    """A record gives one output per field, None gives none, and anything else gives `value`."""
    if returned is None:
        return "{}"
    if is_named_tuple(returned):
        returned = returned._asdict()
    is_record = isinstance(returned, Mapping) or _is_dataclass(returned)
    conversion = _Conversion(keeps_types)
    outputs = conversion.plain(returned if is_record else {"value": returned}, "", 0)
    for name in outputs:
        if name.startswith("#"):
            raise _invalid(f'"{name:.40}" is not a valid value name: start with a letter or "_"')
    if keeps_types:
        outputs = with_types(outputs)
    text = json.dumps(outputs, separators=(",", ":"))
    if len(text) > TEXT_LENGTH_MAX:
        raise _invalid(
            f"it takes {len(text)} bytes as JSON: "
            "write large results to a file and list it under `outputs`"
        )
    return text


class _Conversion:
    def __init__(self, keeps_types: bool) -> None:
        self._keeps_types = keeps_types

    def plain(self, value: Any, path: str, depth: int) -> Any:
        """Returns the value in the types of JSON. `path` names it in errors."""
        if value is None or isinstance(value, (str, bool)):
            return value
        if isinstance(value, int):
            return value if abs(value) <= INTEGER_MAX else self._large_integer(value, path)
        if isinstance(value, float):
            if not math.isfinite(value):
                raise _invalid(f'"{path}" is {value}, which JSON lacks: return None or a string')
            return value
        if depth > DEPTH_MAX:
            raise _invalid(f'"{path[:40]}" is nested too deeply, or contains itself')
        if isinstance(value, Mapping):
            return self._mapping(value, path, depth)
        if not isinstance(value, list) and (loss := loss_of(value)):
            raise _invalid(f'"{path}" {loss}')
        if isinstance(value, (list, tuple)):
            return [self.plain(item, f"{path}[{at}]", depth + 1) for at, item in enumerate(value)]
        return self.plain(_converted(value, path), path, depth + 1)

    def _large_integer(self, value: int, path: str) -> LargeInteger:
        if not self._keeps_types:
            raise _invalid(f'"{path}" is an integer beyond 2**53 - 1: return it as a string')
        if math.log10(abs(value)) >= INTEGER_DIGITS_MAX:
            raise _invalid(f'"{path}" has more than {INTEGER_DIGITS_MAX} digits: use hex()')
        return LargeInteger(int(value))

    def _mapping(self, mapping: Mapping[Any, Any], path: str, depth: int) -> dict[str, object]:
        result: dict[str, object] = {}
        for key, item in mapping.items():
            name = key if isinstance(key, str) else self._key(key, path or "the dict", depth)
            if name in result:
                raise _invalid(f'two keys are both "{name:.40}" in JSON')
            result[name] = self.plain(item, f"{path}.{name:.40}" if path else name[:40], depth + 1)
        return result

    def _key(self, key: object, path: str, depth: int) -> str:
        plain = self.plain(key, f"a key of {path}", depth)
        if isinstance(plain, (list, dict)):
            raise _invalid(f"the key {key!r:.40} is neither a string nor a number")
        return plain if isinstance(plain, str) else json.dumps(plain)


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
    if has_fine_dates(value):
        # Taken one by one, NaT becomes None, as it does in the coarser units.
        return list(value) if value.ndim else str(value)
    # Arrays and scalars of NumPy and PyTorch have `tolist`, and dates have `isoformat`.
    for method in ("tolist", "isoformat"):
        if hasattr(kind, method):
            return getattr(value, method)()
    raise _invalid(f'"{path}" has the type {kind.__name__}, which cannot be converted to JSON')


def _is_dataclass(value: object) -> bool:
    return hasattr(type(value), "__dataclass_fields__")


def _invalid(problem: str) -> Failure:
    return Failure("MODULE_OUTPUT", f"invalid return value: {problem}", is_final=True)
