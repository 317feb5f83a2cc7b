"""Tests of how code, variables, arguments and results travel. python-executor.e2e.ts runs them."""

import functools
import importlib
import itertools
import operator
import os
import random
import sys
import tempfile
import textwrap
import threading
import time
import tracemalloc
import unittest
import warnings
import weakref
import xml.dom.minidom
from pathlib import Path
from unittest import mock

from skein import CallError, SkeinExecutor

project = tempfile.TemporaryDirectory()
sys.path.insert(0, project.name)
# All calls of this executor run in one process.
executor = SkeinExecutor(1, env={"LAB_STAGE": "test"})
MISSING = object()
notes = []
lock = threading.Lock()
unseeded = random.Random()
seeded = random.Random(1)
secure = random.SystemRandom()


class Plugin:
    kinds = {}
    weight = 1

    def __init_subclass__(cls):
        Plugin.kinds[cls.__name__] = cls


class Heavy(Plugin):
    def weigh(self):
        return super().weight * 2, Plugin.kinds == {"Heavy": Heavy}


@functools.singledispatch
def kind_of(value):
    return "other"


@kind_of.register
def _(value: Plugin):
    return "plugin"


def note(text, missing=MISSING):
    assert missing is MISSING
    with lock:
        notes.append(text)
    return notes


def write(name, text):
    path = Path(project.name, name)
    path.parent.mkdir(exist_ok=True)
    path.write_text(textwrap.dedent(text))
    importlib.invalidate_caches()
    return path


def load(name, text):
    write(f"{name}.py", text)
    return importlib.import_module(name)


def call(function, *args):
    return executor.submit(function, *args).result()


