"""The functions that options.py, nested.py and cpython.py run on the nodes."""

from __future__ import annotations

import multiprocessing
import os
import time
from collections.abc import Callable
from pathlib import Path

_seen: list[object] = []


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.02)


def sleep_until(gate: Path, seconds: float = 1) -> None:
    if seconds > 0:
        until(gate.exists)


def remember(value: object) -> list[object]:
    if value is None:
        raise ValueError("nothing to remember")
    _seen.append(value)
    return list(_seen)


def count_running(directory: Path, number: int) -> int:
    own = directory / f"running-{number}"
    own.touch()
    sleep_until(directory / "open")
    count = len(list(directory.glob("running-*")))
    own.unlink()
    return count


def process_id(_: object) -> int:
    return os.getpid()


def nest(data_dir: str, directory: Path, count: int, number: int) -> int:
    """Makes a nested call as soon as `count` outer calls are running."""
    from skein import Client, SkeinExecutor

    (directory / str(number)).touch()
    until(lambda: len(os.listdir(directory)) >= count)
    with SkeinExecutor(Client(data_dir=data_dir)) as executor:
        return executor.submit(abs, -number).result()


def nest_in_child(method: str, *args: object) -> int:
    with multiprocessing.get_context(method).Pool(1) as pool:
        return pool.apply(nest, args)
