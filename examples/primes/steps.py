"""The functions of pipeline.yaml. Skein sends sieve.py along, because this file imports it."""

from pathlib import Path
from typing import Any

from sieve import count_primes

PARTS = 8


def split(ctx: Any) -> dict[str, object]:
    limit = ctx.params["limit"]
    bounds = [limit * part // PARTS for part in range(PARTS + 1)]
    return {"ranges": [{"start": start, "end": end} for start, end in zip(bounds, bounds[1:])]}


def count(ctx: Any) -> dict[str, object]:
    return {"primes": count_primes(ctx.item["start"], ctx.item["end"])}


def report(ctx: Any) -> dict[str, object]:
    total = sum(ctx.needs["count"]["outputs"]["primes"])
    Path("report.txt").write_text(f"{total} primes below {ctx.params['limit']}\n")
    return {"total": total}
