"""Kills the leader, which is the only node that the client was given."""

import os
import signal
import unittest

import skein
from support import NODES, ClientTest


class Failover(ClientTest):
    def test_logs_results_and_submissions_continue_on_a_learned_node(self):
        leader = self.client.request("GET", "/api/v1/status")["leader"]
        doomed = next(node for node in NODES if node["name"] == leader)
        survivor = next(node for node in NODES if node is not doomed)
        client = skein.Client(doomed["url"])
        alone = skein.Client(doomed["url"], discover=False, retry_for=0)
        gate = self.root / "gate"
        module = {
            "requires": {"labels": f"name={survivor['name']}"},
            "run": f"echo one; until [ -e {gate} ]; do sleep 0.1; done; echo two; echo done > out",
            "outputs": {"out": "out"},
        }
        run = client.submit({"modules": {"a": module}})
        streams = [run.logs(follow=True), run.logs("a", follow=True)]
        self.assertEqual([next(stream).text for stream in streams], ["one", "one"])

        os.kill(doomed["pid"], signal.SIGKILL)
        self.write({"gate": "", "steps.py": "def f(ctx): return {'n': 1}"})
        later = client.submit({"modules": {"b": {"uses": "./steps.py#f"}}}, directory=self.root)
        self.assertEqual([[line.text for line in stream] for stream in streams], [["two"], ["two"]])
        self.assertEqual(run.wait().artifact("a", "out").read(), b"done\n")
        self.assertEqual(later.wait().outputs("b"), {"n": 1})
        self.assertRaises(skein.UnreachableError, alone.get_run, run.id)


unittest.main()
