"""Fits a line to points on y = 3x + 2 by gradient descent, and prints the result as NAME=value lines."""

import argparse
from statistics import fmean

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--rate", type=float, required=True)
parser.add_argument("--epochs", type=int, required=True)
args = parser.parse_args()

points = [(x / 10, 3 * x / 10 + 2) for x in range(-10, 11)]
slope = intercept = 0.0


def errors():
    return [(x, slope * x + intercept - y) for x, y in points]


for _ in range(args.epochs):
    current = errors()
    slope -= args.rate * fmean(2 * error * x for x, error in current)
    intercept -= args.rate * fmean(2 * error for _, error in current)

print(f"slope={slope:.4f}")
print(f"intercept={intercept:.4f}")
print(f"loss={fmean(error**2 for _, error in errors()):.6f}")
