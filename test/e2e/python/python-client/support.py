"""What the cases know about the cluster that python-client.e2e.ts has started."""

import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import skein

NODES = json.loads(os.environ["TEST_NODES"])


def cli(*arguments):
    command = [*json.loads(os.environ["TEST_CLI"]), *map(str, arguments)]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


class ClientTest(unittest.TestCase):
    def setUp(self):
        self.client = skein.Client()
        self.addCleanup(self.client.close)
        self.root = Path(tempfile.mkdtemp(dir=".")).resolve()

    def write(self, files):
        for name, content in files.items():
            path = self.root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content if isinstance(content, bytes) else content.encode())
