"""Times empty functions on Skein, Ray and Dask in alternating rounds, and prints JSON.

Usage: python_rounds.py CALLS ROUNDS URL…, with the URL of one node of each Skein cluster.
"""

from __future__ import annotations

import hashlib
import importlib
import json
import sys
import time
from collections.abc import Callable
from functools import partial
from typing import Any

import skein

WORKERS = 4
ROUND_TRIPS_PER_ROUND = 100
WARM_UP_ROUNDS = 1
#: A node needs a few hundred runs until its code is optimised.
WARM_UP_ROUND_TRIPS = 300
#: The slowest rows make fewer calls, because they would otherwise take most of the time.
SLOW_ROWS = ("Dask", "submit")
SLOW_CALLS_MAX = 1000

SETTLE_SECONDS = 0.5

Calls = Callable[[int], object]


def empty(_: int) -> None:
    return None


def run_foreach(client: skein.Client, cpu: float, count: int) -> None:
    """Runs one module for each item, and reads all their results."""
    files = {"steps.py": "def empty(ctx):\n    return None\n"}
    bundle = json.dumps({"entry": "steps.py", "files": files})
    digest = hashlib.sha256(bundle.encode()).hexdigest()
    source = {"type": "list", "values": list(range(count))}
    module = {
        "name": "empty",
        "needs": [],
        "action": {"type": "python", "bundle": digest, "export": "empty", "sourceName": "steps.py"},
        "env": {},
        "requires": {"cpu": cpu, "memory": 0, "labels": [], "tools": {}, "os": [], "arch": []},
        "timeoutMs": 1_800_000,
        "retry": {"attempts": 1, "backoffMs": 5000, "factor": 2, "jitter": True, "capMs": 300_000},
        "effectful": False,
        "durationMs": 0,
        "foreach": {"source": source, "failFast": True, "parallelMax": 0},
    }
    spec = {"name": "bench", "params": {}, "env": {}, "modules": [module]}
    accepted = client.request(
        "POST", "/api/v1/runs", {"spec": {**spec, "bundles": {digest: bundle}}}
    )
    path = f"/api/v1/runs/{accepted['runId']}"
    while client.request("GET", "/api/v1/runs?limit=1")["runs"][0]["finishedAt"] is None:
        time.sleep(0.02)
    rows = client.request("GET", f"{path}/results")["rows"]
    assert [row["phase"] for row in rows] == ["succeeded"] * count, rows[0]


def submit_all(executor: Any, count: int) -> list[None]:
    futures = [executor.submit(empty, number) for number in range(count)]
    return [future.result() for future in futures]


def map_all(executor: Any, count: int) -> None:
    assert list(executor.map(empty, range(count))) == [None] * count


def seconds(calls: Calls, count: int) -> float:
    began = time.perf_counter()
    calls(count)
    return time.perf_counter() - began


def measure(
    batches: dict[str, Calls], singles: dict[str, Calls], count: int, rounds: int
) -> dict[str, dict[str, list[float]]]:
    """Returns the calls per second, and the median round trip in milliseconds, of each round."""
    rates: dict[str, list[float]] = {name: [] for name in batches}
    trips: dict[str, list[float]] = {name: [] for name in singles}
    for number in range(WARM_UP_ROUNDS + rounds):
        repeats = WARM_UP_ROUND_TRIPS if number < WARM_UP_ROUNDS else ROUND_TRIPS_PER_ROUND
        for name, calls in batches.items():
            # Let the previous system release its results first.
            time.sleep(SETTLE_SECONDS)
            made = min(count, SLOW_CALLS_MAX) if name.endswith(SLOW_ROWS) else count
            rates[name].append(made / seconds(calls, made))
            print(f"{name}: {rates[name][-1]:.0f} calls/s", file=sys.stderr)
        for name, calls in singles.items():
            times = sorted(seconds(calls, 1) for _ in range(repeats))
            trips[name].append(1000 * times[len(times) // 2])
            print(f"{name}: {trips[name][-1]:.1f} ms", file=sys.stderr)
    return {
        "rates": {name: values[WARM_UP_ROUNDS:] for name, values in rates.items()},
        "roundTrips": {name: values[WARM_UP_ROUNDS:] for name, values in trips.items()},
    }


def main(count: int, rounds: int, urls: list[str]) -> None:
    ray, distributed = importlib.import_module("ray"), importlib.import_module("distributed")
    dask = distributed.Client(
        n_workers=WORKERS, threads_per_worker=1, host="127.0.0.1", dashboard_address=None
    )
    ray.init(address="local", num_cpus=WORKERS, include_dashboard=False, logging_level="error")
    try:
        remote = ray.remote(empty)
        singles: dict[str, Calls] = {
            "Ray": lambda count: ray.get([remote.remote(number) for number in range(count)]),
            "Dask": lambda _: dask.submit(empty, 0, pure=False).result(),
        }
        batches: dict[str, Calls] = {
            "Ray": singles["Ray"],
            "Dask": lambda count: dask.gather(dask.map(empty, range(count), pure=False)),
        }
        for url in urls:
            client = skein.Client(url)
            executor = skein.SkeinExecutor(client)
            nodes = client.request("GET", "/api/v1/status")["nodes"]
            name = "Skein, 1 node" if nodes == 1 else f"Skein, {nodes} nodes"
            batches[f"{name}, foreach"] = partial(run_foreach, client, 1)
            batches[f"{name}, cpu: 0.1"] = partial(run_foreach, client, 0.1)
            batches[f"{name}, map"] = partial(map_all, executor)
            batches[f"{name}, submit"] = singles[name] = partial(submit_all, executor)
        versions = f"Ray {ray.__version__}, Dask {distributed.__version__}"
        print(json.dumps({"versions": versions, **measure(batches, singles, count, rounds)}))
    finally:
        dask.close()
        ray.shutdown()


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3:])
