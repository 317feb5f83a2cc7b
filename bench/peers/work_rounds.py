"""Times one round of a workload on Skein's Python client or a peer, and prints its seconds.

Usage: work_rounds.py skein WORKERS (empty | grouped | nap)
       work_rounds.py pool WORKERS empty
       work_rounds.py ray WORKERS (empty | nap | files COMMAND…)

Standard input has one item per line. All programs first start all their workers. They then make
all calls twice, and only the second pass is timed, from the first submission to the last result.
"""

from __future__ import annotations

import importlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import Executor, ProcessPoolExecutor
from pathlib import Path
from typing import Any

WARM_UP_CALLS_PER_WORKER = 20
#: The functions `nap` and `hold`, as the modules of a pipeline.
NAP_SOURCE = """import time

def nap(ctx):
    time.sleep(0.01)
    return ctx.item

def hold(ctx):
    time.sleep(1)
    return ctx.item
"""


def empty(item: str) -> str:
    return item


def nap(item: str) -> str:
    time.sleep(0.01)
    return item


def hold() -> None:
    """Calls of this function overlap, so that each one starts a worker."""
    time.sleep(1)


def convert(command: list[str], name: str, content: bytes) -> dict[str, bytes]:
    """Runs a command on a file, and returns the files that it made, as a remote worker must."""
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, name).write_bytes(content)
        subprocess.run([*command, name], cwd=directory, check=True)
        made = [path for path in Path(directory).iterdir() if path.name != name]
        return {path.name: path.read_bytes() for path in made}


def time_calls(call_all: Callable[[list[str]], list[str]], items: list[str]) -> float:
    call_all(items)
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


def time_ray(items: list[str], workers: int, workload: str, *command: str) -> float:
    ray = importlib.import_module("ray")
    ray.init(address="local", num_cpus=workers, include_dashboard=False, logging_level="error")
    try:
        remote, holding = ray.remote(empty if workload == "empty" else nap), ray.remote(hold)
        ray.get([holding.remote() for _ in range(workers)])
        if workload == "files":
            ray.get([remote.remote("") for _ in range(WARM_UP_CALLS_PER_WORKER * workers)])
            return time_files(ray, list(command), [Path(item) for item in items])
        return time_calls(lambda values: ray.get([remote.remote(one) for one in values]), items)
    finally:
        ray.shutdown()


def time_submits(items: list[str], workers: int, executor: Executor) -> float:
    with executor:

        def call_all(values: list[str]) -> list[str]:
            futures = [executor.submit(empty, one) for one in values]
            return [future.result() for future in futures]

        for future in [executor.submit(hold) for _ in range(workers)]:
            future.result()
        return time_calls(call_all, items)


def time_foreach(items: list[str], workers: int) -> float:
    Path("nap.py").write_text(NAP_SOURCE)
    with importlib.import_module("skein").Client() as client:

        def call_all(values: list[str], function: str = "nap") -> list[str]:
            module = {"uses": f"./nap.py#{function}", "foreach": values}
            rows = client.submit({"modules": {function: module}}).wait().results()
            return [row["values"]["value"] for row in rows]

        call_all([str(number) for number in range(workers)], "hold")
        return time_calls(call_all, items)


def main(program: str, workers: str, workload: str, *command: str) -> float:
    items = sys.stdin.read().splitlines()
    if program == "ray":
        return time_ray(items, int(workers), workload, *command)
    if program == "pool":
        return time_submits(items, int(workers), ProcessPoolExecutor(int(workers)))
    if workload == "nap":
        return time_foreach(items, int(workers))
    executor = importlib.import_module("skein").SkeinExecutor(group_calls=workload == "grouped")
    return time_submits(items, int(workers), executor)


if __name__ == "__main__":
    print(main(*sys.argv[1:]))
