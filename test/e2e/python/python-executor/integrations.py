"""Tests of joblib, Dask and IPython against a cluster of four slots.

python-executor.e2e.ts runs them. Most use only the node n0, so that one process imports a library.
"""

from __future__ import annotations

import contextlib
import functools
import io
import os
import runpy
import tempfile
import time
import unittest
import urllib.request
import warnings
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock
from xml.etree import ElementTree

import joblib
import numpy
import skein
from joblib import Parallel, delayed

SLOTS = 4
ONE_NODE = {"rack": "n0"}
#: An array of this many numbers exceeds joblib's `max_nbytes`.
LARGE = 200_000


def until(condition):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.02)


def hold(directory):
    """Records its process, and returns when the file `open` exists."""
    (directory / f"held-{os.getpid()}").touch()
    until((directory / "open").exists)


def increment(values):
    values[0] += 1
    return values[0]


def runs_named(name):
    with skein.Client() as client:
        return client.request("GET", f"/api/v1/runs?name={name}&consistency=strong")["runs"]


class Case(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))


class Joblib(Case):
    def setUp(self):
        super().setUp()
        skein.register_joblib(labels=ONE_NODE)
        self.enterContext(joblib.parallel_config(backend="skein", n_jobs=-1))

    def test_even_one_slot_is_used_and_stays_warm(self):
        first = Parallel()(delayed(os.getpid)() for _ in range(3))
        self.assertNotIn(os.getpid(), first)
        with joblib.parallel_config(backend="skein"), Parallel() as parallel:
            for _ in range(2):
                self.assertEqual(parallel(delayed(os.getpid)() for _ in range(3)), first)

    def test_negative_n_jobs_counts_from_the_capacity(self):
        with joblib.parallel_config(backend="skein", labels=[]):
            found = [joblib.effective_n_jobs(n_jobs) for n_jobs in (-1, -2, 1, 9)]
            self.assertEqual(found, [SLOTS, SLOTS - 1, 1, 9])
            self.assertRaises(ValueError, joblib.effective_n_jobs, 0)

    def test_options_reach_the_executor(self):
        with joblib.parallel_config(backend="skein", env={"A": "b"}, inner_max_num_threads=3):
            parallel = Parallel(initializer=os.umask, initargs=(0o27,))
            calls = [*map(delayed(os.getenv), ["A", "OMP_NUM_THREADS"]), delayed(os.umask)(0o27)]
            self.assertEqual(parallel(calls), ["b", "3", 0o27])
        with self.assertRaisesRegex(TypeError, "cpus"):
            joblib.parallel_config(backend="skein", cpus=2)

    def test_errors_are_raised_and_the_object_stays_usable(self):
        with Parallel() as parallel:
            with self.assertRaises(ZeroDivisionError):
                parallel(delayed(divmod)(1, number) for number in (1, 0))
            # This task is dispatched by a callback, which must not swallow the error.
            with self.assertRaisesRegex(TypeError, "generator"):
                parallel(delayed(id)(value) for value in [*range(5), (x for x in ())])
            self.assertEqual(parallel([delayed(abs)(-1)]), [1])

    def test_closing_a_generator_stops_only_its_own_tasks(self):
        with joblib.parallel_config(backend="skein", name="closed"):
            held = Parallel(return_as="generator")([delayed(hold)(self.directory)])
            until(lambda: any(self.directory.iterdir()))
            other = Parallel(return_as="generator_unordered")(map(delayed(abs), range(6)))
            with warnings.catch_warnings(action="ignore"):
                held.close()
            self.assertEqual(sorted(other), list(range(6)))
        until(lambda: runs_named("closed")[-1]["phase"] == "cancelled")

    def test_nested_loops_use_threads(self):
        def outer():
            return set(Parallel(2)(delayed(os.getpid)() for _ in range(2))) == {os.getpid()}

        self.assertEqual(Parallel()([delayed(outer)()]), [True])

    def test_tasks_of_a_batch_do_not_share_arguments(self):
        for values in ([0], numpy.zeros(3), numpy.zeros(LARGE)):
            parallel = Parallel(batch_size=3, mmap_mode="c")
            self.assertEqual(parallel(delayed(increment)(values) for _ in range(6)), [1] * 6)

    def test_tasks_do_not_share_global_variables(self):
        global counter
        counter = [0]
        calls = [delayed(lambda: increment(counter))()] * 3
        self.assertEqual(Parallel()(calls), [1] * 3)
        counter = numpy.memmap(self.directory / "out", float, "w+", shape=4)
        self.assertRaisesRegex(ValueError, "read-only", Parallel(), calls)

    def test_a_large_array_is_uploaded_once(self):
        data = {"nested": numpy.random.default_rng().random(LARGE)}
        client = self.enterContext(skein.Client())
        spy = mock.patch.object(client.transport, "exchange", wraps=client.transport.exchange)
        with spy as exchange, joblib.parallel_config(backend="skein", client=client):
            found = Parallel()(delayed(lambda d, at: d["nested"][at])(data, at) for at in range(8))
        self.assertEqual(found, list(data["nested"][:8]))
        bodies = [call.args[0].body or b"" for call in exchange.call_args_list]
        sent = sum(sum(map(len, body())) if callable(body) else len(body) for body in bodies)
        self.assertEqual(sent // data["nested"].nbytes, 1)

    def test_a_changed_array_is_sent_again(self):
        data = numpy.zeros(LARGE)
        with Parallel() as parallel:
            for value in (1, 2):
                data[LARGE // 3] = value
                self.assertEqual(parallel([delayed(numpy.sum)(data)]), [value])

    def test_large_arrays_keep_their_type_and_layout(self):
        def describe(array):
            return type(array), array.dtype, array.flags.f_contiguous, array.tolist()

        grid = numpy.arange(24).reshape(4, 6)
        arrays = [grid, grid.T, grid[::-2, 1:], grid.astype(">f4"), grid.astype("M8[s]")]
        arrays += [grid.astype(object), grid.astype("i2,f8"), numpy.ma.masked_less(grid, 3)]
        arrays += [grid.astype("T"), numpy.array(1.5)]
        found = Parallel(max_nbytes=1)(map(delayed(describe), arrays))
        self.assertEqual(found, list(map(describe, arrays)))

    def test_writes_that_would_be_lost_are_refused(self):
        mapped = numpy.memmap(self.directory / "out", float, "w+", shape=4)
        mapped[:] = 2
        self.assertEqual(Parallel()([delayed(numpy.sum)(mapped)]), [8])
        for array in (mapped, numpy.asarray(mapped)[1:], numpy.zeros(LARGE)):
            with self.assertRaisesRegex(ValueError, "read-only") as caught:
                Parallel()([delayed(increment)(array)])
            self.assertIn("Return the values", caught.exception.__notes__[0])
        self.assertEqual(Parallel()([delayed(increment)(mapped.copy())]), [3])


class Dask(Case):
    def test_dask_sees_the_capacity(self):
        from dask.base import get_scheduler

        with skein.SkeinExecutor() as executor:
            self.assertEqual(get_scheduler(scheduler=executor).args[1], SLOTS)


class Notebook(Case):
    def setUp(self):
        from IPython.core.interactiveshell import InteractiveShell
        from traitlets.config import Config

        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, IPYTHONDIR=str(self.directory)))
        self.enterContext(mock.patch("skein._notebook._REFRESH_SECONDS", 0.05))
        # A shell normally replaces `__main__`, and keeps its history in a file.
        with mock.patch.object(InteractiveShell, "init_sys_modules"):
            self.shell = InteractiveShell.instance(config=Config(HistoryManager={"enabled": False}))
        self.shell.kernel = object()
        self.publish = self.enterContext(mock.patch.object(self.shell.display_pub, "publish"))

    def shown(self):
        return ElementTree.fromstring(self.publish.call_args.kwargs["data"]["text/html"])

    def until_shown(self, text):
        until(lambda: text in "".join(self.shown().itertext()))

    def check_link(self, path):
        url = self.shown().find(".//a").get("href")
        self.assertRegex(url, rf"^http://127\.0\.0\.1:\d+{path}$")
        request = urllib.request.Request(url, headers={"Accept": "text/html"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as page:
            self.assertEqual(page.headers.get_content_type(), "text/html")

    def test_an_executor_shows_calls_that_are_submitted_later(self):
        with skein.SkeinExecutor(name="shown", labels=ONE_NODE) as executor:
            self.shell.display_formatter.format(executor)
            self.until_shown("idle")
            executor.submit(divmod, 1, 0).exception()
            executor.submit(hold, self.directory)
            self.until_shown("2 calls: 1 failed, 1 running")
            (self.directory / "open").touch()
        self.until_shown("shut down")
        self.until_shown("2 calls: 1 succeeded, 1 failed")
        self.check_link(r"/runs\?name=shown")

    def test_a_run_shows_its_progress_and_markup_stays_text(self):
        client = self.enterContext(skein.Client())
        modules = {"a": {"run": "true"}, "b": {"run": "sleep 600", "needs": ["a"]}}
        run = client.submit({"name": "shown", "modules": modules})
        self.shell.display_formatter.format(run)
        self.until_shown("2 modules: 1 succeeded, 1 running")
        run.cancel("<b>late</b> & wrong")
        self.until_shown("<b>late</b> & wrong")
        self.until_shown("1 succeeded, 1 cancelled")
        self.check_link(f"/runs/{run.id}")


class GridSearch(Case):
    def test_scores_equal_those_of_loky_although_a_node_is_killed(self):
        from sklearn.datasets import load_digits
        from sklearn.model_selection import GridSearchCV
        from sklearn.svm import SVC

        images, digits = load_digits(return_X_y=True)
        directory = self.directory

        def search(scoring, n_jobs):
            grid = {"C": [0.3, 10], "gamma": [0.0002, 0.0016]}
            model = GridSearchCV(SVC(), grid, scoring=scoring, cv=3, n_jobs=n_jobs)
            results = model.fit(images[:600], digits[:600]).cv_results_
            return list(zip(results["mean_test_score"], results["params"]))

        def held_score(model, *data):
            hold(directory)
            return model.score(*data)

        def kill_when_all_slots_are_held():
            until(lambda: len(list(directory.iterdir())) == SLOTS)
            print("kill", flush=True)
            input()
            (directory / "open").touch()

        expected = search(None, 2)

        example = Path(__file__).parents[4] / "examples/sklearn-sweep/sweep.py"
        on_one_node = functools.partial(skein.SkeinExecutor, labels=ONE_NODE)
        with mock.patch("skein.SkeinExecutor", on_one_node):
            with contextlib.redirect_stdout(io.StringIO()) as printed:
                runpy.run_path(str(example), run_name="__main__")
        lines = printed.getvalue().splitlines()
        self.assertEqual(len(lines), 48)
        for score, params in expected:
            self.assertIn(f"accuracy={score:.6f} C={params['C']} gamma={params['gamma']}", lines)

        skein.register_joblib(name="grid")
        # With this limit, the images are uploaded once, to the node that is killed.
        config = joblib.parallel_config(backend="skein", max_nbytes="100K")
        with config, ThreadPoolExecutor() as threads:
            killed = threads.submit(kill_when_all_slots_are_held)
            self.assertEqual(search(held_score, -1), expected)
            killed.result()


if __name__ == "__main__":
    unittest.main()
