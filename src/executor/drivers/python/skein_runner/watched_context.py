"""The context of a cached function or an item, which records what this process reads from it."""

from __future__ import annotations

import mmap
import sys
import threading
from typing import Any, NoReturn

from .context import Context
from .single_lookup import is_single_lookup

# The values of `CONTEXT_BITS` in src/core/cell/cache/context-bits.ts.
PARAMS, NEEDS, NAMES, INDEX = 4, 8, 16, 32
BITS = (PARAMS, NEEDS, NAMES, INDEX)
BITS_BY_ATTRIBUTE: dict[str, tuple[int, ...]] = {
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
# The parameters that PARAMS stands for. All calls of a process have the same ones.
watched_params: set[str] = set()
# The threads of a function must all get the same copy of `needs`.
_copying = threading.RLock()


def context_reads() -> int:
    return sum(bit for bit in BITS if _read[bit])


class WatchedContext(Context):
    def __getattribute__(self, name: str) -> Any:
        bits = BITS_BY_ATTRIBUTE.get(name, ())
        for bit in bits:
            _read[bit] = 1
        if NEEDS in bits and self._copy_needs is not None:
            with _copying:
                if self._copy_needs is not None:
                    self.needs = self._copy_needs()
        value = super().__getattribute__(name)
        if name == "params" and watched_params and not _read[PARAMS]:
            caller = sys._getframe().f_back
            if caller and is_single_lookup(caller.f_code, caller.f_lasti):
                return _ParamsLookup(value)
            _read[PARAMS] = 1
        return value

    def __setattr__(self, name: str, value: Any) -> None:
        super().__setattr__(name, value)
        if name == "needs":
            self._copy_needs = None


class _ParamsLookup:
    """Stands for `ctx.params` during one lookup. The function never gets hold of it."""

    def __init__(self, params: dict[str, Any]) -> None:
        self._params = params

    def __getitem__(self, name: str) -> Any:
        return self._reading(name)[name]

    def get(self, name: str, default: Any = None, /) -> Any:
        return self._reading(name).get(name, default)

    def _reading(self, name: str) -> dict[str, Any]:
        if name in watched_params:
            _read[PARAMS] = 1
        return self._params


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
