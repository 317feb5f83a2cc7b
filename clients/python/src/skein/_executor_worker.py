"""The part of SkeinExecutor that runs on the nodes, as an ordinary Python module.

`worker_source` copies these functions into a bundle, so they may use only each other and the
imports that it lists.
"""

from __future__ import annotations

import base64
import importlib
import inspect
import os
import pickle
import sys
import traceback
from typing import Any

#: The key of the pickle format. Code objects can be loaded only by the same minor version.
PYTHON_VERSION = f"{sys.version_info[0]}.{sys.version_info[1]}"


def run_calls(ctx: Any) -> dict[str, str]:
    """Calls the function with each set of arguments, until a call raises an exception.

    The outcome is a pickle of the results so far and the failure, if any. A small, successful
    outcome is returned as output values, and any other is written to a file.
    """
    wanted, found = ctx.params["python"], sys.implementation.cache_tag
    if wanted != found:
        raise RuntimeError(
            f"The function was pickled by {wanted} and cannot be loaded by this node's {found}."
            " The client and the node's python3 must have the same minor version"
        )
    path = os.path.abspath("outcome.pickle")
    pickler = importlib.import_module(ctx.params["pickler"])
    results: list[Any] = []
    error: BaseException | None = None
    try:
        function = _load_payload(ctx, "function")
        for args, kwargs in _load_payload(ctx, "arguments"):
            results.append(_call_with_retries(function, args, kwargs, ctx.params["retries"]))
    except (Exception, SystemExit, KeyboardInterrupt) as raised:
        # The runner's own cancellation is none of these.
        error = raised
    outcome, error = _dump_outcome(pickler, results, error)
    if error is None and len(outcome) <= ctx.params["inline"]:
        text = base64.b64encode(outcome).decode()
        # Older clusters limit one output value to 4 KiB.
        return {f"outcome{at // 4000}": text[at : at + 4000] for at in range(0, len(text), 4000)}
    with open(path, "wb") as file:
        file.write(outcome)
    if error is not None:
        # The module fails, so that the run and its log show the exception too.
        raise error if isinstance(error, Exception) else RuntimeError(repr(error))
    return {}


def _load_payload(ctx: Any, name: str) -> Any:
    inline = ctx.params.get("call", ctx.item)
    if name in inline:
        return pickle.loads(base64.b64decode(inline[name]))
    with open(ctx.inputs[f"SKEIN_CALL_{name.upper()}"], "rb") as file:
        return pickle.load(file)


def _call_with_retries(function: Any, args: Any, kwargs: Any, retries: int) -> Any:
    for _ in range(retries):
        try:
            return function(*args, **kwargs)
        except Exception:
            traceback.print_exc()
    return function(*args, **kwargs)


def _dump_outcome(
    pickler: Any, results: list[Any], error: BaseException | None
) -> tuple[bytes, BaseException | None]:
    """Returns the pickled outcome and its error. A result that cannot be pickled is an error."""
    try:
        return pickler.dumps((results, _describe_failure(pickler, error))), error
    except Exception:
        for position, result in enumerate(results):
            try:
                pickler.dumps(result)
            except Exception as reason:
                error = pickle.PicklingError(f"The function's result cannot be pickled: {reason}")
                return pickler.dumps((results[:position], _describe_failure(pickler, error))), error
        raise


def _describe_failure(pickler: Any, error: BaseException | None) -> tuple[bytes, str, str] | None:
    """Returns an exception's pickle, summary and traceback. The pickle is empty if there is none."""
    if error is None:
        return None
    frames = error.__traceback__
    while frames is not None and frames.tb_frame.f_globals is globals():
        frames = frames.tb_next
    try:
        pickled = pickler.dumps(error)
    except Exception:
        pickled = b""
    summary = "".join(traceback.format_exception_only(type(error), error)).strip()
    return pickled, summary, "".join(traceback.format_exception(type(error), error, frames))


def worker_source() -> str:
    """Returns the text of the file that the nodes run."""
    functions: list[Any] = [run_calls, _load_payload, _call_with_retries]
    functions += [_dump_outcome, _describe_failure]
    header = [
        "from __future__ import annotations",
        "import base64, importlib, os, pickle, sys, traceback",
    ]
    return "\n".join([*header, *map(inspect.getsource, functions)])
