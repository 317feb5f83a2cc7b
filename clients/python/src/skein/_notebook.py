"""Displays the progress of a run or an executor in a notebook."""

from __future__ import annotations

import contextlib
import html
import importlib
import threading
import time
import urllib.parse
import uuid
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Any

from ._errors import ApiError, SkeinError
from ._executor_outcomes import CallCounts
from ._transport import Request, Response, Transport, api_path

_REFRESH_SECONDS = 1.0
#: A display waits this long for a node, instead of the client's `retry_for`.
_DISPLAY_REQUEST_SECONDS = 3.0
#: Beyond this many displays, the oldest stops updating.
_LIVE_DISPLAYS_MAX = 32
#: The parts of the bar, from left to right. The colours suit light and dark themes.
_BAR_COLOURS = {
    "succeeded": "#2da44e",
    "failed": "#e5484d",
    "cancelled": "#8c959f",
    "skipped": "#8c959f",
    "running": "#4493f8",
    "waiting": "transparent",
}

#: The thread that updates each display, by display ID, oldest first.
_live_displays: dict[str, threading.Thread] = {}
_live_displays_lock = threading.Lock()


@dataclass(frozen=True)
class ProgressView:
    """What a display shows at one moment. All strings are plain text."""

    title: str
    status: str
    #: What is counted, in the singular.
    unit: str = ""
    counts: dict[str, int] = field(default_factory=dict)
    #: Empty if the node serves no web UI.
    url: str = ""
    is_final: bool = False

    def _summary(self) -> str:
        total = sum(self.counts.values())
        parts = [f"{self.counts[key]:,} {key}" for key in _BAR_COLOURS if self.counts.get(key)]
        unit = self.unit if total == 1 else f"{self.unit}s"
        return f"{total:,} {unit}: {', '.join(parts)}" if total else ""

    def as_text(self) -> str:
        return "\n".join(filter(None, [f"{self.title}: {self.status}", self._summary(), self.url]))

    def as_html(self) -> str:
        total = sum(self.counts.values())
        bar = "".join(
            f'<div style="width:{self.counts[key] / total:.2%};background:{colour}"></div>'
            for key, colour in _BAR_COLOURS.items()
            if self.counts.get(key)
        )
        link = self.url and (
            f' · <a href="{html.escape(self.url)}" target="_blank" rel="noopener noreferrer">'
            "Open in the web UI</a>"
        )
        # The classes keep MathJax from typesetting the text between two dollar signs.
        return (
            '<div class="tex2jax_ignore mathjax_ignore" style="max-width:40em">'
            f"<div><b>{html.escape(self.title)}</b> · {html.escape(self.status)}{link}</div>"
            '<div style="display:flex;height:8px;margin:6px 0;border-radius:4px;overflow:hidden;'
            f'background:rgba(140,149,159,0.25)">{bar}</div><div>{self._summary()}</div></div>'
        )

    def as_bundle(self) -> dict[str, str]:
        return {"text/plain": self.as_text(), "text/html": self.as_html()}


def _get_briefly(transport: Transport, path: str) -> Any:
    deadline = time.monotonic() + _DISPLAY_REQUEST_SECONDS
    request = Request("GET", path, timeout=_DISPLAY_REQUEST_SECONDS, deadline=deadline)
    return transport.exchange(request, Response.json)


class WebLinks:
    """Links to the web UI of the node that a client uses. A link never contains a token."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        #: The URL that each node has reported. It is needed for nodes reached through a socket.
        self._reported: dict[object, str] = {}

    def to(self, path: str) -> str:
        node = self._transport.current
        if (node is None or node.data_dir is not None) and node not in self._reported:
            with contextlib.suppress(SkeinError):
                url = _get_briefly(self._transport, api_path("status"))["httpUrl"]
                node = self._transport.current
                self._reported[node] = url
        # The client's own URL also works through a tunnel or a proxy, unlike the reported one.
        base = str(node) if node and node.data_dir is None else self._reported.get(node, "")
        return base + path if base.startswith(("http://", "https://")) else ""


def run_view(transport: Transport, links: WebLinks, run_id: str) -> ProgressView:
    try:
        # The list has the counts without the modules, but may not have a new run yet.
        listed = _get_briefly(transport, api_path("runs", find=run_id))["runs"]
        run = next((each for each in listed if each["runId"] == run_id), None)
        table = api_path("runs", run_id, "table", consistency="strong")
        run = run or _get_briefly(transport, table)["run"]
    except SkeinError as error:
        is_final = isinstance(error, ApiError) and error.status in (401, 403, 404, 410)
        return ProgressView(f"Run {run_id}", str(error), is_final=is_final)
    modules = run["modules"]
    counts = {key: modules[key] for key in ("succeeded", "failed", "cancelled", "skipped")}
    counts.update(running=modules["claimed"], waiting=modules["ready"] + modules["waiting"])
    return ProgressView(
        f"Run {run['name']} ({run['shortId']})",
        f"{run['phase']} ({run['reason']})" if run["reason"] else run["phase"],
        "module",
        counts,
        links.to(f"/runs/{urllib.parse.quote(run_id, safe='')}"),
        run["phase"] in ("succeeded", "failed", "cancelled"),
    )


def executor_view(
    name: str, links: WebLinks, progress: CallCounts, is_shut_down: bool
) -> ProgressView:
    counts = {key: getattr(progress, key) for key in _BAR_COLOURS if key != "skipped"}
    # An executor has many runs, so the link leads to their list.
    url = links.to(f"/runs?{urllib.parse.urlencode({'name': name})}")
    view = ProgressView(f"SkeinExecutor {name}", "idle", "call", counts, url)
    if progress.running or progress.waiting:
        return replace(view, status="running" if progress.running else "waiting")
    return replace(view, status="shut down", is_final=True) if is_shut_down else view


def display_progress(read: Callable[[], ProgressView]) -> None:
    """Displays a view in IPython. In a kernel, a thread then updates it until it is final."""
    shell = importlib.import_module("IPython").get_ipython()
    display = importlib.import_module("IPython.display").display
    first, display_id = read(), uuid.uuid4().hex
    handle = display(first.as_bundle(), raw=True, display_id=display_id)
    # A terminal would print each update below the prompt.
    if first.is_final or getattr(shell, "kernel", None) is None:
        return

    def update() -> None:
        shown = first
        try:
            while not shown.is_final:
                time.sleep(_REFRESH_SECONDS)
                view = read()
                if display_id not in _live_displays and not view.is_final:
                    view = replace(view, status=f"{view.status} (no longer updated)", is_final=True)
                if view != shown:
                    handle.update(view.as_bundle(), raw=True)
                shown = view
        finally:
            with _live_displays_lock:
                _live_displays.pop(display_id, None)

    thread = threading.Thread(target=update, name="skein-display", daemon=True)
    with _live_displays_lock:
        _live_displays[display_id] = thread
        if len(_live_displays) > _LIVE_DISPLAYS_MAX:
            del _live_displays[next(iter(_live_displays))]
    thread.start()
