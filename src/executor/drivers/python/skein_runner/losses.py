"""Recognises values that lose information as JSON. It imports none of their libraries."""

from __future__ import annotations

from typing import Any


def loss_of(value: Any) -> str:
    """Returns the rest of a sentence about the value, or "" if nothing is lost."""
    if isinstance(value, tuple):
        return "loses its field names: use _asdict()" if hasattr(value, "_fields") else ""
    classes = {(kind.__module__.partition(".")[0], kind.__name__) for kind in type(value).__mro__}
    if ("pandas", "NaTType") in classes:
        return 'is NaT, which becomes the text "NaT": return None'
    if ("pandas", "Series") in classes:
        is_default = value.index.dtype.kind == "i" and list(value.index) == list(range(len(value)))
        return "" if is_default else "is a Series, which loses its index: use to_dict() or tolist()"
    if ("numpy", "ndarray") in classes or ("numpy", "generic") in classes:
        if value.dtype.names:
            return "is a structured array, which loses its field names: return a dict of columns"
        if value.dtype.kind in "mM" and any(isinstance(at, int) for at in value.ravel().tolist()):
            return f"is a {value.dtype}, which becomes an integer without a unit: use astype(str)"
    return ""
