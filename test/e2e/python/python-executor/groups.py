"""Tests of calls of `submit` that share a module. python-executor.e2e.ts runs them."""

from __future__ import annotations

import concurrent.futures
import ctypes
import fcntl
import multiprocessing
import os
import sys
import tempfile
import time
import unittest
import warnings
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest import mock

from skein import CallError, ConfigurationError, SkeinExecutor

#: A burst makes four groups of eight calls, and this call is in the middle of the second.
CALLS, ODD = 32, 11
OTHERS = [number for number in range(CALLS) if number != ODD]
#: A group may end after 100 ms. This allows for the precision of timers.
GROUP_MS_MIN = 90


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.02)


def act(directory: str, number: int, action: str) -> object:
    with open(f"{directory}/{number}", "a") as file:
        file.write("x")
    assert os.listdir() == [] and not sys.stdout.closed
    if action == "block":
        os.write(1, b"blocked")
        with open(f"{directory}/lock") as file:
            # PyDLL keeps the GIL, so no other thread of this process can help.
            ctypes.PyDLL(None).flock(file.fileno(), fcntl.LOCK_SH)
    actions: dict[str, Callable[[], object]] = {
        "raise": lambda: 1 // 0,
        "crash": lambda: os._exit(3),
        "sleep": lambda: time.sleep(600),
        "print": lambda: os.write(2, b"native\n"),
        "large": lambda: os.urandom(50_000),
        "litter": lambda: open("litter", "w").close(),
        "chdir": lambda: os.chdir("/"),
        "close": sys.stdout.close,
    }
    return actions.get(action, lambda: number)()


def submit_burst(
    executor: SkeinExecutor, submit: Callable[[int], Any]
) -> tuple[list[Any], list[Any]]:
    """Returns the futures of a burst, and the items of the first run that is submitted for it."""
    transport = executor.client.transport
    with mock.patch.object(transport, "request", wraps=transport.request) as request:

        def specs() -> list[Any]:
            sent = [call.args for call in request.call_args_list]
            return [args[2]["spec"] for args in sent if args[:2] == ("POST", "/api/v1/runs")]

        # The sender sees the whole burst at once, however slow this host is.
        with executor._dispatcher._lock:
            futures = [submit(number) for number in range(CALLS)]
        until(specs)
    return futures, specs()[0]["modules"][0]["foreach"]["source"]["values"]


class Counter:
    def __init__(self) -> None:
        self.calls = 0

    def __call__(self, shared: list[int], *, number: int) -> object:
        self.calls += 1
        shared.append(number)
        if number % 13 == 5:
            raise KeyError(number)
        return self.calls, shared


class Case(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)

    def start(self, *, warms_up: bool = True, **options: Any) -> None:
        self.executor = SkeinExecutor(group_calls=True, **options)
        self.addCleanup(self.executor.shutdown)
        self.lock = open(self.directory / "lock", "w")
        self.addCleanup(self.lock.close)
        fcntl.flock(self.lock, fcntl.LOCK_EX)
        if warms_up:
            # The first call in a process is slow, and would end its group.
            list(self.executor.map(act, [str(self.directory)] * 16, [-1] * 16, [""] * 16))

    def grouped(self, submit: Callable[[int], Any]) -> list[Any]:
        """Submits a burst, and checks that it is sent as four groups."""
        futures, items = submit_burst(self.executor, submit)
        self.assertEqual([len(item["group"]) for item in items], [8, 8, 8, 8])
        return futures

    def burst(self, action: str, others: str = "") -> list[Any]:
        for path in self.directory.glob("[0-9]*"):
            path.unlink()
        place = str(self.directory)
        return self.grouped(
            lambda n: self.executor.submit(act, place, n, action if n == ODD else others)
        )

    def starts(self, number: int) -> int:
        path = self.directory / str(number)
        return len(path.read_text()) if path.exists() else 0

    def assert_others_ran_once(self, futures: list[Any]) -> None:
        self.assertEqual([futures[number].result(60) for number in OTHERS], OTHERS)
        self.assertEqual({self.starts(number) for number in OTHERS}, {1})


