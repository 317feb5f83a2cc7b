"""What the caller learns about the warnings, files and environment variables of its calls."""

import contextlib
import glob
import multiprocessing
import os
import subprocess
import sys
import tempfile
import time
import unittest
import warnings
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from unittest import mock

import skein

ONE_NODE = {"rack": "n0"}


class RangeWarning(UserWarning):
    def __init__(self, *, limit):
        self.limit = limit

    def __str__(self):
        return f"above {self.limit}"


class SealedWarning(UserWarning):
    def __init_subclass__(cls):
        raise TypeError

    def __str__(self):
        return "sealed"


def warn_in_many_ways():
    class LocalWarning(FutureWarning):
        pass

    for _ in range(2):
        warnings.warn("once", stacklevel=1)
    warnings.warn(RangeWarning(limit=3), stacklevel=1)
    warnings.warn("local", LocalWarning, stacklevel=1)
    warnings.warn("hidden", PendingDeprecationWarning, stacklevel=1)
    with warnings.catch_warnings(record=True):
        warnings.warn("caught", stacklevel=1)
    with warnings.catch_warnings(action="always"):
        warnings.warn("enabled", PendingDeprecationWarning, stacklevel=1)
    raise ValueError


def print_warnings(kind):
    if kind == "loky":
        from joblib.externals import loky

        pool = loky.ProcessPoolExecutor(1)
    elif kind == "spawn":
        pool = ProcessPoolExecutor(1, multiprocessing.get_context(kind))
    else:
        pool = skein.SkeinExecutor(labels=ONE_NODE)
    with pool:
        assert isinstance(pool.submit(warn_in_many_ways).exception(), ValueError)


def save(name, divisor=1, text="", delay=0):
    time.sleep(delay)
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text(text)
    return 1 / divisor


