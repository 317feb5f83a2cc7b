"""The context of a cached function, which records what this process reads from it."""

from __future__ import annotations

import mmap
from typing import Any, NoReturn

from .context import Context

# The values of `CONTEXT_BITS` in src/core/cell/cache/context-bits.ts.
PARAMS, NEEDS, NAMES, INDEX = 4, 8, 16, 32
BITS = (PARAMS, NEEDS, NAMES, INDEX)
BITS_BY_ATTRIBUTE: dict[str, tuple[int, ...]] = {
    "params": (PARAMS,),
    "needs": (NEEDS,),
    "run_name": (NAMES,),
    # The name of an item ends in its index.
    "module": (NAMES, INDEX),
    "item_index": (INDEX,),
    "__dict__": BITS,
    "__getstate__": BITS,
}

# One byte for each bit, which forked children share. It is never reset, because a function can
# keep what it read for later calls.
_read = mmap.mmap(-1, max(BITS) + 1)


def context_reads() -> int:
    return sum(bit for bit in BITS if _read[bit])


class WatchedContext(Context):
    def __getattribute__(self, name: str) -> Any:
        for bit in BITS_BY_ATTRIBUTE.get(name, ()):
            _read[bit] = 1
        return super().__getattribute__(name)


class StrictParams(dict[str, Any]):
    """Raises for a parameter that `cache: strict` withholds, so that no default replaces it."""

    def __init__(self, given: dict[str, Any], withheld: list[str]) -> None:
        super().__init__(given)
        self._withheld = withheld

    def __missing__(self, name: str) -> NoReturn:
        if name not in self._withheld:
            raise KeyError(name)
        raise LookupError(
            f"parameter {name} is withheld by `cache: strict`; "
            f"name it in the module's `env`, as ${{{{ params.{name} }}}}"
        )

    def get(self, name: str, default: Any = None, /) -> Any:
        return self[name] if name in self._withheld else super().get(name, default)

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickles a plain dictionary, because other processes cannot import this class."""
        return dict, (dict(self),)
