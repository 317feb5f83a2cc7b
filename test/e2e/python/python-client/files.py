"""The command line is the oracle: for the same directory, both must submit the same content."""

import json
import os
import shutil
import subprocess
import unittest
import warnings

import skein
from support import ClientTest, cli

TREE = {
    ".gitignore": "*.log\n!keep.log\n/build/\ndata/**/raw\n[tT]mp?\n",
    ".skeinignore": "!shipped.log\nnotes.md\n",
    ".env": "SECRET=1",
    "sub/.gitignore": "/local\n",
    **dict.fromkeys(
        "a.log keep.log shipped.log notes.md Tmp1 build/out build/tracked sub/build/in sub/local"
        " sub/deep/local sub/m.c sub/m.h data/raw data/x/raw data/x/ok docs/a ci/run.sh".split(),
        "text",
    ),
}


class Files(ClientTest):
    def assert_same(self, pipeline, **options):
        mine = self.client.submit(pipeline, **options).id
        theirs = json.loads(cli("run", pipeline, "--detach", "-o", "json"))["runId"]
        specs = [self.client.request("GET", f"/api/v1/runs/{each}/spec") for each in (mine, theirs)]
        self.assertEqual(*[(each["params"], each["bundles"]) for each in specs])
        return self.client.get_run(mine).wait()

    def write_tree(self, file, source):
        modules = {"all": {"run": "true"}, "sub": {"source": {"folder": "sub"}, "run": "cat m.c"}}
        self.write({**TREE, file: json.dumps({"source": source, "modules": modules})})
        (self.root / "ci/run.sh").chmod(0o750)
        (self.root / "empty").mkdir()
        os.symlink("../docs/a", self.root / "sub/link")
        os.symlink("missing", self.root / "dangling")
        return self.root / file

    def test_source_with_ignore_files(self):
        self.assert_same(self.write_tree("pipeline.json", "."))

    def test_source_with_ignore_files_in_utf16(self):
        pipeline = self.write_tree("pipeline.json", ".")
        rules = "notes.md\r\ndocs\r\n"
        self.write({".skeinignore": rules.encode("utf-16")})
        self.write({"sub/.gitignore": "m.h".encode("utf-16")})
        self.assert_same(pipeline)
        self.write({".skeinignore": rules.encode("utf-16-le")})
        with self.assertRaisesRegex(Exception, "save it as UTF-8"):
            self.client.submit(pipeline)

    def test_source_patterns(self):
        patterns = [
            "../sub/*.{c,h}",
            "../build",
            "../.env",
            "../docs",
            ".",
            "!../docs/*",
            "!run.sh",
        ]
        pipeline = self.write_tree("ci/pipeline.json", patterns)
        self.assertRaisesRegex(skein.LocalFileError, "outside", self.client.submit, pipeline)
        self.assert_same(pipeline, root=self.root)

    @unittest.skipUnless(shutil.which("git"), "git is not installed")
    def test_source_in_a_checkout(self):
        pipeline = self.write_tree("ci/pipeline.json", "..")
        for command in ("init -q", "add -f build/tracked notes.md a.log sub/m.c", "init -q docs"):
            subprocess.run(["git", *command.split()], cwd=self.root, check=True)
        self.write({".git/info/exclude": "m.h\n"})
        self.assert_same(pipeline)
        self.write({".git/index": "damaged"})
        with self.assertLogs("skein", "WARNING"):
            self.assert_same(pipeline)

    def test_python_files(self):
        self.write({
            "pipeline.yaml": "modules: { a: { uses: './app/steps.py#main' } }",
            "app/__init__.py": "",
            "app/steps.py": "\ufeffdef main(ctx):\r\n  from .models import name\r\n  return {'name': name()}",
            "app/models/__init__.py": "import importlib\nname = importlib.import_module('.' + 'tr' + 'ee', __name__).name",
            "app/models/tree.py": "from shared import name",
            "shared.py": "def name(): return 'árbol'",
            "unused.py": b"\xff",
        })  # fmt: skip
        self.assertEqual(self.assert_same(self.root).outputs("a"), {"name": "árbol"})

    def test_a_script_that_reads_its_index_is_not_cached_across_indexes(self):
        self.write({"show.sh": 'echo "at=$SKEIN_ITEM_INDEX" >> "$SKEIN_OUTPUT"'})
        for items in (["x"], ["y", "x"]):
            module = {"foreach": items, "run": "sh show.sh", "cache": True}
            pipeline = {"source": ".", "modules": {"a": module}}
            run = self.client.submit(pipeline, directory=self.root).wait()
        self.assertEqual([row["values"]["at"] for row in run.results("a")], ["0", "1"])

    def test_a_download_names_the_files_that_remain_of_an_earlier_one(self):
        def frames(names):
            module = {"run": f"mkdir f; cd f; touch {names}", "outputs": {"frames": "f/"}}
            return self.client.submit({"modules": {"a": module}}).wait().artifact("a", "frames")

        self.write({"notes.md": ""})
        four = frames("1 2 3 4")
        with warnings.catch_warnings():
            warnings.filterwarnings("error", ".* also has files")
            four.download(self.root)
            four.download(self.root)
        with self.assertWarnsRegex(RuntimeWarning, r"frames: 'f/3', 'f/4'\. Download"):
            frames("1 2").download(self.root)

    def test_the_warnings_of_a_submission_reach_the_caller(self):
        self.write({"sheet.csv": "Run 42\nsample,unit\na,ml\n"})
        module = {"foreach": "${{ params.sheet }}", "run": "true"}
        sheet = {"type": "table", "columns": {"sample": "string"}}
        pipeline = {"params": {"sheet": sheet}, "modules": {"a": module}}
        with self.assertWarnsRegex(UserWarning, "header in row 2") as seen:
            self.client.submit(pipeline, params={"sheet": str(self.root / "sheet.csv")}).wait()
        self.assertEqual(seen.filename, __file__)

    def test_refusals(self):
        self.write({"steps.py": "def train(ctx): pass", "f.ts": "", "part.yaml": "", "vars": ""})
        os.symlink(self.root.parent, self.root / "outside")
        before = self.client.request("GET", "/api/v1/runs?consistency=strong")["count"]
        for top, module, message in [
            ({}, {"uses": "./steps.py#trian"}, "did you mean `train`"),
            ({}, {"uses": "./step.py#train"}, "did you mean `./steps.py`"),
            ({}, {"uses": "../steps.py#train"}, "outside"),
            ({}, {"uses": "./f.ts#f"}, "not a Python file"),
            ({}, {"uses": "./part.yaml"}, "not a Python file"),
            ({"env-file": "vars"}, {"run": "true"}, "env-file"),
            ({"source": {"git": True}}, {"run": "true"}, "`git` cannot be sent"),
            ({"source": "missing"}, {"run": "true"}, "does not exist"),
            ({"source": "*.c"}, {"run": "true"}, "matches no files"),
            ({"source": "."}, {"run": "true"}, "points outside"),
        ]:
            with self.subTest(message), self.assertRaisesRegex(skein.SkeinError, message):
                self.client.submit({**top, "modules": {"a": module}}, directory=self.root)
        self.assertEqual(
            self.client.request("GET", "/api/v1/runs?consistency=strong")["count"], before
        )


unittest.main()