class Groups(Case):
    def test_each_call_has_its_own_module_by_default(self) -> None:
        with SkeinExecutor() as executor:
            for _ in range(3):
                futures, items = submit_burst(executor, lambda n: executor.submit(abs, -n))
                self.assertEqual([future.result() for future in futures], list(range(CALLS)))
                self.assertEqual(len(items), CALLS)
                self.assertEqual(len({future.module for future in futures}), CALLS)

    def test_options_that_count_modules_are_refused(self) -> None:
        for option in ("max_workers", "max_tasks_per_child"):
            with self.assertRaisesRegex(ConfigurationError, option):
                SkeinExecutor(group_calls=True, **{option: 2})

    def test_a_group_runs_all_its_calls_unless_its_time_is_up(self) -> None:
        # With one slot, the first call stays in the first run. The second burst is warm.
        self.start(labels={"rack": "n0"})
        for _ in range(2):
            futures = self.grouped(lambda n: self.executor.submit(abs, -n))
            self.assertEqual([future.result() for future in futures], list(range(CALLS)))
            path = f"/api/v1/runs/{futures[0].run_id}/modules?consistency=strong"
            modules = self.executor.client.request("GET", path)["modules"]
            ended = [each for each in modules if each["item"] and each["phase"] == "succeeded"]
            self.assertTrue(ended)
            for module in ended:
                place = (futures[0].run_id, module["name"])
                sharing = [each for each in futures if (each.run_id, each.module) == place]
                self.assertEqual(len(sharing), module["values"]["started"])
                if len(sharing) < 8:
                    self.assertGreaterEqual(module["durationMs"], GROUP_MS_MIN)

    def test_state_and_exceptions_are_those_of_a_local_pool(self) -> None:
        def outcomes(futures: list[Any]) -> list[str]:
            return [repr(future.exception() or future.result()) for future in futures]

        counter, shared = Counter(), [-1]
        with concurrent.futures.ProcessPoolExecutor(
            1, multiprocessing.get_context("spawn")
        ) as pool:
            expected = outcomes([pool.submit(counter, shared, number=n) for n in range(CALLS)])
        self.start()
        futures = self.grouped(lambda n: self.executor.submit(counter, shared, number=n))
        self.assertEqual(outcomes(futures), expected)

    def test_a_call_leaves_nothing_to_its_neighbours(self) -> None:
        self.start()
        for action in ("print", "large", "litter", "chdir", "close"):
            with self.subTest(action), warnings.catch_warnings():
                warnings.simplefilter("ignore")
                futures = self.burst(action)
                self.assert_others_ran_once(futures)
                self.assertIsNone(futures[ODD].exception())
                self.assertEqual(self.starts(ODD), 1)
                self.assertEqual(futures[ODD - 1].logs() + futures[ODD + 1].logs(), "")
                if action == "print":
                    self.assertEqual(futures[ODD].logs(), "native\n")

    def test_a_blocked_call_holds_up_no_other(self) -> None:
        self.start()
        futures = self.burst("block")
        self.assert_others_ran_once(futures)
        until(lambda: futures[ODD].logs() == "blocked")
        self.assertFalse(futures[ODD].cancel())
        self.lock.close()
        self.assertEqual((futures[ODD].result(), self.starts(ODD)), (ODD, 1))

    def test_only_the_call_that_fails_is_retried(self) -> None:
        for retries in (0, 2):
            self.start(retries=retries)
            self.lock.close()
            for action, text in (("raise", "by zero"), ("crash", "failed: the .* exit code 3$")):
                with self.subTest(action, retries=retries):
                    futures = self.burst(action)
                    self.assertRegex(str(futures[ODD].exception()), text)
                    self.assertEqual(self.starts(ODD), retries + 1)
                    self.assert_others_ran_once(futures)

    def test_only_the_slow_call_times_out(self) -> None:
        self.start(timeout=8)
        futures = self.burst("sleep")
        self.assertRaisesRegex(CallError, "time", futures[ODD].result)
        self.assertNotIn("skein]", str(futures[ODD].exception()))
        self.assert_others_ran_once(futures)

    def test_only_the_calls_of_waiting_groups_can_be_cancelled(self) -> None:
        # This node has one slot, so the first group blocks the others. After quick calls it would
        # claim them ahead, and they would count as started if it were slow to return them.
        self.start(warms_up=False, labels={"rack": "n0"})
        futures = self.burst("block", others="block")
        until(lambda: any(map(self.starts, range(CALLS))))
        self.executor.shutdown(wait=False, cancel_futures=True)
        self.lock.close()
        self.executor.shutdown()
        expected = [0 if future.cancelled() else 1 for future in futures]
        self.assertEqual([self.starts(number) for number in range(CALLS)], expected)
        self.assertEqual(expected[:8], [1] * 8)
        self.assertIn(0, expected)


class LostNode(Case):
    def test_only_the_blocked_call_runs_again(self) -> None:
        self.start()
        futures = self.burst("block")
        self.assert_others_ran_once(futures)
        until(lambda: futures[ODD].logs() == "blocked")
        path = f"/api/v1/runs/{futures[ODD].run_id}/modules/{futures[ODD].module}"
        print(self.executor.client.request("GET", path)["node"], flush=True)
        self.assertEqual(sys.stdin.readline(), "done\n")
        self.lock.close()
        self.assertEqual((futures[ODD].result(120), self.starts(ODD)), (ODD, 2))
        self.assert_others_ran_once(futures)


if __name__ == "__main__":
    unittest.main()
