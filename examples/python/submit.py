"""Runs pipeline.yaml through the Python client: python3 examples/python/submit.py"""

from pathlib import Path

import skein

run = skein.Client().submit(Path(__file__).parent, {"slope": 3})
for line in run.logs(follow=True):
    print(line)
run.wait()
print(run.artifact("report", "report").read().decode(), end="")
