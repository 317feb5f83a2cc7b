"""Gives each call its own copy of the values that the process keeps for all items of a list."""

from __future__ import annotations

import marshal
from collections.abc import Callable
from typing import Any


def copier_of(value: Any) -> Callable[[], Any]:
    """Returns a function that makes deep copies of a JSON value."""
    if isinstance(value, dict):
        members = [(name, copier_of(member)) for name, member in value.items()]
        return lambda: {name: copy() for name, copy in members}
    if not isinstance(value, list):
        return lambda: value
    if not any(isinstance(element, (dict, list)) for element in value):
        return value.copy
    encoded = marshal.dumps(value)
    return lambda: marshal.loads(encoded)
