"""The cached functions of pipeline.yaml. They need only the standard library."""

import json
import random
from pathlib import Path
from typing import Any

from regression import fit, mean_squared_error


def generate(ctx: Any) -> None:
    noise = random.Random(1)
    points = [
        (x / 100, ctx.params["slope"] * x / 100 + 1 + noise.gauss(0, 0.01)) for x in range(100)
    ]
    Path(ctx.work_dir, "points.json").write_text(json.dumps(points))


def train(ctx: Any) -> dict[str, float]:
    points = json.loads(Path(ctx.inputs["POINTS"]).read_text())
    slope, offset = fit(points, rate=ctx.item)
    loss = mean_squared_error(points, slope, offset)
    print(f"rate {ctx.item}: loss {loss:.4f}")
    return {"slope": slope, "loss": loss}
