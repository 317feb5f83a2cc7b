"""The last step has its own file, so that editing it does not repeat the training."""

from pathlib import Path
from typing import Any


def report(ctx: Any) -> dict[str, float]:
    fits = ctx.needs["train"]["outputs"]
    slope = fits["slope"][fits["loss"].index(min(fits["loss"]))]
    Path(ctx.work_dir, "report.txt").write_text(f"The slope is {slope:.1f}.\n")
    return {"slope": round(slope, 1)}
