import numpy as np
from numpy.random import normal

generator = np.random.default_rng()


def noise(_):
    return float(normal()), float(generator.random())


def from_seed(seed):
    return np.random.default_rng(seed).integers(1000, size=3)


def add_in_place(array, amount):
    array += amount
    return array


def totals(frame):
    return frame.groupby("site", observed=True)["value"].sum()


def add_column(frame, number):
    frame[f"c{number}"] = number
    return len(frame.columns)
