"""Issues warnings about work that has succeeded, and may well be what the program wants."""

from __future__ import annotations

import warnings


def advise(text: str, stacklevel: int = 1) -> None:
    """Issues a `RuntimeWarning`. It raises only under an "error" filter that names its message."""
    try:
        warnings.warn(text, RuntimeWarning, stacklevel=stacklevel + 1)
    except RuntimeWarning as warning:
        for action, message, *_ in warnings.filters:
            if action == "error" and message is not None and message.match(text):
                raise
        warnings.showwarning(warning, RuntimeWarning, "skein", 0)
