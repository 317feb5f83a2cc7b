"""Names the caller's environment variables, so that a node can tell when a call misses one."""

from __future__ import annotations

import os

_environment_at_import = dict(os.environ)


def caller_variables() -> tuple[str, str]:
    """Returns the names that the program has set, and its other names. Each list is joined by "="."""
    changed: list[str] = []
    inherited: list[str] = []
    for name, value in os.environ.items():
        if not name.startswith("SKEIN_"):
            (inherited if _environment_at_import.get(name) == value else changed).append(name)
    return "=".join(changed), "=".join(inherited)
