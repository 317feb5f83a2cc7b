import os
import unittest

import skein
from support import ClientTest


class Runs(ClientTest):
    def test_dict_with_parameters_and_items(self):
        pipeline = {
            "params": {"word": {"type": "string"}},
            "modules": {
                "first": {"run": 'echo "word=${{ params.word }}" >> "$SKEIN_OUTPUT"'},
                "each": {"foreach": range(3), "run": 'echo "n=${{ item }}" >> "$SKEIN_OUTPUT"'},
            },
        }
        run = self.client.submit(pipeline, {"word": "größe 🦆"}).wait()
        self.assertEqual(run.phase(), "succeeded")
        self.assertEqual(run.outputs("first"), {"word": "größe 🦆"})
        self.assertEqual([row["values"]["n"] for row in run.results("each")], ["0", "1", "2"])
        self.assertEqual(self.client.get_run("latest").id, run.id)
        self.assertFalse(run.cancel())
        self.assertRaisesRegex(skein.ResultError, "has items", run.outputs, "each")
        self.assertRaisesRegex(skein.ResultError, "did you mean 'first'", run.outputs, "fir")
        self.assertRaises(skein.NotFoundError, run.results, "missing")

    def test_request_key(self):
        text = "modules: { a: { run: 'true' } }"
        first = self.client.submit(text, request_key="once")
        self.assertEqual(self.client.submit(text, request_key="once").id, first.id)
        self.assertNotEqual(self.client.submit(text).id, first.id)

    def test_replacing_cached_results(self):
        module = {"cache": True, "run": 'echo "run=$SKEIN_RUN_ID" >> "$SKEIN_OUTPUT"'}
        names = ["one", "two"]
        pipeline = {"modules": {name: {**module, "env": {"NAME": name}} for name in names}}

        def executed(**options):
            run = self.client.submit(pipeline, **options).wait()
            return [name for name in names if run.outputs(name)["run"] == run.id]

        executed()
        self.assertEqual(executed(rerun="one"), ["one"])
        self.assertEqual(executed(rerun=["two"]), ["two"])
        self.assertEqual(executed(no_cache=True), names)
        self.assertRaisesRegex(skein.NotFoundError, "three", executed, rerun="three")

    def test_failure_and_logs(self):
        run = self.client.submit({"modules": {"a": {"run": r"printf 'é\n\377\nlast'; exit 3"}}})
        with self.assertRaisesRegex(skein.RunFailedError, r"a: .*3[^$]*last") as caught:
            run.wait()
        self.assertEqual([each["exitCode"] for each in caught.exception.failures], [3])
        self.assertIs(run.wait(check=False), run)
        self.assertRaisesRegex(skein.ResultError, "failed", run.outputs, "a")
        expected = [("a", 1, "é"), ("a", 1, "\ufffd"), ("a", 1, "last")]
        self.assertEqual(list(run.logs()), expected)
        self.assertEqual(list(run.logs("a")), expected)

    def test_follow_timeout_and_cancel(self):
        run = self.client.submit({"modules": {"a": {"run": "echo begun; sleep 600"}}})
        self.assertEqual(next(run.logs("a", follow=True)).text, "begun")
        self.assertRaises(skein.WaitTimeoutError, run.wait, 0.1)
        self.assertTrue(run.cancel("no longer needed"))
        self.assertRaisesRegex(skein.RunFailedError, "cancelled: no longer needed", run.wait)

    def test_invalid_submissions(self):
        submit = self.client.submit
        self.assertRaisesRegex(skein.InvalidPipelineError, "rnu", submit, "modules: {a: {rnu: x}}")
        valid = {"modules": {"a": {"run": "true"}}}
        self.assertRaisesRegex(skein.InvalidPipelineError, "typo", submit, valid, {"typo": 1})
        self.assertRaises(ValueError, submit, valid, {"x": float("nan")})
        self.assertRaisesRegex(skein.LocalFileError, "missing.yaml", submit, "missing.yaml")
        self.assertRaises(skein.NotFoundError, self.client.get_run, "ffffffff")

    def test_file_parameters_and_artifacts(self):
        # The large file has two chunks, so its CID is that of a manifest.
        large = os.urandom(4 * 1024 * 1024 + 1)
        self.write({"large": large, "in/a": "A", "in/b/c": "", "in/.DS_Store": "", "default": "D"})
        self.write({"pipeline.yaml": """
            params:
              one: { type: file }
              many: { type: files }
              usual: { type: file, default: default }
            modules:
              copy:
                inputs:
                  ONE: ${{ params.one }}
                  MANY: ${{ params.many }}
                  USUAL: ${{ params.usual }}
                run: cp "$ONE" one; cp -r "$MANY" out; cp "$USUAL" out/usual; chmod 755 out/a
                outputs: { one: one, tree: out }
        """})  # fmt: skip
        params = {"one": self.root / "large", "many": str(self.root / "in")}
        run = self.client.submit(self.root, params).wait()
        self.assertEqual(run.info()["name"], self.root.name)
        self.assertEqual(sorted(each.name for each in run.artifacts()), ["one", "tree"])
        self.assertEqual(
            run.artifact("copy", "one").download(self.root / "got").read_bytes(), large
        )
        tree = run.artifact("copy", "tree")
        self.assertEqual(tree.paths(), ["out/a", "out/b/c", "out/usual"])
        self.assertEqual([tree.read(path) for path in tree.paths()], [b"A", b"", b"D"])
        self.assertRaises(skein.ResultError, tree.read)
        self.assertTrue(os.access(tree.download(self.root / "tree") / "out/a", os.X_OK))
        with self.assertRaisesRegex(skein.LocalFileError, "'one'.*nothing does not exist"):
            self.client.submit(self.root, {**params, "one": "nothing"})


unittest.main()
