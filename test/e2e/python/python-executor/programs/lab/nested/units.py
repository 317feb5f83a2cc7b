"""A module of a namespace package, which is imported only inside a function."""

from ..shapes import Square


def hectare():
    return Square(100).area()
