"""Runs small programs on one kind of pool, and prints their results as JSON.

`local` is ProcessPoolExecutor with `spawn`, and loky for the programs with lambdas. `plain` is
SkeinExecutor without cloudpickle, which runs only the programs with importable functions.
"""

import collections
import concurrent.futures
import dataclasses
import enum
import functools
import json
import multiprocessing
import sys
from random import random

import importable
from lab import settings, shapes

FACTOR = 3


@dataclasses.dataclass
class Sample:
    name: str
    values: list


class Mode(enum.Enum):
    FAST = 1


class Refused(Exception):
    pass


def scaled(number):
    return number * FACTOR


def extended(sample):
    sample.values.append(len(sample.values))
    return sample, Mode.FAST


def refuse(number):
    raise Refused(number)


def draw(_):
    return random()


def load_model(weight):
    global model
    model = weight


def predict(number):
    return model * number


def set_factor(factor):
    global FACTOR
    FACTOR = factor


def with_setting(rate):
    settings.RATE = rate
    return settings.apply(10)


@functools.cache
def fibonacci(number):
    return number if number < 2 else fibonacci(number - 1) + fibonacci(number - 2)


def main_reads_a_global(new):
    return list(new().map(scaled, range(3)))


def main_classes_keep_their_identity(new):
    sample, mode = new().submit(extended, Sample("a", [])).result()
    return sample == Sample("a", [0]), mode is Mode.FAST


def main_exception_keeps_its_class(new):
    error = new().submit(refuse, 4).exception()
    return isinstance(error, Refused), error.args


def main_draws_different_numbers(new):
    return len(set(new().map(draw, range(12))))


def main_initializer_defines_a_global(new):
    return list(new(initializer=load_model, initargs=(7,)).map(predict, range(3)))


def main_initializer_replaces_a_global(new):
    return list(new(initializer=set_factor, initargs=(10,)).map(scaled, range(3)))


def main_sets_a_variable_of_a_module(new):
    return list(new().map(with_setting, [2, 3, 4]))


def main_has_a_cached_function(new):
    return new().submit(fibonacci, 70).result()


def lambda_has_a_closure(new):
    pool = new()
    return [pool.submit(lambda x, k=k: x * k + FACTOR, 2).result() for k in range(3)]


def lambda_changes_its_closure_in_a_long_map(new):
    notes = []
    return set(new().map(lambda x: notes.append(x) or len(notes), range(300)))


def lambda_is_returned(new):
    return new().submit(lambda k: lambda x: x + k, 5).result()(1)


def lambda_uses_a_local_subclass(new):
    class Tile(shapes.Square):
        def area(self):
            return super().area() + 1

    tile, area = new().submit(lambda: (Tile(2), Tile(3).area())).result()
    return type(tile) is Tile, isinstance(tile, shapes.Shape), area


def lambda_is_a_default_factory(new):
    return new().submit(lambda d: d["k"], collections.defaultdict(lambda: 1.0)).result()


def pool_class(kind, name):
    if kind != "local":
        from skein import SkeinExecutor

        return SkeinExecutor
    if name.startswith("lambda_"):
        from joblib.externals.loky import ProcessPoolExecutor

        return functools.partial(ProcessPoolExecutor, max_workers=2)
    return functools.partial(
        concurrent.futures.ProcessPoolExecutor,
        max_workers=2,
        mp_context=multiprocessing.get_context("spawn"),
    )


def compare(kind, names):
    programs = dict(importable.PROGRAMS)
    if kind == "plain":
        sys.modules["cloudpickle"] = None
    else:
        programs.update({k: v for k, v in globals().items() if k.startswith(("main_", "lambda_"))})
        programs.update(importable.NUMERICAL_PROGRAMS)
    pools, results = {}, {}

    def new(name, **options):
        # Programs without options share a pool, because starting processes is most of the cost.
        key = object() if options else name.startswith("lambda_")
        if key not in pools:
            pools[key] = pool_class(kind, name)(**options)
        return pools[key]

    for name in names or programs:
        try:
            results[name] = repr(programs[name](functools.partial(new, name)))
        except Exception as error:
            if kind == "local":
                raise
            results[name] = f"failed: {error!r}"
    for pool in pools.values():
        pool.shutdown()
    print(json.dumps(results))


if __name__ == "__main__":
    compare(sys.argv[1], sys.argv[2:])
