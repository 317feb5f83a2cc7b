"""Recognises a read of one parameter, as in `ctx.params["rate"]` or `ctx.params.get(name)`.

`ctx.params` must be a plain dictionary, because libraries such as PyYAML refuse a subclass and
native ones bypass its methods. Reads from it therefore cannot be intercepted, but the caller's next
instructions show whether the dictionary is used for anything else than one lookup.
"""

from __future__ import annotations

from functools import lru_cache
from types import CodeType


@lru_cache(maxsize=1024)
def is_single_lookup(code: CodeType, offset: int) -> bool:
    """Returns whether the instruction at `offset` loads `.params` only to look up one key."""
    import dis

    instructions = list(dis.get_instructions(code))
    current = [each for each in instructions if each.offset <= offset][-1:]
    later = [e for e in instructions if e.offset > offset and e.opname != "EXTENDED_ARG"]
    if [(e.opname, e.argval) for e in current] != [("LOAD_ATTR", "params")] or len(later) < 2:
        return False
    first, second = later[:2]
    if first.opname in ("LOAD_ATTR", "LOAD_METHOD"):
        return bool(first.argval == "get")
    # Python 3.14 replaced BINARY_SUBSCR.
    is_subscript = second.opname == "BINARY_SUBSCR" or (
        second.opname == "BINARY_OP" and second.argrepr == "[]"
    )
    return is_subscript and first.opname in ("LOAD_CONST", "LOAD_FAST", "LOAD_FAST_BORROW")
