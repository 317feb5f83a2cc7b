"""Tests of SkeinExecutor against a cluster of four slots. python-executor.e2e.ts runs them.

This file is `__main__`, so its functions travel as those of a notebook do.
"""

from __future__ import annotations

import asyncio
import base64
import concurrent.futures
import importlib
import json
import os
import pickle
import signal
import sys
import tempfile
import threading
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest import mock

import helpers
import skein
from skein import CallError, SkeinExecutor

SLOTS = 4


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.02)


def hold(directory: Path, number: int) -> int:
    """Records that it has started, and returns when the file `open` exists."""
    with open(directory / f"started-{number}", "a") as file:
        file.write("x")
    until((directory / "open").exists)
    return number


def ask_test(request: str) -> None:
    """Has the test that runs this file do something to a node."""
    print(request, flush=True)
    assert sys.stdin.readline() == "done\n"


class NeedsTwoArguments(Exception):
    def __init__(self, first: str, second: str) -> None:
        super().__init__(f"{first} and {second}")


class Case(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)
        self.executor = SkeinExecutor()
        self.addCleanup(self.executor.shutdown)
        self.addCleanup(self.open)

    def open(self) -> None:
        (self.directory / "open").touch()

    def started(self) -> list[int]:
        return sorted(int(path.name[8:]) for path in self.directory.glob("started-*"))

    def get(self, path: str) -> Any:
        return self.executor.client.request("GET", f"/api/v1/{path}")


