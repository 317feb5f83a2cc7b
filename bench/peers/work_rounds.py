"""Times one round of a workload on Ray or on Skein's executor, and prints its seconds.

Usage: work_rounds.py skein
       work_rounds.py ray WORKERS (empty | nap | files COMMAND…)

Standard input has one item per line. The time excludes starting Ray and its workers.
"""

from __future__ import annotations

import importlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

WARM_UP_CALLS_PER_WORKER = 20
SKEIN_WARM_UP_CALLS = 100


def empty(item: str) -> str:
    return item


def nap(item: str) -> str:
    time.sleep(0.01)
    return item


def convert(command: list[str], name: str, content: bytes) -> dict[str, bytes]:
    """Runs a command on a file, and returns the files that it made, as a remote worker must."""
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, name).write_bytes(content)
        subprocess.run([*command, name], cwd=directory, check=True)
        made = [path for path in Path(directory).iterdir() if path.name != name]
        return {path.name: path.read_bytes() for path in made}


def time_calls(call_all: Callable[[list[str]], list[str]], items: list[str]) -> float:
    began = time.perf_counter()
    results = call_all(items)
    seconds = time.perf_counter() - began
    assert results == items, "the calls returned the wrong values"
    return seconds


def time_files(ray: Any, command: list[str], paths: list[Path]) -> float:
    remote = ray.remote(convert)
    began = time.perf_counter()
    calls = [remote.remote(command, path.name, path.read_bytes()) for path in paths]
    for path, call in zip(paths, calls):
        for name, content in ray.get(call).items():
            path.with_name(name).write_bytes(content)
    return time.perf_counter() - began


def time_ray(items: list[str], workers: str, workload: str, *command: str) -> float:
    ray = importlib.import_module("ray")
    ray.init(address="local", num_cpus=int(workers), include_dashboard=False, logging_level="error")
    try:
        remote = ray.remote(empty if workload == "empty" else nap)
        # Calls that overlap make Ray start all its workers.
        hold = ray.remote(lambda: time.sleep(1))
        ray.get([hold.remote() for _ in range(int(workers))])
        ray.get([remote.remote("") for _ in range(WARM_UP_CALLS_PER_WORKER * int(workers))])
        if workload == "files":
            return time_files(ray, list(command), [Path(item) for item in items])
        return time_calls(lambda values: ray.get([remote.remote(one) for one in values]), items)
    finally:
        ray.shutdown()


def time_skein(items: list[str]) -> float:
    with importlib.import_module("skein").SkeinExecutor() as executor:

        def call_all(values: list[str]) -> list[str]:
            futures = [executor.submit(empty, one) for one in values]
            return [future.result() for future in futures]

        call_all(items[:SKEIN_WARM_UP_CALLS])
        return time_calls(call_all, items)


if __name__ == "__main__":
    lines = sys.stdin.read().splitlines()
    print(time_skein(lines) if sys.argv[1] == "skein" else time_ray(lines, *sys.argv[2:]))
