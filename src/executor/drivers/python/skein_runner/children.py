"""Finds out whether this process has, or has had, child processes."""

from __future__ import annotations

import os
import sys

if sys.platform != "win32":
    import resource

    # The function's own files may include a module of this name.
    del sys.modules["resource"]


def child_faults() -> int:
    """Every process has page faults, which are added to this number when it is waited for."""
    if sys.platform == "win32":
        return 0
    return resource.getrusage(resource.RUSAGE_CHILDREN).ru_minflt


def has_children() -> bool:
    """Returns whether a child has yet to be waited for. This is known only on Linux."""
    if sys.platform != "linux":
        return False
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except ChildProcessError:
        return False
    return True
