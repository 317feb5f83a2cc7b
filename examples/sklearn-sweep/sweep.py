"""Cross-validates 48 support vector machines on the cluster, and prints them, best first.

    pip install ./clients/python cloudpickle scikit-learn
    python3 examples/sklearn-sweep/sweep.py

The nodes need scikit-learn and the same minor version of Python. With `--local`, the sweep runs in
this process instead.
"""

from __future__ import annotations

import itertools
import sys
from concurrent.futures import ThreadPoolExecutor

from skein import SkeinExecutor
from sklearn.datasets import load_digits  # type: ignore
from sklearn.model_selection import cross_val_score  # type: ignore
from sklearn.svm import SVC  # type: ignore

images, digits = load_digits(return_X_y=True)
grid = list(itertools.product([0.3, 1, 3, 10, 30, 100], [step / 5000 for step in range(1, 9)]))


def accuracy(setting: tuple[float, float]) -> float:
    """The images travel with this function, once for the whole sweep."""
    penalty, gamma = setting
    model = SVC(C=penalty, gamma=gamma)
    return float(cross_val_score(model, images[:600], digits[:600], cv=3).mean())


if __name__ == "__main__":
    with (
        ThreadPoolExecutor(1) if "--local" in sys.argv else SkeinExecutor(name="sweep") as executor
    ):
        scores = list(executor.map(accuracy, grid))
    for score, (penalty, gamma) in sorted(zip(scores, grid), reverse=True):
        print(f"accuracy={score:.6f} C={penalty} gamma={gamma}")
