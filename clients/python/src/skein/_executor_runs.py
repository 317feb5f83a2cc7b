"""The requests with which a SkeinExecutor starts runs and reads their outcomes."""

from __future__ import annotations

import base64
import contextlib
import itertools
import threading
from collections.abc import Iterator, Sequence
from typing import Any

from ._blobs import missing_blobs, upload_bytes, wait_for_blob
from ._errors import ApiError, NotFoundError, SkeinError
from ._events import _parse_events, _stream_lines
from ._executor_batch import Batch, Template, batch_spec
from ._executor_groups import NOTICE_SEARCH_BYTES, outcomes_in_notice
from ._transport import (
    RETRY_SECONDS,
    BrokenConnection,
    Request,
    Response,
    Transport,
    api_path,
    new_request_key,
)

#: How many times a batch's files are uploaded if the node that has them is lost each time.
_UPLOADS_MAX = 4
_REMEMBERED_CIDS_MAX = 1024
#: Beyond this many modules, one request for the whole run is faster than one for each.
_SINGLE_READS_MAX = 4
_DIRECT_DOWNLOAD_BYTES_MAX = 4 * 1024 * 1024


def inline_outcome(module: Any) -> bytes:
    """Returns the pickle in the output values of a module or its event, or b"" if there is none."""
    return base64.b64decode(module.get("values", {}).get("outcome0", ""))


class BatchRuns:
    def __init__(self, transport: Transport, name: str, template: Template) -> None:
        self.transport = transport
        self.name = name
        self.has_retries: bool = template.params["retries"] > 0
        self._template = template
        #: The CIDs of recent uploads, by digest.
        self._cids: dict[bytes, str] = {}

    def submit(self, batch: Batch) -> str:
        """Uploads the batch's files, submits its run exactly once, and returns its ID."""
        modules, batch.modules = batch.modules, {}
        files = {
            payload.digest: payload
            for tasks in modules.values()
            for task in tasks
            for payload in (task.bundle, *task.files().values())
        }
        if len(self._cids) > _REMEMBERED_CIDS_MAX:
            self._cids.clear()
        key = new_request_key()
        uploads = 0
        while True:
            new = {digest: each.data for digest, each in files.items() if digest not in self._cids}
            self._cids.update(zip(new, upload_bytes(self.transport, list(new.values()))))
            batch.files = {self._cids[digest]: payload for digest, payload in files.items()}
            spec = batch_spec(self.name, self._template, modules, batch.groups.values(), self._cids)
            body = {"spec": spec}
            try:
                accepted = self.transport.request("POST", api_path("runs"), body, request_key=key)
                return str(accepted["runId"])
            except NotFoundError as error:
                uploads += 1
                if error.code != "BLOB_NOT_FOUND" or uploads == _UPLOADS_MAX:
                    raise
                self._cids.clear()

    def restore_files(self, batch: Batch) -> None:
        """Uploads the files that the current node lacks, since a lost node may have had them."""
        files = batch.files
        for cid in missing_blobs(self.transport, list(files)):
            self.transport.request("POST", api_path("blobs"), files[cid].data)

    def module_events(self, stop: threading.Event) -> Iterator[Any]:
        """Yields the events of all modules, and None whenever some may have been missed.

        One stream serves all runs, because a node allows only few streams.
        """
        path = api_path("events", valuesOf=self.name)
        request = Request("GET", path, headers={"Accept": "text/event-stream"})
        while not stop.is_set():
            # If the cluster cannot be reached, the other requests report that.
            with contextlib.suppress(SkeinError), self.transport.open(request) as response:
                yield None
                lines = _stream_lines(response, None)
                try:
                    for event in _parse_events(
                        itertools.takewhile(lambda _: not stop.is_set(), lines)
                    ):
                        if event.name == "module":
                            yield event.data
                except BrokenConnection:
                    self.transport.report_failure(response.connection.endpoint)
            stop.wait(RETRY_SECONDS)

    def modules(self, run_id: str, names: Sequence[str] | None) -> list[Any]:
        """Returns the named modules as the node knows them, or all as the leader knows them."""
        if names is not None and len(names) <= _SINGLE_READS_MAX:
            paths = [api_path("runs", run_id, "modules", name) for name in names]
            return [self.transport.request("GET", path) for path in paths]
        path = api_path("runs", run_id, "modules", consistency="strong" if names is None else None)
        return list(self.transport.request("GET", path)["modules"])

    def outcome(self, module: Any) -> bytes | None:
        """Returns the pickle that a module of one of this executor's runs has left, if any."""
        if inline := inline_outcome(module):
            return inline
        file = module["files"].get("outcome")
        if file is None or file["kind"] == "tree":
            return None
        blob = api_path("blobs", file["cid"])
        # A node sends nothing until it has the whole file, which may take longer than a request may.
        if file["size"] > _DIRECT_DOWNLOAD_BYTES_MAX:
            wait_for_blob(self.transport, file["cid"])
        return self.transport.exchange(Request("GET", f"{blob}/content", timeout=35), Response.read)

    def released_outcomes(self, run_id: str, module: Any) -> list[bytes] | None:
        """Returns the finished calls of a running group, once it is known to start no more."""
        start, end = f"{module['fence']}.0", f"{module['fence']}.{NOTICE_SEARCH_BYTES}"
        path = api_path("runs", run_id, "modules", module["name"], "log", after=start, before=end)
        request = Request("GET", path, headers={"Accept": "text/plain"})
        try:
            log = self.transport.exchange(request, Response.read)
        except ApiError:
            return None
        return outcomes_in_notice(log.decode(errors="replace"))

    def control(self, run_id: str, verb: str, reason: str) -> None:
        """Pauses or cancels a run, unless it has finished."""
        try:
            self.transport.request("POST", f"{api_path('runs', run_id)}:{verb}", {"reason": reason})
        except ApiError as error:
            if error.code not in ("RUN_FINAL", "RUN_NOT_FOUND"):
                raise

    def unplaceable(self, run_id: str) -> str:
        """Returns why no node can run the modules of a run, or "" if one can."""
        for group in self.transport.request("GET", api_path("runs", run_id, "explain"))["groups"]:
            if any(
                reason["code"] in ("unfit", "no-nodes", "drained") for reason in group["reasons"]
            ):
                return str(group["summary"])
        return ""
