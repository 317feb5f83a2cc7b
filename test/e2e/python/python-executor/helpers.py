"""A module of the user's project, which the nodes do not have."""

from __future__ import annotations

from dataclasses import dataclass

FACTOR = 3


@dataclass
class Point:
    x: int


def triple(point: Point) -> Point:
    return Point(point.x * FACTOR)
