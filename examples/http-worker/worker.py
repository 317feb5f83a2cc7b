#!/usr/bin/env python3
"""An HTTP worker for `worker: count-words`, with only the standard library.

Usage: SKEIN_HTTP_TOKEN=… worker.py URL...
"""

import collections
import http.client
import json
import os
import re
import socket
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
import uuid

WORKER_ID = os.environ.get("WORKER_ID", f"count-{socket.gethostname()}")


class RefusedError(Exception):
    """A node refused a request, and repeating it would not help."""

    def __init__(self, status, body):
        super().__init__(f"{status} {body}")
        self.status = status


class CancelledError(Exception):
    """The claim has ended, so its work is no longer wanted."""


class Cluster:
    """Sends each request to one node, and moves to the next if that one fails."""

    def __init__(self, urls, token):
        self.urls = collections.deque(urls)
        self.token = token

    def send(self, method, path, data=None, headers=()):
        headers = {"Authorization": f"Bearer {self.token}", **dict(headers)}
        while True:
            url = f"{self.urls[0].rstrip('/')}/api/v1/{path}"
            request = urllib.request.Request(url, data, headers, method=method)
            try:
                with urllib.request.urlopen(request, timeout=40) as response:
                    return response.read()
            except urllib.error.HTTPError as error:
                if error.code < 500 and error.code != 429:
                    raise RefusedError(error.code, error.read().decode()) from None
                print(f"{self.urls[0]}: {error}", file=sys.stderr)
            except (OSError, http.client.HTTPException) as error:
                print(f"{self.urls[0]}: {error}", file=sys.stderr)
            self.urls.rotate(-1)
            time.sleep(0.5)

    def post(self, path, body):
        # The key makes a repeated poll return the same claim.
        headers = {"Content-Type": "application/json", "Idempotency-Key": str(uuid.uuid4())}
        reply = self.send("POST", path, json.dumps(body).encode(), headers)
        return json.loads(reply) if reply else None


def count_words(cluster, claim):
    """Counts the words of all input files, uploads the counts, and returns the result."""
    base = f"claims/{claim['claimId']}"
    options = claim["with"] or {}

    def report(**progress):
        reply = cluster.post(f"{base}:progress", progress)
        if reply["cancelled"]:
            raise CancelledError(reply["reason"])

    counts = collections.Counter()
    for done, file in enumerate(claim["inputs"], 1):
        text = cluster.send("GET", f"{base}/inputs/{urllib.parse.quote(file['path'])}")
        counts.update(re.findall(r"\w+", text.decode().lower()))
        report(fraction=done / len(claim["inputs"]) / 2, log=[f"read {file['path']}"])
    upload = cluster.send("PUT", f"{base}/outputs/counts.json", json.dumps(counts).encode())

    # This loop stands for slow work. Each report also keeps the claim alive.
    seconds = options.get("seconds", 0)
    end = time.monotonic() + seconds
    while (left := end - time.monotonic()) > 0:
        report(fraction=1 - min(1, left / seconds) / 2, message="thinking")
        time.sleep(min(1, left))
    values = {"word": counts.most_common(1)[0][0], "total": sum(counts.values())}
    return {"values": values, "files": [json.loads(upload)]}


def work(cluster, claim):
    """Runs one claim, and returns what became of it."""
    base = f"claims/{claim['claimId']}"
    try:
        try:
            return cluster.post(f"{base}:complete", count_words(cluster, claim))["recorded"]
        except CancelledError as reason:
            return f"cancelled ({reason})"
        except Exception as error:
            failure = {"message": f"{type(error).__name__}: {error}"}
            return cluster.post(f"{base}:fail", failure)["recorded"]
    except RefusedError as error:
        if error.status != 409:
            raise
        return "too late"


def main(urls):
    cluster = Cluster(urls, os.environ["SKEIN_HTTP_TOKEN"])
    cluster.post("workers", {"workerId": WORKER_ID, "types": ["count-words"]})
    while True:
        claim = cluster.post("claims", {"workerId": WORKER_ID, "holding": []})
        if claim is not None:
            print(f"{claim['module']}: {work(cluster, claim)}", flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 2 or "SKEIN_HTTP_TOKEN" not in os.environ:
        sys.exit(__doc__)
    try:
        main(sys.argv[1:])
    except RefusedError as error:
        sys.exit(str(error))