class Reports(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.caught = self.enterContext(warnings.catch_warnings(record=True, action="always"))
        warnings.simplefilter("ignore", ResourceWarning)
        self.executor = self.enterContext(skein.SkeinExecutor(labels=ONE_NODE, env={"SENT": "1"}))

    def take(self):
        texts = [str(each.message) for each in self.caught]
        self.caught.clear()
        return "\n".join(texts)

    def test_the_terminal_shows_the_same_warnings_as_with_local_pools(self):
        def printed(kind):
            command = [sys.executable, "-B", __file__, "--pool", kind]
            return subprocess.run(command, capture_output=True, text=True, check=True).stderr

        found = printed("skein")
        self.assertIn("RangeWarning: above 3", found)
        self.assertEqual(found, printed("spawn"))
        self.assertEqual(found, printed("loky"))

    def test_filters_hide_the_warnings_of_a_call_but_do_not_fail_it(self):
        warnings.simplefilter("error")
        warnings.filterwarnings("ignore", category=UserWarning, module="__main__")
        self.assertRaises(ValueError, self.executor.submit(warn_in_many_ways).result)
        self.assertEqual(self.take(), "local\nenabled")

    def test_a_flood_of_warnings_is_cut_short(self):
        list(self.executor.map(warnings.warn, map(str, range(500)), chunksize=500))
        self.assertEqual(len(self.caught), 101)
        self.assertIn("only in their logs", self.take())

    def test_saved_files_come_back_even_if_the_call_raises(self):
        self.assertEqual(self.executor.submit(save, "models/a", text="fitted").result(), 1)
        self.assertEqual(Path("models/a").read_text(), "fitted")
        self.assertRaises(ZeroDivisionError, self.executor.submit(save, "b", 0).result)
        self.assertEqual(sorted(os.listdir()), ["b", "models"])
        self.assertEqual(self.take(), "")

    def test_large_files_links_modes_and_empty_directories_come_back(self):
        def build(content):
            os.mkdir("empty")
            Path("outcome.pickle").write_bytes(content)
            os.chmod("outcome.pickle", 0o700)
            os.symlink(os.path.abspath("outcome.pickle"), "latest")
            os.mkfifo("pipe")

        content = os.urandom(5_000_000)
        self.executor.submit(build, content).result()
        self.assertEqual(sorted(os.listdir()), ["empty", "latest", "outcome.pickle"])
        self.assertEqual(os.readlink("latest"), "outcome.pickle")
        self.assertTrue(Path("latest").read_bytes() == content and os.access("latest", os.X_OK))

    def test_the_last_call_wins_and_the_callers_own_file_keeps_a_backup(self):
        def contents():
            return {path.name: path.read_text() for path in Path().iterdir()}

        save("out", text="mine")
        with skein.SkeinExecutor() as executor:
            executor.submit(save, "out", text="slow", delay=2)
            executor.submit(save, "out", text="last")
        self.assertEqual(contents(), {"out": "last", "out.~1~": "mine"})
        save("out", text="edited")
        for text in ("edited", "new", "newer"):
            self.executor.submit(save, "out", text=text).result()
        self.assertEqual(contents(), {"out": "newer", "out.~1~": "mine", "out.~2~": "edited"})

    def test_files_go_to_the_directory_of_the_submission(self):
        os.mkdir("first")
        with contextlib.chdir("first"):
            future = self.executor.submit(save, "a", delay=0.2)
        future.result()
        self.assertEqual(os.listdir("first"), ["a"])

    def test_a_file_that_cannot_be_saved_fails_its_call(self):
        os.mkdir("taken")
        self.assertRaisesRegex(
            skein.ResultError, "taken", self.executor.submit(save, "taken").result
        )

    def test_calls_that_lose_nothing_are_silent(self):
        self.executor.submit(save, os.path.abspath("kept")).result()
        self.executor.submit(lambda: save("a/b") and os.remove("a/b")).result()
        self.executor.submit(len, os.urandom(1_000_000)).result()
        self.executor.submit(glob.glob, "*.absent").result()
        self.executor.submit(lambda: (os.getenv("ABSENT"), dict(os.environ))).result()
        self.assertEqual(self.take(), "")

    def test_every_call_of_a_chunk_or_group_returns_its_file(self):
        self.assertEqual(sum(self.executor.map(save, map(str, range(1000)))), 1000)
        with skein.SkeinExecutor(labels=ONE_NODE, group_calls=True) as executor:
            for number in range(1000, 1020):
                executor.submit(save, str(number))
        self.assertEqual(len(os.listdir()), 1020)

    def test_a_general_error_filter_fails_no_call(self):
        warnings.simplefilter("error", RuntimeWarning)
        list(self.executor.map(warnings.warn, map(str, range(200)), chunksize=200))
        self.assertIn("only in their logs", self.take())

    def test_a_warning_whose_class_forbids_subclasses_is_shown(self):
        self.executor.submit(lambda: warnings.warn(SealedWarning(), stacklevel=1)).result()
        self.assertEqual(self.take(), "sealed")

    def test_a_search_for_the_callers_files_raises(self):
        save("data/a.csv")
        for search in (
            lambda: glob.glob("data/*.csv"),
            lambda: list(Path("data").glob("*.csv")),
            lambda: list(Path("data").rglob("*.csv")),
            lambda: list(os.walk("data")),
        ):
            self.assertIn(
                "found nothing for 'data/*", str(self.executor.submit(search).exception())
            )
        error = self.executor.submit(open, "data/a.csv").exception()
        self.assertIn("empty working directory", error.__notes__[0])

    def test_a_search_misses_only_the_files_that_were_there_at_its_submission(self):
        def resume(name):
            return glob.glob("parts/*") or save(f"parts/{name}", delay=0.3)

        self.assertEqual(list(self.executor.map(resume, "abc")), [1] * 3)
        self.assertRaises(skein.ConfigurationError, self.executor.submit(resume, "d").result)

    def test_reading_a_variable_that_was_not_sent_raises(self):
        def ignoring_errors():
            with contextlib.suppress(Exception):
                return os.environ["MODE"]

        with mock.patch.dict(os.environ, MODE="fast", SENT="2", UNREAD="3"):
            reads = [lambda: os.getenv("MODE"), lambda: "MODE" in os.environ, ignoring_errors]
            futures = [self.executor.submit(read) for read in reads * 2]
            self.assertEqual(self.executor.submit(os.getenv, "SENT").result(), "1")
            self.assertNotIn("UNREAD", self.executor.submit(lambda: dict(os.environ)).result())
        for future in futures:
            self.assertRaisesRegex(RuntimeError, r"env=\{'MODE': \.\.\.\}", future.result)
        self.assertIsNone(self.executor.submit(os.getenv, "MODE").result())

    def test_a_call_may_read_the_variables_of_its_node_and_those_that_it_sets(self):
        def own_mode():
            with mock.patch.dict(os.environ, MODE="own"):
                return os.environ["MODE"]

        self.enterContext(mock.patch.dict(os.environ, MODE="fast", CUDA_VISIBLE_DEVICES="7"))
        self.assertEqual(self.executor.submit(own_mode).result(), "own")
        self.assertTrue(self.executor.submit(os.getenv, "PATH").result())
        self.assertEqual(self.executor.submit(os.getenv, "CUDA_VISIBLE_DEVICES").result(), "")

    def test_joblib_returns_a_relative_cache_and_reports_a_model_that_does_not_converge(self):
        import joblib
        from sklearn.datasets import load_iris
        from sklearn.exceptions import ConvergenceWarning
        from sklearn.linear_model import LogisticRegression
        from sklearn.model_selection import cross_val_score

        skein.register_joblib(labels=ONE_NODE)
        self.enterContext(joblib.parallel_config(backend="skein", n_jobs=2))
        cached = joblib.Memory("cachedir", verbose=0).cache(os.path.basename)
        self.assertEqual(joblib.Parallel()([joblib.delayed(cached)("a/b")]), ["b"])
        self.assertTrue(list(Path("cachedir").rglob("output.pkl")))
        cross_val_score(LogisticRegression(max_iter=1), *load_iris(return_X_y=True), cv=2)
        self.assertEqual([each.category for each in self.caught], [ConvergenceWarning] * 2)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--pool"]:
        print_warnings(sys.argv[2])
    else:
        unittest.main()
