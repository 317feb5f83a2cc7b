"""Prints the files that the Python client selects for each pattern in cases.json."""

import json
from pathlib import Path

from skein._patterns import rules_match, source_rules

here = Path(__file__).resolve().parent
table = json.loads((here / "cases.json").read_text("utf-8"))
selected = {}
for case in table["cases"]:
    rules = source_rules(case["pattern"], here)
    selected[case["pattern"]] = [f for f in table["files"] if rules_match(rules, here / f, False)]
print(json.dumps(selected))
