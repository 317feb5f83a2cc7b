"""What the caller learns about the warnings, files and environment variables of its calls."""

import contextlib
import glob
import multiprocessing
import os
import subprocess
import sys
import tempfile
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


def save(name, divisor=1):
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).touch()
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

    def test_discarded_files_are_named_even_if_the_call_raises(self):
        future = self.executor.submit(save, "models/a\x1b")
        self.assertEqual(future.result(), 1)
        self.assertIn(r"discarded: 'models/a\x1b'. Return the data", self.take())
        self.assertIn("models/a", future.logs())
        self.assertRaises(ZeroDivisionError, self.executor.submit(save, "b", 0).result)
        self.assertIn("discarded: 'b'", self.take())

    def test_calls_that_lose_nothing_are_silent(self):
        self.executor.submit(save, os.path.abspath("kept")).result()
        self.executor.submit(lambda: save("a/b") and os.remove("a/b")).result()
        self.executor.submit(len, os.urandom(1_000_000)).result()
        self.executor.submit(glob.glob, "*.absent").result()
        self.executor.submit(lambda: (os.getenv("ABSENT"), dict(os.environ))).result()
        self.assertEqual(self.take(), "")

    def test_ten_thousand_calls_draw_five_warnings(self):
        self.assertEqual(sum(self.executor.map(save, map(str, range(10_000)))), 10_000)
        self.assertEqual(len(self.caught), 5)
        self.assertRegex(self.take(), "and 69 more.*Further warnings")
        self.executor.submit(lambda: save("other")).result()
        self.assertIn("'other'", self.take())

    def test_a_general_error_filter_fails_no_call(self):
        warnings.simplefilter("error", RuntimeWarning)
        self.assertEqual(self.executor.submit(save, "scratch").result(), 1)
        self.assertIn("'scratch'", self.take())
        list(self.executor.map(warnings.warn, map(str, range(200)), chunksize=200))
        self.assertIn("only in their logs", self.take())

    def test_a_warning_whose_class_forbids_subclasses_is_shown(self):
        self.executor.submit(lambda: warnings.warn(SealedWarning(), stacklevel=1)).result()
        self.assertEqual(self.take(), "sealed")

    def test_an_error_filter_for_its_message_fails_every_call_that_loses_files(self):
        warnings.filterwarnings("error", "A call of .* wrote files")
        for future in [self.executor.submit(save, name) for name in "abcdefg"]:
            self.assertRaises(RuntimeWarning, future.result)
        self.assertRaises(ZeroDivisionError, self.executor.submit(save, "h", 0).result)

    def test_a_search_for_the_callers_files_draws_a_warning(self):
        save("data/a.csv")
        for search in (
            lambda: glob.glob("data/*.csv"),
            lambda: list(Path("data").glob("*.csv")),
            lambda: list(Path("data").rglob("*.csv")),
            lambda: list(os.walk("data")),
        ):
            self.assertEqual(self.executor.submit(search).result(), [])
            self.assertIn("found nothing for 'data/*", self.take())
        error = self.executor.submit(open, "data/a.csv").exception()
        self.assertIn("empty working directory", error.__notes__[0])

    def test_reading_a_variable_that_was_not_sent_draws_a_warning(self):
        self.enterContext(mock.patch.dict(os.environ, MODE="fast", SENT="2", UNREAD="3"))
        future = self.executor.submit(lambda: (os.getenv("MODE"), os.environ["SENT"]))
        self.assertEqual(future.result(), (None, "1"))
        self.assertEqual(len(self.caught), 1)
        self.assertIn("env={'MODE': ...}", self.take())

    def test_joblib_reports_a_relative_cache_and_a_model_that_does_not_converge(self):
        import joblib
        from sklearn.datasets import load_iris
        from sklearn.exceptions import ConvergenceWarning
        from sklearn.linear_model import LogisticRegression
        from sklearn.model_selection import cross_val_score

        skein.register_joblib(labels=ONE_NODE)
        self.enterContext(joblib.parallel_config(backend="skein", n_jobs=2))
        cached = joblib.Memory("cachedir", verbose=0).cache(os.path.basename)
        self.assertEqual(joblib.Parallel()([joblib.delayed(cached)("a/b")]), ["b"])
        self.assertIn("discarded: 'cachedir/", self.take())
        cross_val_score(LogisticRegression(max_iter=1), *load_iris(return_X_y=True), cv=2)
        self.assertEqual([each.category for each in self.caught], [ConvergenceWarning] * 2)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--pool"]:
        print_warnings(sys.argv[2])
    else:
        unittest.main()