class Calls(Case):
    def test_lambdas_closures_and_keywords(self) -> None:
        offset = 7
        sums = self.executor.map(lambda a, b: a * b + offset, range(20), range(5, 99))
        self.assertEqual(list(sums), [a * (a + 5) + 7 for a in range(20)])
        self.assertEqual(self.executor.submit(dict, fn=1, self=2).result(), {"fn": 1, "self": 2})
        self.assertEqual(list(self.executor.map(abs, [])), [])

    def test_more_than_10000_items_keep_their_order(self) -> None:
        self.assertEqual(list(self.executor.map(str, range(25_000))), [*map(str, range(25_000))])
        many = self.executor.map(lambda n: -n, range(301), chunksize=2)
        self.assertEqual(list(many), [-n for n in range(301)])

    def test_large_arguments_and_results(self) -> None:
        for size in (3000, 5000, 11_900, 13_000, 9_000_000):
            data = os.urandom(size)
            self.assertTrue(self.executor.submit(lambda d: d[::-1], data).result() == data[::-1])
        # Together, these exceed the output values that a finished run keeps.
        results = self.executor.map(lambda n: bytes([n]) * 9000, range(40))
        self.assertTrue(list(results) == [bytes([n]) * 9000 for n in range(40)])

    def test_each_future_has_its_own_outcome(self) -> None:
        def call(number: int) -> float:
            if number == 3:
                os.kill(os.getpid(), signal.SIGSEGV)
            return sys.exit(4) if number == 4 else 6 / number

        futures = [self.executor.submit(call, number) for number in range(7)]
        self.assertEqual(len(list(concurrent.futures.as_completed(futures))), 7)
        self.assertEqual([futures[n].result() for n in (1, 2, 5, 6)], [6, 3, 1.2, 1])
        self.assertIsInstance(futures[0].exception(), ZeroDivisionError)
        self.assertRaisesRegex(CallError, "SIGSEGV", futures[3].result)
        self.assertIsInstance(futures[4].exception(), SystemExit)

    def test_calls_in_a_burst_keep_their_own_state_and_log(self) -> None:
        seen: list[int] = []

        def record(number: int) -> list[int]:
            print(f"call {number}")
            seen.append(-number)
            return seen

        futures = []
        for number in range(300):
            # Some runs have one function for all their calls, and others have several.
            if number in (280, 290):
                seen.append(number)
            futures.append(self.executor.submit(record, number))
        for number, future in enumerate(futures):
            self.assertEqual(future.result(), [n for n in (280, 290) if n <= number] + [-number])
        for number in (0, 150, 299):
            self.assertEqual(futures[number].logs(), f"call {number}\n")

    def test_a_slow_call_holds_up_none_of_the_quick_ones_around_it(self) -> None:
        def call(directory: Path, number: int) -> int:
            return hold(directory, number) if number == 150 else number

        futures = [self.executor.submit(call, self.directory, number) for number in range(300)]
        slow = futures.pop(150)
        self.assertEqual([each.result(60) for each in futures], [*range(150), *range(151, 300)])
        self.assertFalse(slow.done())
        self.open()
        self.assertEqual(slow.result(), 150)

    def test_a_quick_call_either_runs_once_or_is_cancelled(self) -> None:
        self.open()
        futures = [self.executor.submit(hold, self.directory, number) for number in range(400)]
        futures[100].result()
        cancelled = [number for number in range(110, 400, 30) if futures[number].cancel()]
        others = [number for number in range(400) if number not in cancelled]
        self.assertEqual([futures[number].result() for number in others], others)
        until(lambda: self.get("status")["runs"]["live"] == 0)
        self.assertEqual(self.started(), others)
        self.assertEqual({path.read_text() for path in self.directory.glob("started-*")}, {"x"})

    def test_map_yields_the_results_before_an_exception_in_a_chunk(self) -> None:
        results = self.executor.map(lambda n: 6 // (3 - n), range(9), chunksize=5)
        self.assertEqual([next(results) for _ in range(3)], [2, 3, 6])
        self.assertRaises(ZeroDivisionError, next, results)

    def test_an_exception_that_cannot_travel_keeps_its_traceback(self) -> None:
        def fail(can_be_pickled: bool) -> None:
            raise NeedsTwoArguments("a", "b") if can_be_pickled else OSError(threading.Lock())

        for can_be_pickled, text in ((True, "NeedsTwoArguments: a and b"), (False, "OSError: <")):
            error = self.executor.submit(fail, can_be_pickled).exception()
            assert isinstance(error, CallError)
            self.assertIn(text, str(error))
            self.assertRegex(
                str(error.__cause__), r'last\):\n  File ".*cases.py", line \d+, in fail'
            )

    def test_values_that_cannot_be_pickled(self) -> None:
        self.assertRaises(TypeError, self.executor.submit(str, threading.Lock()).result)
        result = self.executor.submit(lambda: threading.Lock()).result
        self.assertRaisesRegex(pickle.PicklingError, "result cannot be pickled", result)

    def test_functions_and_classes_of_local_modules(self) -> None:
        result = self.executor.submit(helpers.triple, helpers.Point(2)).result()
        self.assertIs(type(result), helpers.Point)
        self.assertEqual(result.x, 6)

    def test_the_nodes_use_the_cloudpickle_of_the_client(self) -> None:
        local = importlib.import_module("cloudpickle")
        remote = self.executor.submit(lambda: sys.modules["cloudpickle"].__file__).result()
        self.assertNotEqual(remote, local.__file__)
        self.assertEqual(Path(str(remote)).read_text(), Path(str(local.__file__)).read_text())

    def test_without_cloudpickle_only_importable_functions_travel(self) -> None:
        with mock.patch.dict(sys.modules, cloudpickle=None):
            executor = SkeinExecutor()
        with executor:
            self.assertEqual(executor.submit(helpers.triple, helpers.Point(2)).result().x, 6)
            for refused in (executor.submit(lambda: 1), executor.submit(ask_test, "")):
                self.assertRaisesRegex(pickle.PicklingError, "install cloudpickle", refused.result)

    def test_the_minor_version_is_required_and_checked(self) -> None:
        with mock.patch.object(sys.implementation, "cache_tag", "cpython-38"):
            executor = SkeinExecutor()
        with executor:
            self.assertRaisesRegex(CallError, "pickled by cpython-38", executor.submit(int).result)
        with mock.patch("skein._executor_batch.PYTHON_VERSION", "3.99"):
            executor = SkeinExecutor()
        with executor, self.assertLogs("skein") as logs:
            future = executor.submit(int)
            until(lambda: logs.output)
            self.assertTrue(future.cancel())
        self.assertRegex(logs.output[0], "python3.*3.99")

    def test_a_repeated_submission_runs_once(self) -> None:
        self.open()
        transport: Any = self.executor.client.transport
        send = transport._send
        lost: list[object] = []

        def lose_first_answer(endpoint: object, request: Any, *options: Any) -> Any:
            response = send(endpoint, request, *options)
            if request.path == "/api/v1/runs" and not lost:
                lost.append(response.json()["runId"])
                response.close()
                raise skein._transport.BrokenConnection("lost")
            return response

        with mock.patch.object(transport, "_send", lose_first_answer):
            future = self.executor.submit(hold, self.directory, 1)
            self.assertEqual(future.result(), 1)
        self.assertEqual([future.run_id], lost)
        self.assertEqual((self.directory / "started-1").read_text(), "x")

    def test_the_result_of_another_run_is_ignored(self) -> None:
        future = self.executor.submit(hold, self.directory, 1)
        until(future.running)
        other = base64.b64encode(pickle.dumps(([pickle.dumps(["other"])], None, []))).decode()
        modules = {"hold": {"run": f'echo outcome0={other} >> "$SKEIN_OUTPUT"'}}
        self.assertEqual(future.module, "hold")
        body = {"pipeline": json.dumps({"name": "python", "modules": modules})}
        run_id = self.executor.client.request("POST", "/api/v1/runs", body)["runId"]
        until(lambda: self.get(f"runs/{run_id}?consistency=strong")["phase"] == "succeeded")
        self.open()
        self.assertEqual(future.result(), 1)

    def test_each_call_starts_in_an_empty_directory_that_is_then_deleted(self) -> None:
        def litter(_: int) -> tuple[list[str], str]:
            found = os.listdir()
            Path("litter").touch()
            return found, os.getcwd()

        found, directories = zip(*self.executor.map(litter, range(2 * SLOTS)))
        self.assertEqual(list(found), [[]] * 2 * SLOTS)
        until(lambda: not any(Path(each).parent.exists() for each in directories))

    def test_a_small_result_needs_no_request_besides_the_submission(self) -> None:
        self.executor.submit(int).result()
        transport = self.executor.client.transport
        with mock.patch.object(transport, "request", wraps=transport.request) as request:
            futures = [self.executor.submit(abs, -n) for n in range(3)]
            self.assertEqual([future.result() for future in futures], [0, 1, 2])
        # A slow run may be polled, but only as a whole.
        reads = [call.args[1] for call in request.call_args_list if call.args[0] == "GET"]
        self.assertEqual([path for path in reads if "/modules/" in path], [])

    def test_prints_are_in_the_log(self) -> None:
        future = self.executor.submit(print, "hello from a node")
        future.result()
        self.assertIn("hello from a node\n", future.logs())

    def test_asyncio(self) -> None:
        async def squares() -> list[int]:
            loop = asyncio.get_running_loop()
            calls = [loop.run_in_executor(self.executor, pow, n, 2) for n in range(4)]
            return await asyncio.gather(*calls)

        self.assertEqual(asyncio.run(squares()), [0, 1, 4, 9])

    def test_a_cancelled_call_never_runs_and_the_others_run_once(self) -> None:
        futures = [self.executor.submit(hold, self.directory, n) for n in range(12)]
        until(lambda: len(self.started()) == SLOTS and all(each.run_id for each in futures))
        first, second, *_ = (n for n in range(12) if n not in self.started())
        self.assertFalse(futures[self.started()[0]].cancel())
        self.assertTrue(futures[first].cancel() and futures[second].cancel())
        self.open()
        self.assertEqual(concurrent.futures.wait(futures, 60).not_done, set())
        others = [n for n in range(12) if n not in (first, second)]
        self.assertEqual([futures[n].result() for n in others], others)
        until(lambda: self.get("status")["runs"]["live"] == 0)
        self.assertEqual(self.started(), others)
        self.assertEqual({path.read_text() for path in self.directory.glob("started-*")}, {"x"})

    def test_shutdown_cancels_what_has_not_started(self) -> None:
        futures = [self.executor.submit(hold, self.directory, n) for n in range(200)]
        until(lambda: len(self.started()) == SLOTS)
        self.executor.shutdown(wait=False, cancel_futures=True)
        self.assertRaisesRegex(RuntimeError, "after shutdown", self.executor.submit, int)
        self.open()
        self.executor.shutdown()
        self.assertEqual(
            [each.result() for each in futures if not each.cancelled()], self.started()
        )
        self.assertEqual(len(self.started()), SLOTS)

    def test_the_timeout_of_map_cancels_its_run(self) -> None:
        results = self.executor.map(time.sleep, [600] * 9, timeout=0.3)
        self.assertRaises(concurrent.futures.TimeoutError, next, results)
        self.executor.shutdown()
        until(lambda: self.get("status")["runs"]["live"] == 0)

    def test_retries_and_timeout(self) -> None:
        def flaky(path: Path, crashes: bool) -> int:
            with open(path, "a") as file:
                file.write("x")
            if len(path.read_text()) < 3:
                return os._exit(1) if crashes else 1 // 0
            return 3

        with SkeinExecutor(retries=2) as executor:
            paths = [self.directory / "raises", self.directory / "crashes"]
            self.assertEqual(list(executor.map(flaky, paths, [False, True])), [3, 3])
        with SkeinExecutor(retries=1) as executor:
            self.assertRaises(
                ZeroDivisionError, executor.submit(flaky, self.directory / "f", False).result
            )
            self.assertEqual((self.directory / "f").read_text(), "xx")
        with SkeinExecutor(timeout=0.2) as executor:
            self.assertRaisesRegex(CallError, "time", executor.submit(time.sleep, 600).result)

    def test_requirements(self) -> None:
        names = ["OMP_NUM_THREADS", "CUDA_VISIBLE_DEVICES"]

        def variables(directory: Path) -> list[str | None]:
            hold(directory, 1)
            return [os.environ.get(name) for name in names]

        with SkeinExecutor(cpu=2, memory="64MiB", gpu=1, labels={"rack": "n1"}) as executor:
            future = executor.submit(variables, self.directory)
            try:
                # A finished module shows its reservation only if its memory use was sampled.
                until(future.running)
                module = self.get(f"runs/{future.run_id}/modules/{future.module}")
            finally:
                self.open()
        self.assertEqual(future.result(), ["2", "0"])
        self.assertEqual((module["node"], module["memoryAsked"]), ("n1", 64 << 20))
        for wrong in ({"memory": "a lot"}, {"retries": -1}, {"gpu": 0.5}, {"timeout": 0}):
            self.assertRaises(skein.ConfigurationError, SkeinExecutor, **wrong)

    def test_an_unreachable_cluster_fails_the_futures(self) -> None:
        with SkeinExecutor(skein.Client(data_dir=self.directory)) as executor:
            self.assertRaises(skein.UnreachableError, executor.submit(int).result)


class Failover(Case):
    def test_the_leader_is_killed_during_a_burst_of_calls(self) -> None:
        def call(directory: Path, number: int) -> int:
            if number in range(200, 200 + SLOTS):
                return hold(directory, number)
            with open(directory / f"started-{number}", "a") as file:
                file.write("x")
            return number

        futures = [self.executor.submit(call, self.directory, number) for number in range(400)]
        futures[150].result()
        finished = [number for number, future in enumerate(futures) if future.done()]
        ask_test("kill")
        futures += [self.executor.submit(call, self.directory, n) for n in range(400, 500)]
        self.open()
        self.assertEqual([future.result(120) for future in futures], list(range(500)))
        counts = [len((self.directory / f"started-{n}").read_text()) for n in range(500)]
        # Only the calls that were unfinished when the node was killed may have run again.
        self.assertEqual({counts[number] for number in [*finished, *range(400, 500)]}, {1})


class Losses(Case):
    def test_the_contacted_node_is_lost_with_the_only_copy_of_an_argument(self) -> None:
        transport, data = self.executor.client.transport, os.urandom(100_000)
        request = transport.request
        lost: list[object] = []

        def lose_node_after_upload(method: str, path: str, body: Any = None, **rest: Any) -> Any:
            if path == "/api/v1/runs" and not lost:
                lost.append(transport.current)
                ask_test(f"kill {request('GET', '/api/v1/status')['node']['name']}")
            return request(method, path, body, **rest)

        with mock.patch.object(transport, "request", lose_node_after_upload):
            self.assertTrue(self.executor.submit(bytes, data).result() == data)
        self.assertNotIn(transport.current, lost)

    def test_a_lost_result_is_computed_again(self) -> None:
        transport, data = self.executor.client.transport, os.urandom(100_000)
        exchange = transport.exchange
        lost: list[object] = []

        def delete_before_download(request: Any, read: Any) -> Any:
            if request.path.endswith("/content") and not lost:
                lost.append(request.path)
                ask_test(f"delete {request.path.split('/')[-2]}")
            return exchange(request, read)

        self.open()
        with mock.patch.object(transport, "exchange", delete_before_download):
            future = self.executor.submit(lambda path: (hold(path, 1), data), self.directory)
            self.assertTrue(future.result() == (1, data))
        self.assertEqual((self.directory / "started-1").read_text(), "xx")


if __name__ == "__main__":
    unittest.main()
