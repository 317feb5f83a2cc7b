"""Values keep their types on every path. `repr` tells 1 from 1.0, and shows the order of keys."""

import json
import unittest

from support import ClientTest, cli

VALUES = [1, 1.0, -0.0, 1e16, 0.5, 2**64 + 1, str(2**64 + 1), None, {"z": [2.0, 2], "a": -(10**30)}]
STEPS = f"""
def make(ctx):
    return {{"list": {VALUES!r}, "by": {{"10": 1.0, "2": 2}}, "grid": {{"y": [1, 1.0], "x": [2**70]}}}}
def echo(ctx):
    return {{"got": repr(ctx.item), "same": ctx.item}}
def needs(ctx):
    return {{"got": repr([ctx.needs["make"]["outputs"]["by"], ctx.needs["computed"]["outputs"]["same"]])}}
def params(ctx):
    return {{"got": repr([ctx.params[name] for name in ("x", "derived", "n")])}}
def keyed(ctx):
    return {{"by": {{1: 2}}}}
"""
PARAMS = """
name: number-types
params:
  x: { type: number, default: 1.0 }
  n: { type: integer, default: 2.0 }
  derived: { type: number, default: "${{ params.n == 2 && 1.0 || 1 }}" }
modules: { show: { uses: "./steps.py#params", cache: true } }
"""


def echo(need, output):
    foreach = f"${{{{ needs.{need}.outputs.{output} }}}}"
    return {"uses": "./steps.py#echo", "needs": need, "foreach": foreach}


class NumberTypes(ClientTest):
    def test_items_and_outputs(self):
        self.write({"steps.py": STEPS})
        modules = {
            "make": {"uses": "./steps.py#make", "cache": True},
            "print": {"run": f"echo 'list={json.dumps(VALUES)}' >> \"$SKEIN_OUTPUT\""},
            "listed": {"uses": "./steps.py#echo", "foreach": VALUES, "cache": True},
            "computed": {**echo("make", "list"), "cache": True},
            "chained": echo("computed", "same"),
            "printed": echo("print", "list"),
            "grid": {
                "uses": "./steps.py#echo",
                "needs": "make",
                "strategy": {"matrix": "${{ needs.make.outputs.grid }}"},
            },
            "needs": {"uses": "./steps.py#needs", "needs": ["make", "computed"]},
            "shell": {
                "needs": "make",
                "env": {"ALL": "${{ toJSON(needs.make.outputs) }}"},
                "run": 'echo "all=$(echo $ALL)" >> "$SKEIN_OUTPUT"',
            },
        }
        for phase in ("succeeded", "cached"):
            run = self.client.submit({"modules": modules}, directory=self.root).wait()
            self.assertEqual(run.results("make")[0]["phase"], phase)
            self.assertEqual(repr(run.outputs("make")["list"]), repr(VALUES))
            for module in ("listed", "computed", "chained", "printed"):
                rows = run.results(module)
                self.assertEqual([row["values"]["got"] for row in rows], [*map(repr, VALUES)])
                self.assertEqual(repr([row["values"]["same"] for row in rows]), repr(VALUES))
                items = [row["item"].get("item", row["item"]) for row in rows]
                self.assertEqual(repr(items), repr(VALUES))
            self.assertEqual(
                [row["values"]["got"] for row in run.results("grid")],
                [repr({"x": 2**70, "y": y}) for y in (1, 1.0)],
            )
            self.assertEqual(run.outputs("needs")["got"], repr([{"10": 1.0, "2": 2}, VALUES]))
            seen = json.loads(run.outputs("shell")["all"])
            self.assertEqual(sorted(seen), ["by", "grid", "list"])
            self.assertEqual(seen["list"][5], str(2**64 + 1))

    def test_parameters(self):
        self.write({"steps.py": STEPS, "pipeline.yaml": PARAMS})

        def check(run, x, n=2):
            self.assertEqual(run.wait().outputs("show")["got"], repr([x, 1.0 if n == 2 else 1, n]))
            return run

        def post(path, **params):
            answer = self.client.request("POST", f"/api/v1/{path}", {"params": params})
            return self.client.get_run(answer["runId"])

        check(self.client.submit(self.root), 1.0)
        for x in (1, 2**64 + 1, 2**64 + 2, 1e16):
            run = check(self.client.submit(self.root, params={"x": x}), x)
        check(post(f"runs/{run.id}:rerun", n=2**64 + 1), 1e16, 2**64 + 1)
        check(post(f"runs/{run.id}:rerun", x=3.0), 3.0)
        cli("trigger", "add", self.root, "-p", "x=4.0")
        check(post("triggers/number-types:run"), 4.0)
        check(post("triggers/number-types:run", x=5.0), 5.0)

    def test_integer_keys_become_text(self):
        self.write({"steps.py": STEPS, "pipeline.yaml": "modules: {m: {uses: ./steps.py#keyed}}"})
        self.assertEqual(self.client.submit(self.root).wait().outputs("m"), {"by": {"1": 2}})


unittest.main()
