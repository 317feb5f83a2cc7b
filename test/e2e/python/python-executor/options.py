"""Tests of the options that SkeinExecutor shares with ProcessPoolExecutor, on three nodes."""

from __future__ import annotations

import itertools
import os
import tempfile
import unittest
from concurrent.futures.process import BrokenProcessPool
from pathlib import Path

import skein
from option_calls import count_running, process_id, remember, sleep_until, until
from skein import SkeinExecutor


class Options(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)
        self.gate = self.directory / "open"

    def test_max_workers_bounds_submit_and_map_together(self) -> None:
        with SkeinExecutor(2) as executor:
            first = executor.submit(count_running, self.directory, 0)
            others = executor.map(count_running, [self.directory] * 6, range(1, 7), chunksize=2)
            self.assertTrue(executor.submit(int).cancel())
            until(lambda: len(os.listdir(self.directory)) >= 2)
            progress = executor._dispatcher.progress
            until(lambda: progress().running >= 3)
            during = progress()
            self.gate.touch()
            self.assertEqual(max(first.result(), *others), 2)
        self.assertEqual((during.running, during.waiting), (3, 4))
        self.assertEqual((progress().succeeded, progress().cancelled), (7, 1))

    def test_one_worker_keeps_its_process_until_its_node_is_drained(self) -> None:
        with SkeinExecutor(max_workers=1) as executor:
            first = executor.submit(remember, 0)
            first.result()
            request = executor.client.request
            path = f"/api/v1/runs/{first.run_id}/modules/remember?consistency=strong"
            node = request("GET", path)["node"]
            # The planner would now prefer any other node.
            with SkeinExecutor(labels={"rack": node}) as other:
                until(other.submit(sleep_until, self.gate).running)
                futures = [executor.submit(remember, n) for n in (1, 2, 3)]
                until(lambda: futures[0].run_id)
                self.gate.touch()
            self.assertEqual(futures[-1].result(), [0, 1, 2, 3])
            self.assertRaises(ValueError, list, executor.map(remember, [None] * 5))
            self.assertEqual(executor.submit(remember, 4).result(), [0, 1, 2, 3, 4])
            request("POST", f"/api/v1/nodes/{node}:drain", {})
            # The node that answers may learn of the undrain later than the leader.
            self.addCleanup(until, lambda: executor._nodes.capacity() == 4)
            self.addCleanup(request, "POST", f"/api/v1/nodes/{node}:undrain", {})
            with (
                self.assertLogs("skein") as logs,
                self.assertWarnsRegex(RuntimeWarning, "replaced"),
            ):
                self.assertEqual(list(executor.map(remember, [5, 6])), [[5], [5, 6]])
            self.assertIn("new process", logs.output[0])

    def test_max_tasks_per_child(self) -> None:
        with SkeinExecutor(1, max_tasks_per_child=2) as executor:
            ids = list(executor.map(process_id, range(5)))
        self.assertEqual([ids.index(each) for each in ids], [0, 0, 2, 2, 4])

    def test_env_is_passed_literally(self) -> None:
        env = {"PLAIN": "a b", "EMPTY": "", "ODD": "${{ run.id }} $PLAIN ${HOME} $${{ ' \\${{\n"}
        with SkeinExecutor(1, env=env) as executor:
            self.assertEqual(list(executor.map(os.getenv, env)), list(env.values()))

    def test_a_failed_initializer_breaks_the_executor(self) -> None:
        with SkeinExecutor(1, None, remember, (None,)) as executor:
            results = executor.map(abs, range(3))
            self.assertRaisesRegex(BrokenProcessPool, "initializer", list, results)
            self.assertRaisesRegex(BrokenProcessPool, "initializer", executor.submit, int)

    def test_buffersize_reads_the_input_lazily(self) -> None:
        numbers = itertools.count()
        with SkeinExecutor(1) as executor:
            results = executor.map(str, numbers, buffersize=2)
            self.assertEqual(list(itertools.islice(results, 3)), ["0", "1", "2"])
            self.assertEqual(next(numbers), 5)

    def test_a_crash_is_a_broken_process_pool_without_pickles(self) -> None:
        with SkeinExecutor() as executor, self.assertRaises(BrokenProcessPool) as caught:
            list(executor.map(os._exit, [3, 4]))
        self.assertIsInstance(caught.exception, skein.CallError)
        self.assertRegex(str(caught.exception), r"of run \S+ failed: the function.* 3")

    def test_the_capacity_follows_the_requirements(self) -> None:
        options = [{}, {"cpu": 2}, {"cpu": 0.5}, {"gpu": 1}, {"labels": ["rack=n1"]}, {"cpu": 9}]
        with skein.Client() as client:
            counts = [SkeinExecutor(client, **each)._max_workers for each in options]
        self.assertEqual(counts, [4, 1, 8, 3, 2, 1])

    def test_invalid_options(self) -> None:
        for wrong in ({"max_tasks_per_child": 0}, {"env": {"A": 1}}, {"env": {"A=": ""}}):
            self.assertRaises(skein.ConfigurationError, SkeinExecutor, **wrong)
        for wrong in ({"client": 2.5}, {"client": 2, "max_workers": 2}, {"initializer": 1}):
            self.assertRaises(TypeError, SkeinExecutor, **wrong)
        self.assertRaises(ValueError, SkeinExecutor().map, abs, [], buffersize=0)


if __name__ == "__main__":
    unittest.main()
