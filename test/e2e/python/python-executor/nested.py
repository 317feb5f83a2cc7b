"""Tests of calls and modules that wait for nested work, on one node with two slots."""

from __future__ import annotations

import os
import tempfile
import unittest
from pathlib import Path

import skein
from option_calls import nest, nest_in_child, sleep_until, until
from skein import SkeinExecutor
from skein._deadlock import find_deadlock

DATA_DIR = os.environ["SKEIN_DATA_DIR"]
ENV = {"PYTHONPATH": os.environ["PYTHONPATH"], "PYTHONDONTWRITEBYTECODE": "1"}


class Nested(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)

    def test_one_of_the_calls_that_hold_all_slots_gives_up(self) -> None:
        with SkeinExecutor(env=ENV, timeout=120) as executor:
            futures = [executor.submit(nest, DATA_DIR, self.directory, 2, n) for n in (1, 2)]
        [error] = [each.exception() for each in futures if each.exception()]
        self.assertIsInstance(error, skein.DeadlockError)
        self.assertIn("max_workers", str(error))

    def test_child_processes_of_calls_report_a_deadlock_too(self) -> None:
        with SkeinExecutor(env=ENV, timeout=120) as executor:
            futures = [
                executor.submit(nest_in_child, method, DATA_DIR, self.directory, 2, n)
                for n, method in enumerate(["fork", "spawn"])
            ]
        [error] = [each.exception() for each in futures if each.exception()]
        self.assertIsInstance(error, skein.DeadlockError)

    def test_a_nested_call_waits_for_a_slot_that_other_work_holds(self) -> None:
        gate = self.directory / "open"
        with SkeinExecutor(env=ENV, timeout=120) as executor:
            until(executor.submit(sleep_until, gate).running)
            outer = executor.submit(nest, DATA_DIR, self.directory, 1, 7)
            until(outer.running)

            def get(path: str) -> dict:
                return executor.client.request("GET", path)

            until(lambda: "waits-for" in str(get(f"/api/v1/runs/{outer.run_id}/progress")))
            deadlock = find_deadlock(get, get("/api/v1/queue")["oldest"]["runId"])
            gate.touch()
        self.assertEqual((deadlock, outer.result()), (None, 7))

    def test_waiting_calls_do_not_exhaust_the_processes_of_a_node(self) -> None:
        # A node with two slots has one process for each core.
        count = max(2, len(os.sched_getaffinity(0)))
        with SkeinExecutor(env=ENV, cpu=0, timeout=120) as executor:
            futures = [executor.submit(nest, DATA_DIR, self.directory, 2, n) for n in range(count)]
        self.assertEqual([each.result() for each in futures], list(range(count)))

    def test_a_command_gives_up_a_run_that_needs_its_mutex(self) -> None:
        inner = {"modules": {"inner": {"run": "true", "mutex": "printer"}}}
        program = f"""if True:
            import skein
            run = skein.Client(data_dir={DATA_DIR!r}).submit({inner})
            try:
                list(run.logs(follow=True))
            except skein.DeadlockError:
                run.wait()
        """
        outer = {"run": 'python3 -c "$PROGRAM"', "mutex": "printer", "timeout": "2m"}
        pipeline = {"env": {**ENV, "PROGRAM": program}, "modules": {"outer": outer}}
        with skein.Client() as client:
            run = client.submit(pipeline, directory=self.directory)
            self.assertRaisesRegex(skein.RunFailedError, "DeadlockError.*mutex printer", run.wait)


if __name__ == "__main__":
    unittest.main()
