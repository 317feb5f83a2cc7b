"""Linear regression by gradient descent. Skein sends this file because steps.py imports it."""

Points = list[tuple[float, float]]


def mean_squared_error(points: Points, slope: float, offset: float) -> float:
    return sum((slope * x + offset - y) ** 2 for x, y in points) / len(points)


def fit(points: Points, rate: float, steps: int = 300) -> tuple[float, float]:
    slope = offset = 0.0
    for _ in range(steps):
        errors = [(x, slope * x + offset - y) for x, y in points]
        slope -= rate * 2 * sum(x * error for x, error in errors) / len(points)
        offset -= rate * 2 * sum(error for _, error in errors) / len(points)
    return slope, offset
