import decimal
import functools
import os
import random
import sys
import threading
from random import gauss

from . import settings

generator = random.Random()
lock = threading.Lock()
calls = 0
prefix = None
buffer = []
defaults = {"depth": 1}
alias = defaults


class Diverged(ValueError):
    pass


def echo(*args, **kwargs):
    return args, kwargs


def noise(_):
    return gauss(0, 1)


def own_noise(_):
    return generator.random()


def seeded(seed):
    random.seed(seed)
    return gauss(0, 1)


def draw_from(source):
    return source.random()


def count(_):
    global calls
    with lock:
        calls += 1
        return os.getpid(), calls


def at_rate(rate):
    settings.RATE = rate
    return settings.apply(10)


def at_depth(depth):
    defaults["depth"] = depth
    return alias["depth"]


def set_prefix(text):
    global prefix
    prefix = (prefix or "") + text


def prefixed(text):
    return prefix + text


def change_the_process():
    os.environ["LAB_STAGE"] = "changed"
    decimal.getcontext().prec = 3


def describe_the_process(_):
    return os.environ.get("LAB_STAGE"), decimal.getcontext().prec


@functools.cache
def paths(steps):
    return 1 if steps < 2 else paths(steps - 1) + paths(steps - 2)


def late_import():
    from .nested import units

    return units.hectare()


def fill(record, value):
    record.setdefault("value", value)
    return record


def reuse_buffer(value):
    buffer[:] = [value]
    return buffer


def diverge_at(limit, step):
    if step == limit:
        error = Diverged("diverged", step)
        error.step = step
        raise error
    return step


def lock_at(limit, step):
    return lock if step == limit else step


def leave(code):
    sys.exit(code)
