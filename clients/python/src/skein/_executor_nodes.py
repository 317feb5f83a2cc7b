"""Finds the nodes that can run the calls of a SkeinExecutor, and keeps a single worker on one."""

from __future__ import annotations

import contextlib
from typing import Any

from ._errors import NotFoundError
from ._executor_batch import PACKAGES_TOOL, TASKS_MAX_VARIABLE, Template
from ._transport import Transport, api_path

#: A tool whose version identifies the node.
_NODE_TOOL = "skein:node"


class ExecutorNodes:
    """Narrows the requirements in an executor's template, from which its runs are made."""

    def __init__(self, transport: Transport, template: Template, max_workers: int | None) -> None:
        self._transport = transport
        self._requires = template.module["requires"]
        self._params = template.params
        self._is_single = max_workers == 1
        self._limits_tasks = TASKS_MAX_VARIABLE in template.module["env"]
        #: The name of the node to which all calls go, or "".
        self.pinned = ""
        if self._is_single or self._limits_tasks:
            self.unpin()

    def capacity(self) -> int:
        """Returns how many calls the idle cluster could run at once, but at least 1."""
        return max(1, sum(_calls_at_once(node, self._requires) for node in self._online()))

    def pin(self, run_id: str, module: str) -> None:
        """Sends the further calls of a single worker to the node that ran this module."""
        if self._is_single and not self._limits_tasks:
            # From now on, a new process warns that it lacks the state of the earlier calls.
            self._params["continues"] = True
        if not self._is_single or self._requires["tools"].get(_NODE_TOOL) != "*":
            return
        with contextlib.suppress(NotFoundError):
            path = api_path("runs", run_id, "modules", module, consistency="strong")
            node_id = self._transport.request("GET", path)["nodeId"]
            node = self._transport.request("GET", api_path("nodes", node_id))
            if version := node["capabilities"]["tools"].get(_NODE_TOOL):
                self._requires["tools"][_NODE_TOOL], self.pinned = version, node["name"]

    def unpin(self) -> None:
        self._requires["tools"][_NODE_TOOL], self.pinned = "*", ""

    def _online(self) -> list[Any]:
        nodes = self._transport.request("GET", api_path("nodes"))["nodes"]
        return [node["capabilities"] for node in nodes if node["state"] in ("alive", "suspect")]


def _has_python(capabilities: Any, requires: Any) -> bool:
    if PACKAGES_TOOL in requires["tools"]:
        return PACKAGES_TOOL in capabilities["tools"]
    wanted = requires["tools"]["python3"]
    # A node may not have looked for Python yet.
    python = capabilities["tools"].get("python3", wanted)
    return f"{python}.".startswith(f"{wanted}.")


def _calls_at_once(capabilities: Any, requires: Any) -> int:
    labels = {*capabilities["labels"], *map("=".join, capabilities["labels"].items())}
    if capabilities["gpus"]:
        labels.add("gpu")
    if not labels.issuperset(requires["labels"]) or not _has_python(capabilities, requires):
        return 0
    counts = [capabilities["slots"] * 1000 // (round(requires["cpu"] * 1000) or 1000)]
    if requires["memory"]:
        counts.append(capabilities["memory"] // requires["memory"])
    if gpu := requires.get("gpu"):
        devices = capabilities.get("gpuDevices", [])
        counts.append(sum(each["memory"] >= gpu["memory"] for each in devices) // gpu["count"])
    return int(min(counts))
