"""A run in the cluster, and its results."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator, Mapping
from typing import Any

from ._artifacts import Artifact
from ._errors import ApiError, ResultError, RunFailedError
from ._events import stream_events
from ._logs import LogLine, log_lines
from ._nested import follow_run
from ._notebook import WebLinks, display_progress, run_view
from ._transport import Transport, api_path

_FAILURES_SHOWN_MAX = 3
_TAIL_LINES_SHOWN_MAX = 20
_SUCCESSFUL_PHASES = ("succeeded", "cached")


class Run:
    """A handle to a run. The run continues if this object or this program goes away."""

    def __init__(self, transport: Transport, run_id: str) -> None:
        self.id = run_id
        self._transport = transport

    def __repr__(self) -> str:
        return f"<Run {self.id}>"

    def _repr_html_(self) -> str:
        return run_view(self._transport, WebLinks(self._transport), self.id).as_html()

    def _ipython_display_(self) -> None:
        links = WebLinks(self._transport)
        display_progress(lambda: run_view(self._transport, links, self.id))

    def _get(self, *segments: str) -> Any:
        # After a failover, the new node's own copy of the state may be behind.
        path = api_path("runs", self.id, *segments, consistency="strong")
        return self._transport.request("GET", path)

    def info(self) -> dict[str, Any]:
        """Returns the run with its modules, as the HTTP API describes it."""
        return dict(self._get())

    def phase(self) -> str:
        """Returns queued, running, paused, succeeded, failed or cancelled."""
        return str(self._get("table")["run"]["phase"])

    def wait(self, timeout: float | None = None, *, check: bool = True) -> Run:
        """Waits until the run has finished, and returns it.

        Raises:
            RunFailedError: The run failed or was cancelled, and `check` is true.
            WaitTimeoutError: `timeout` seconds have passed. The run continues.
            DeadlockError: The run needs what the calling module holds. The run continues.
        """
        # Even a timeout of 0 leaves time to learn that the run has finished.
        deadline = None if timeout is None else time.monotonic() + max(timeout, 0.5)
        path = api_path("runs", self.id, "events", final="summary")
        if deadline is None:
            events = follow_run(self._transport, self.id, path, only_final=True)
        else:
            events = stream_events(self._transport, path, deadline=deadline, only_final=True)
        for event in events:
            if event.name == "final" and check and event.data["phase"] != "succeeded":
                raise self._failure(event.data["phase"], event.data["reason"])
        return self

    def _failure(self, phase: str, reason: str) -> RunFailedError:
        failures = [each for each in self._get("modules")["modules"] if each["phase"] == "failed"]
        lines = [f"Run {self.id} {'failed' if phase == 'failed' else 'was cancelled'}"]
        lines[0] += f": {reason}" if reason else ""
        for module in [each for each in failures if each["items"] is None][:_FAILURES_SHOWN_MAX]:
            lines.append(f"{module['name']}: {(module['error'] or {}).get('message', 'failed')}")
            lines += [f"  {line}" for line in module["tail"].splitlines()[-_TAIL_LINES_SHOWN_MAX:]]
        return RunFailedError("\n".join(lines), self.id, phase, failures)

    def cancel(self, reason: str = "") -> bool:
        """Cancels the run. Returns False if it had already finished."""
        path = f"{api_path('runs', self.id)}:cancel"
        try:
            self._transport.request("POST", path, {"reason": reason} if reason else {})
        except ApiError as error:
            if error.code != "RUN_FINAL":
                raise
            return False
        return True

    def results(self, module: str | None = None) -> list[dict[str, Any]]:
        """Returns a row for each module or item, with `module`, `name`, `phase`, `item` and `values`."""
        rows: list[dict[str, Any]] = self._get("results")["rows"]
        if module is not None:
            rows = [row for row in rows if module in (row["module"], row["name"])]
            # This tells a module without items from a wrong name.
            if not rows:
                self._module(module)
        for row in rows:
            if row["valuesDropped"]:
                raise ResultError(
                    f"The output values of {row['name']} were too large to be kept after the run."
                    " Return large results as artifacts."
                )
            for field in ("item", "values"):
                if f"{field}Json" in row:
                    row[field] = json.loads(row.pop(f"{field}Json"))
        return rows

    def outputs(self, module: str) -> dict[str, Any]:
        """Returns the output values of a module that has succeeded."""
        found = self._succeeded(module)
        if found["items"] is not None:
            raise ResultError(f"The module {module} has items; read them with results({module!r})")
        if "valuesJson" in found:
            return dict(json.loads(found["valuesJson"]))
        return dict(found["values"] or self.results(module)[0]["values"])

    def artifacts(self) -> list[Artifact]:
        """Returns the artifacts that the modules have produced so far."""
        return [
            Artifact(self._transport, module["name"], name, ref)
            for module in self._get("modules")["modules"]
            for name, ref in module["files"].items()
        ]

    def artifact(self, module: str, name: str) -> Artifact:
        """Returns the artifact that a module declares under this name in `outputs`."""
        found = self._module(module)
        if name not in found["files"]:
            known = ", ".join(found["files"]) or f"none, and its phase is {found['phase']}"
            raise ResultError(f"The module {module} has no artifact {name!r}; it has {known}")
        return Artifact(self._transport, module, name, found["files"][name])

    def logs(self, module: str | None = None, *, follow: bool = False) -> Iterator[LogLine]:
        """Yields the output of one module or of all. With `follow`, it continues until they end."""
        below = () if module is None else ("modules", module)
        path = api_path("runs", self.id, *below, "log", follow="true" if follow else "false")
        if follow:
            return log_lines(follow_run(self._transport, self.id, path), module or "")
        return log_lines(stream_events(self._transport, path), module or "")

    def _module(self, name: str) -> Mapping[str, Any]:
        found: Mapping[str, Any] = self._get("modules", name)
        # A node also accepts a prefix, which in a program is more likely a mistake.
        if found["name"] != name and found["item"] is None:
            raise ResultError(f"The run has no module {name!r}; did you mean {found['name']!r}?")
        return found

    def _succeeded(self, name: str) -> Mapping[str, Any]:
        found = self._module(name)
        if found["phase"] not in _SUCCESSFUL_PHASES:
            raise ResultError(
                f"The module {name} has no outputs, because its phase is {found['phase']}"
            )
        return found
