"""Finds modules that wait for runs which need what those same modules hold.

A module that waits for a run says so in its progress message (see _nested.py). The cluster explains
what each run is queued for. Together they form a wait-for graph.
"""

from __future__ import annotations

import functools
import re
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from ._transport import api_path

#: Nodes recognize this tag too, in drivers/function/pooled-host.ts.
WAIT_TAG = re.compile(r"\[waits-for:([^\]\s]+)\] ?")
#: A deadlock must last this long, because progress messages take up to two seconds to arrive.
_CONFIRM_SECONDS = 3.0
#: The time for a drained or restarting node to return, and for `--on-backlog` to add one.
_NODE_RETURN_SECONDS = 120.0
_SCALE_UP_SECONDS = 1800.0


class Deadlock(NamedTuple):
    run_ids: frozenset[str]
    #: What the run is queued for, as the cluster explains it.
    summary: str
    #: How long it must last before the module gives up.
    patience_seconds: float


def find_deadlock(get: Callable[[str], Any], run_id: str) -> Deadlock | None:
    """Returns the deadlock that the module which waits for this run has to end, if there is one.

    One failure may let all the others finish, so only the queued run with the highest ID gets it.

    Args:
        get: Returns the response to a GET request for a path.
    """
    graph = _WaitGraph(get)
    if not graph.queued(run_id):
        return None
    reached: set[str] = set()
    pending = [run_id]
    while pending:
        for other in graph.awaited_by_blockers(pending.pop()):
            if other is None or (other > run_id and graph.queued(other)):
                return None
            if other not in reached:
                reached.add(other)
                pending.append(other)
    if run_id not in reached:
        return None
    patience = max(map(_patience_for, get(api_path("nodes"))["nodes"]))
    return Deadlock(frozenset(reached), graph.queued(run_id)[0]["summary"], patience)


def _patience_for(node: Any) -> float:
    if node["state"] == "dead":
        is_recent = node["lastSeenMs"] < 1000 * _NODE_RETURN_SECONDS
        return _NODE_RETURN_SECONDS if is_recent else _CONFIRM_SECONDS
    if "skein:on-backlog" in node["capabilities"]["tools"]:
        return _SCALE_UP_SECONDS
    return _NODE_RETURN_SECONDS if node["state"] == "draining" else _CONFIRM_SECONDS


class _WaitGraph:
    def __init__(self, get: Callable[[str], Any]) -> None:
        self._get = functools.cache(get)

    def queued(self, run_id: str) -> list[Any]:
        return list(self._get(api_path("runs", run_id, "explain"))["groups"])

    def awaited_by_blockers(self, run_id: str) -> Iterator[str | None]:
        """Yields the runs that must finish before this one can continue, or None if it may anyway."""
        for group in self.queued(run_id):
            yield from self._awaited_by(self._holders(run_id, group))
        running = self._running(run_id)
        if running or not self.queued(run_id):
            yield from self._awaited_by(running)

    def _awaited_by(self, modules: list[tuple[str, str]]) -> Iterator[str | None]:
        if not modules:
            yield None
        for run_id, name in modules:
            reports = self._get(api_path("runs", run_id, "progress"))["modules"]
            message = next((each["message"] for each in reports if each["module"] == name), "")
            tag = WAIT_TAG.match(message)
            yield tag[1] if tag else None

    def _running(self, run_id: str) -> list[tuple[str, str]]:
        return [
            (run_id, module["name"])
            for module in self._get(api_path("runs", run_id, "modules"))["modules"]
            if module["phase"] in ("claimed", "running") and module["items"] is None
        ]

    def _holders(self, run_id: str, group: Any) -> list[tuple[str, str]]:
        """Returns the modules of which one must end before a group of ready modules can start."""
        codes = {reason["code"] for reason in group["reasons"]}
        holders = []
        if "parallel" in codes:
            return self._running(run_id)
        if "group" in codes:
            for run in self._get(api_path("queue")).get("waitingRuns", []):
                if run["runId"] == run_id and "behind" in run:
                    return self._running(run["behind"]["shortId"])
        elif "limit" in codes:
            texts = [reason["text"] for reason in group["reasons"] if reason["code"] == "limit"]
            for limit in self._get(api_path("queue"))["limits"]:
                if limit["held"] >= limit["max"] and any(limit["key"] in text for text in texts):
                    if limit["held"] > len(limit["holders"]):
                        # The list is shortened, so any module may be among the holders.
                        return self._on_nodes(group["nodes"])
                    holders += [(each["runId"], each["module"]) for each in limit["holders"]]
        elif "full" in codes:
            usable = [
                node for node in group["nodes"] if node["verdict"] not in ("unfit", "drained")
            ]
            if all(node["verdict"] == "full" for node in usable):
                return self._on_nodes(usable)
        return holders

    def _on_nodes(self, nodes: list[Any]) -> list[tuple[str, str]]:
        modules = []
        for node in nodes:
            listed = self._get(api_path("nodes", node["nodeId"], "modules"))
            # A cancelled module keeps its slot or GPU until it has stopped, which only the text says.
            is_stopping = re.search("(cancelled|stopped) module", node["text"])
            if is_stopping or listed["count"] > len(listed["modules"]):
                return []
            modules += [(each["runId"], each["module"]) for each in listed["modules"]]
        return modules
