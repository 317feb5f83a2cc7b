"""Does one thing with the Python client, on the nodes in SKEIN_API, and prints the result."""

import http.client
import os
import re
import socket
import sys

import skein


def shorten_timeouts(port, trigger):
    """Lets the timeouts for a port expire soon, from the first request that matches on."""
    set_timeout, send = socket.socket.settimeout, http.client.HTTPConnection.request
    silent = set()

    def shortened(self, seconds):
        set_timeout(self, seconds and 0.3 if self in silent else seconds)

    def request(self, method, path, *rest):
        if self.port == port and (silent or re.search(trigger, f"{method} {path}")):
            silent.add(self.sock)
            self.sock.settimeout(self.sock.gettimeout())
        send(self, method, path, *rest)

    socket.socket.settimeout = shortened
    http.client.HTTPConnection.request = request


if "SILENT_PORT" in os.environ:
    shorten_timeouts(int(os.environ["SILENT_PORT"]), os.environ["SILENT_FROM"])
client = skein.Client(discover=False)
action, subject, *others = sys.argv[1:]
if action == "submit":
    print(client.submit(subject, {"data": others[0]} if others else {}).id)
elif action == "wait":
    run = client.get_run(subject)
    print("waiting", file=sys.stderr, flush=True)
    print(run.wait().phase())
elif action == "logs":
    for line in client.get_run(subject).logs(follow=True):
        print(line.text)
else:
    client.get_run(subject).artifact("make", "result").download(others[0])
