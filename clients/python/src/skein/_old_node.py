"""Recognises a node that is older than the previous release, after it has refused a request."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any

from ._errors import ApiError

_CLIENT_VERSION = "0.8.0"
#: The previous release.
_NODE_VERSION_MIN = "0.7.0"


def is_not_understood(error: ApiError) -> bool:
    """Whether a node has refused a request for its route or its fields, which it may not know."""
    is_unknown = error.status in (404, 405) or "problems" in error.problem
    return error.code == "REQUEST_INVALID" and is_unknown


def old_node_error(nodes: Sequence[Any]) -> ApiError | None:
    """Returns the error for the node that has sent this list, if that node is too old."""
    node = next((each for each in nodes if each["self"]), None)
    if node is None or not [] < _version_numbers(node["version"]) < _version_numbers(
        _NODE_VERSION_MIN
    ):
        return None
    problem = {
        "code": "VERSION_MISMATCH",
        "detail": f"{node['name']} runs Skein {node['version']}, but this client of Skein "
        f"{_CLIENT_VERSION} needs {_NODE_VERSION_MIN} or later",
        "hint": "Use the client that this node serves, or upgrade the cluster: take a backup, "
        "stop all nodes, upgrade them and start them.",
    }
    return ApiError(503, problem)


def _version_numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)[:3]]
