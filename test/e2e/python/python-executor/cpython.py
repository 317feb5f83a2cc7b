"""Runs CPython's own tests of ProcessPoolExecutor against SkeinExecutor.

They are loaded from the interpreter's `test` package, which Debian ships as libpython3.N-testsuite.
"""

from __future__ import annotations

import functools
import importlib
import os
import sys
import tempfile
import types
import unittest
import uuid
from pathlib import Path
from typing import Any
from unittest import mock

import option_calls
from skein import SkeinExecutor, _executor_batch

SUITE = "test.test_concurrent_futures"
#: The classes, with their files in the versions in which the suite is a package.
#: FailingInitializerMixin cannot apply, because it passes a multiprocessing queue to the process.
CLASSES = {
    "ProcessPoolExecutorTest": "test_process_pool",
    "ExecutorShutdownTest": "test_shutdown",
    "WaitTests": "test_wait",
    "AsCompletedTests": "test_as_completed",
    "InitializerMixin": "test_init",
    "ExecutorDeadlockTest": "test_deadlock",
}
NOT_APPLICABLE = {
    "it uses private members of ProcessPoolExecutor": """
        test_killed_child test_traceback test_saturation test_idle_process_reuse_one
        test_idle_process_reuse_multiple test_max_tasks_per_child test_shutdown_deadlock_pickle
        test_max_tasks_per_child_defaults_to_spawn_context test_python_finalization_error
        test_gh105829_should_not_deadlock_if_wakeup_pipe_full""",
    "a multiprocessing manager serves only its own descendants": "test_ressources_gced_in_workers",
    "a call prints to its log, not to the caller's output": """
        test_interpreter_shutdown test_hang_gh83386""",
    "it expects the first call to start before it can be cancelled": "test_cancel_futures",
    "a call that cannot be unpickled raises the reason, and breaks nothing": """
        test_error_at_task_unpickle test_exit_at_task_unpickle""",
}
#: These tests expect a sleep to outlast them. So that it does under any load, it ends with the test.
OUTLASTED = """
    test_first_completed test_first_completed_some_already_completed test_first_exception
    test_first_exception_some_already_complete test_first_exception_one_already_failed
    test_timeout test_zero_timeout test_map_timeout""".split()


def find(name: str, file: str) -> Any:
    module = importlib.import_module(SUITE)
    if hasattr(module, "__path__"):
        module = importlib.import_module(f"{SUITE}.{file}")
    return getattr(module, name)


class OnSkein:
    executor_type = SkeinExecutor
    executor: SkeinExecutor
    ctx = "spawn"

    def setUp(self) -> None:
        name = self._testMethodName
        for reason, names in NOT_APPLICABLE.items():
            if name in names.split():
                self.skipTest(reason)
        if name != "test_initializer":
            # Starting processes is most of the cost, so the executors share theirs.
            self.patch(
                _executor_batch, "uuid", types.SimpleNamespace(uuid4=lambda: uuid.UUID(int=1))
            )
        module = sys.modules[getattr(self, name).__module__]
        if hasattr(module, "assert_python_ok"):
            run = functools.partial(run_program, module.assert_python_ok)
            self.patch(module, "assert_python_ok", run)
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.gate = Path(directory.name, "open")
        if name in OUTLASTED:
            sleep = functools.partial(option_calls.sleep_until, self.gate)
            clock = types.SimpleNamespace(**{**vars(module.time), "sleep": sleep})
            self.patch(module, "time", clock)
            # They also expect the short calls to end in order.
            self.worker_count = 1
        super().setUp()
        if name in OUTLASTED:
            self.executor.submit(find("mul", "executor"), 1, 1).result()

    def tearDown(self) -> None:
        self.gate.touch()
        self.executor.shutdown()

    def patch(self, owner: object, name: str, value: object) -> None:
        patcher = mock.patch.object(owner, name, value)
        patcher.start()
        self.addCleanup(patcher.stop)


def run_program(assert_python_ok: Any, option: str, text: str) -> Any:
    text = text.replace("from concurrent.futures import Skein", "from skein import Skein")
    return assert_python_ok(
        option, text, PYTHONPATH=os.environ["PYTHONPATH"], PYTHONDONTWRITEBYTECODE="1"
    )


def load_tests(loader: unittest.TestLoader, *_: object) -> unittest.TestSuite:
    suite = unittest.TestSuite()
    for name, file in CLASSES.items():
        bases = (OnSkein, find(name, file), find("ExecutorMixin", "util"), unittest.TestCase)
        tests = loader.loadTestsFromTestCase(type(name, bases, {}))
        assert tests.countTestCases() > 0, name
        suite.addTests(tests)
    return suite


if __name__ == "__main__":
    unittest.main(verbosity=2)