class Case(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("error", RuntimeWarning)
        # The tests of a crash and of a reload end the shared executor's process.
        warnings.filterwarnings("ignore", "The executor's only process was replaced")


class Modules(Case):
    def test_a_later_import_keeps_the_process_and_its_state(self):
        write("space/late.py", "seen = []\ndef add(x):\n    seen.append(x)\n    return seen")

        def add(value):
            from space import late

            return late.add(value)

        self.assertEqual(call(add, 1), [1])
        importlib.import_module("space.late")
        self.assertEqual(call(add, 2), [1, 2])

    def test_a_changed_variable_empties_the_caches(self):
        module = load(
            "cached",
            """
            import functools, os
            RATE = 1
            @functools.lru_cache
            def rate():
                return RATE, os.getenv("LAB_STAGE"), os.urandom(8)
            """,
        )
        module.RATE = 2
        self.assertEqual(call(module.rate), call(module.rate))
        module.RATE = 3
        self.assertEqual(call(module.rate)[0], 3)

    def test_a_changed_variable_empties_the_caches_of_decorated_functions(self):
        module = load(
            "decorated",
            """
            from functools import cache, wraps
            RATE = 1
            class Rates:
                static = staticmethod(cache(lambda: RATE))
                bound = classmethod(cache(lambda cls: RATE))
                field = property(cache(lambda self: RATE))
            def logged(function):
                return wraps(function)(lambda: function())
            @logged
            @cache
            def wrapped():
                return RATE
            rates = Rates()
            def read():
                return [rates.static(), rates.bound(), rates.field, wrapped()]
            """,
        )
        for module.RATE in (1, 2):
            self.assertEqual(call(module.read), [module.RATE] * 4)

    def test_a_cache_that_the_initializer_has_filled_is_kept(self):
        module = load(
            "singleton",
            """
            import functools
            RATE = 1
            @functools.cache
            def settings():
                return {"scale": 1}
            def prepare():
                settings()["scale"] = 10
            def read():
                return RATE * settings()["scale"]
            """,
        )
        with SkeinExecutor(1, initializer=module.prepare) as prepared:
            self.assertEqual(prepared.submit(module.read).result(), 10)
            module.RATE = 2
            with self.assertWarnsRegex(RuntimeWarning, "cache of singleton.settings is kept"):
                self.assertEqual(prepared.submit(module.read).result(), 20)

    def test_warns_if_the_files_beside_a_module_are_missing(self):
        path = write("finder.py", "import glob\nFOUND = glob.glob(__file__)")

        def find():
            # This stands for a node without a shared file system.
            path.unlink()
            import finder

            return finder.FOUND

        with self.assertWarnsRegex(RuntimeWarning, "finder uses __file__"):
            self.assertEqual(call(find), [])

    def test_variables_follow_the_caller_and_keep_what_calls_did(self):
        module = load(
            "tuning",
            """
            PRESETS = {"fast": {"depth": 1}, "slow": {"depth": 9}}
            current = PRESETS["fast"]
            calls = 0
            def read(fast=PRESETS["fast"]):
                global calls
                calls += 1
                return calls, repr(fast["depth"]), current is PRESETS["slow"]
            """,
        )
        self.assertEqual(call(module.read), (1, "1", False))
        module.current["depth"] = 1.0
        self.assertEqual(call(module.read), (2, "1.0", False))
        module.current = module.PRESETS["slow"]
        self.assertEqual(call(module.read), (3, "1.0", True))
        del module.current
        self.assertRaises(NameError, call, module.read)

    def test_patches_and_objects_arrive_through_an_argument(self):
        module = load(
            "patched",
            """
            import types
            options = types.SimpleNamespace(rate=1)
            def base(): return 1
            class Model:
                size = 1
                @staticmethod
                def name(): return "old"
                def describe(self): return base(), options.rate, self.size, self.name()
            """,
        )
        original, describe = module.base, operator.methodcaller("describe")
        module.base = functools.wraps(original)(lambda: original() + 1)
        module.options.rate, module.Model.size = 3, 4
        with mock.patch.object(module.Model, "name", lambda self: "new"):
            self.assertEqual(call(describe, module.Model()), (2, 3, 4, "new"))
        module.base, module.options.rate = original, 5
        self.assertEqual(call(describe, module.Model()), (1, 5, 4, "old"))

    def test_a_value_that_cannot_be_sent_draws_a_warning(self):
        module = load("streaming", "rows = None\ndef read(): return rows")
        module.rows = (row for row in ())
        with self.assertWarnsRegex(RuntimeWarning, "streaming.rows cannot be sent"):
            call(module.read)

    def test_a_change_in_an_unpicklable_object_draws_a_warning(self):
        module = load("guarded", "import threading\nstate = {'lock': threading.Lock(), 'size': 1}")
        self.assertEqual(call(lambda: module.state["size"]), 1)
        module.state["size"] = 2
        with SkeinExecutor() as pool, self.assertWarnsRegex(RuntimeWarning, "guarded.state"):
            pool.submit(lambda: module.state["size"]).result()

    def test_a_seed_that_does_not_arrive_draws_a_warning(self):
        module = load(
            "dice", "import random\nrng = random.Random()\ndef roll(): return rng.random()"
        )
        module.rng.seed(1)
        with self.assertWarnsRegex(RuntimeWarning, "its own random generator in dice.rng"):
            call(module.roll)

    def test_a_variable_that_hides_the_environment_draws_a_warning(self):
        module = load("staged", "import os\nSTAGE = os.getenv('LAB_STAGE')")
        with self.assertWarnsRegex(RuntimeWarning, "staged.STAGE has your value"):
            self.assertIsNone(call(lambda: module.STAGE))

    def test_a_process_id_from_the_import_is_that_of_the_process(self):
        module = load("owned", "import os\nPID = os.getpid()\nparent = None")
        module.parent = os.getpid()
        found = call(lambda: (module.PID == os.getpid(), module.parent))
        self.assertEqual(found, (True, os.getpid()))

    def test_a_seed_from_the_import_draws_a_warning_unless_the_caller_set_it(self):
        module = load(
            "clocked",
            """
            import random, time
            def fresh(): return time.time_ns()
            SEED, CHOSEN = fresh(), fresh()
            FIXED = random.Random(1).random()
            dice = random.Random(SEED)
            """,
        )
        module.CHOSEN = 3
        with self.assertWarnsRegex(RuntimeWarning, "clocked.SEED comes from time_ns") as seen:
            self.assertNotEqual(call(lambda: module.dice.random()), module.dice.random())
        self.assertEqual(len(seen.warnings), 1)

    def test_every_path_of_a_package_leads_to_the_callers_directory(self):
        text = """
            import importlib.resources, inspect, os
            def places():
                files = __file__, __spec__.origin, inspect.getfile(places)
                data = importlib.resources.files(__name__)
                return {*map(os.path.dirname, files), __path__[0], str(data)}
            """
        directory = write("located/__init__.py", text).parent
        self.assertEqual(call(importlib.import_module("located").places), {str(directory)})

    def test_classes_arrive_without_the_private_function_of_cloudpickle(self):
        module = load("boxes", "class Box:\n    size = 1")
        module.Box.size = 2
        with mock.patch("cloudpickle.CloudPickler.__module__", "os"), SkeinExecutor() as pool:
            self.assertEqual(pool.submit(lambda: module.Box.size + Heavy.weight).result(), 3)

    def test_an_edit_counts_once_the_module_is_reloaded(self):
        text = "class A:\n    def __len__(self): return {0}\ndef f(): return len(A()), {0}"
        module = load("edited", text.format(1))
        write("edited.py", text.format(22))
        self.assertEqual(call(module.f), (1, 1))
        importlib.reload(module)
        self.assertEqual(call(module.f), (22, 22))

    def test_a_module_that_cannot_be_imported_goes_by_value(self):
        data = write("rate.txt", "7")
        rates = load(
            "rates",
            """
            import dataclasses, enum, functools, pathlib, typing
            RATE = int(pathlib.Path(__file__).with_name("rate.txt").read_text())
            T = typing.TypeVar("T")
            class Unit(enum.Enum):
                EURO = 1
            @dataclasses.dataclass
            class Price(typing.Generic[T]):
                amount: T
                unit: Unit = Unit.EURO
            @functools.cache
            def price(count: T): return Price(count * RATE)
            """,
        )
        shop = load("shop", "from rates import price\ndef buy(): return price(2)")
        data.unlink()
        with self.assertWarnsRegex(RuntimeWarning, "rates cannot be imported.*rate.txt") as seen:
            self.assertEqual(call(shop.buy), rates.Price(14))
        self.assertEqual(len(seen.warnings), 1)

    def test_the_work_of_the_initializer_stays(self):
        module = load("served", "state = {}\nrate = 1\ndef start(x): state['model'] = x")
        with SkeinExecutor(1, initializer=module.start, initargs=(executor.put(5),)) as pool:
            self.assertEqual(pool.submit(lambda: module.state).result(), {"model": 5})
            user = load("user", "from served import state\ndef read(): return state")
            module.rate = 2
            both = pool.submit(lambda: (user.read(), module.rate))
            self.assertEqual(both.result(), ({"model": 5}, 2))
            module.start(6)
            with self.assertWarnsRegex(RuntimeWarning, "served.state is ignored"):
                self.assertEqual(pool.submit(user.read).result(), {"model": 5})

    def test_an_unchanged_table_is_not_pickled_again(self):
        module = load("table", "ROWS = list(range(50_000))\ndef last(): return ROWS[-1]")
        self.assertEqual(call(module.last), 49_999)
        tracker = type(executor._pickler._project).__module__
        with mock.patch(f"{tracker}.DigestWriter", side_effect=AssertionError):
            self.assertEqual(call(module.last), 49_999)
        module.ROWS[-1] = 0
        self.assertEqual(call(module.last), 0)


class Script(Case):
    def test_globals_last_for_a_function_but_not_for_a_lambda(self):
        self.assertEqual([call(note, "a"), call(note, "b")], [["a"], ["a", "b"]])
        self.assertEqual([call(lambda: note("c")) for _ in range(2)], [["c"], ["c"]])
        self.assertEqual(call(note, "d"), ["a", "b", "d"])

    def test_classes_that_refer_to_each_other(self):
        self.assertEqual(call(Heavy().weigh), (2, True))
        with mock.patch.object(Plugin, "weight", 4):
            self.assertEqual(call(Heavy().weigh), (8, True))
        self.assertEqual([kind_of(Heavy()), call(kind_of, Heavy())], ["plugin", "plugin"])

    def test_a_submodule_is_imported(self):
        self.assertEqual(call(lambda: xml.dom.minidom.Text.nodeName), "#text")

    def test_a_generator_is_new_or_draws_a_warning(self):
        self.assertEqual(len({call(lambda: unseeded.random()) for _ in range(2)}), 2)
        self.assertEqual(len({call(lambda: secure.random()) for _ in range(2)}), 2)
        with self.assertWarnsRegex(RuntimeWarning, "seeded holds a random generator"):
            self.assertEqual(call(lambda: seeded.random()), random.Random(1).random())

    def test_a_result_leaves_a_local_class_alone(self):
        class Local(Plugin):
            unit = "m"

        self.addCleanup(Plugin.kinds.pop, "Local")
        self.assertIs(type(call(lambda: setattr(Local, "unit", "ft") or Local())), Local)
        self.assertEqual(Local.unit, "m")
        self.assertIs(Plugin.kinds["Local"], Local)


@mock.patch.object(SkeinExecutor, "_default_chunksize", lambda self, count: count)
class Chunks(Case):
    def test_a_crash_fails_only_its_own_call(self):
        results = executor.map(lambda n: os._exit(1) if n == 2 else n, range(4))
        self.assertEqual([next(results), next(results)], [0, 1])
        self.assertRaises(CallError, next, results)

    def test_each_call_has_its_own_timeout_and_a_retry_has_fresh_arguments(self):
        def flaky(items, marker):
            items.append(1)
            if not marker.exists():
                marker.touch()
                raise OSError
            return items

        with SkeinExecutor(1, timeout=20, retries=1) as pool:
            self.assertEqual(pool.submit(flaky, [], Path(project.name, "tried")).result(), [1])
            # Each module has a timeout and a working directory of its own.
            directories = pool.map(lambda pause: time.sleep(pause) or os.getcwd(), [1.05, 0])
            self.assertEqual(len(set(directories)), 2)

    def test_calls_share_no_defaults(self):
        found = executor.map(lambda n, seen=[]: seen.append(n) or seen, range(3))
        self.assertEqual(list(found), [[0], [1], [2]])

    def test_slow_copies_draw_a_warning(self):
        def speed_up_the_clock():
            time.thread_time = itertools.count(step=10).__next__

        with SkeinExecutor(initializer=speed_up_the_clock) as pool:
            with self.assertWarnsRegex(RuntimeWarning, "send it with `executor.put`"):
                self.assertEqual(list(pool.map(abs, [1, -2])), [1, 2])

    def test_calls_see_no_files_of_their_neighbours(self):
        found = executor.map(lambda name: (os.listdir(), os.mkdir(name))[0], "aab")
        self.assertEqual(list(found), [[], [], []])

    def test_calls_run_after_a_failed_neighbour(self):
        path = Path(project.name, "after")
        self.assertRaises(FileExistsError, next, executor.map(os.mkdir, [project.name, path]))
        self.assertTrue(path.exists())

    def test_an_unpicklable_argument_fails_in_its_place(self):
        results = executor.map(str, [1, lock, 3])
        self.assertEqual(next(results), "1")
        self.assertRaises(TypeError, next, results)


class LargeData(Case):
    def test_the_client_keeps_one_copy(self):
        data = bytearray(os.urandom(5_000_000))
        call(int)
        for prepare in (executor.put, lambda value: value):
            tracemalloc.start()
            self.addCleanup(tracemalloc.stop)
            shared = prepare(data)
            futures = [executor.submit(operator.getitem, shared, at) for at in range(6)]
            self.assertEqual([future.result() for future in futures], list(data[:6]))
            self.assertLess(tracemalloc.get_traced_memory()[1], 1.5 * len(data))
            tracemalloc.stop()

    def test_a_value_is_loaded_once_and_released_with_its_reference(self):
        reference = executor.put({1})
        call(lambda value: setattr(sys, "watched", weakref.ref(value)), reference)
        self.assertTrue(call(lambda box: box[0] is sys.watched(), executor.put([reference])))
        del reference
        self.assertTrue(any(call(lambda: sys.watched() is None) for _ in range(3)))

    def test_a_call_takes_more_references_than_a_module_has_inputs(self):
        references = [executor.put(bytes([n]) * 5000) for n in range(70)]
        self.assertEqual(call(lambda parts: [each[0] for each in parts], references), [*range(70)])


if __name__ == "__main__":
    unittest.main()
