"""Recognises values that lose information as JSON. It imports none of their libraries."""

from __future__ import annotations

from typing import Any

NUMPY_CLASSES = (("numpy", "ndarray"), ("numpy", "generic"))


def loss_of(value: Any) -> str:
    """Returns the rest of a sentence about the value, or "" if nothing is lost."""
    if isinstance(value, tuple):
        problem = "is a named tuple, which would lose its field names: use _asdict()"
        return problem if is_named_tuple(value) else ""
    classes = _classes_of(value)
    if ("pandas", "NaTType") in classes:
        return "is NaT, which JSON lacks: return None"
    if ("pandas", "Series") in classes:
        is_default = value.index.dtype.kind == "i" and list(value.index) == list(range(len(value)))
        problem = "is a Series, which would lose its index: use to_dict() or tolist()"
        return "" if is_default else problem
    if not classes.isdisjoint(NUMPY_CLASSES):
        if value.dtype.names:
            return "is a structured array, which would lose its field names: return a dict"
        if value.dtype.kind == "m" and _lists_integers(value):
            return f"is a {value.dtype}, which would lose its unit: use astype(str)"
    return ""


def is_named_tuple(value: Any) -> bool:
    return isinstance(value, tuple) and hasattr(value, "_asdict")


def has_fine_dates(value: Any) -> bool:
    """Returns whether it holds NumPy dates that `tolist` would turn into bare integers."""
    is_numpy = not _classes_of(value).isdisjoint(NUMPY_CLASSES)
    return is_numpy and value.dtype.kind == "M" and _lists_integers(value)


def _lists_integers(array: Any) -> bool:
    return any(isinstance(item, int) for item in array.ravel().tolist())


def _classes_of(value: Any) -> set[tuple[str, str]]:
    return {(kind.__module__.partition(".")[0], kind.__name__) for kind in type(value).__mro__}
