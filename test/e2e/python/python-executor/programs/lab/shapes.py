import abc
import dataclasses
import enum
import functools
from typing import NamedTuple

MISSING = object()
KINDS = {}


class Shape(abc.ABC):
    unit = "m"

    def __init_subclass__(cls):
        KINDS[cls.__name__] = cls

    @abc.abstractmethod
    def area(self): ...


@dataclasses.dataclass
class Square(Shape):
    side: float

    def area(self):
        return self.side**2

    def grow(self, by):
        self.side += by
        return self.side


class Corner(NamedTuple):
    x: int
    y: float


class Colour(enum.Flag):
    RED = 1
    BLUE = 2


@functools.singledispatch
def describe(value):
    return "something"


@describe.register
def _(value: Square):
    return "a square"


def in_feet(side):
    Shape.unit = "ft"
    return Square(side)


def build(kind, side=MISSING):
    return KINDS[kind](1 if side is MISSING else side)
