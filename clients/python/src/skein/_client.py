"""The entry point of the client."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ._endpoints import Connector, Endpoint, endpoint_of_url, listed_values
from ._run import Run
from ._submission import Submission
from ._transport import Transport, api_path, new_request_key


class Client:
    """A connection to a cluster. It may be shared between threads.

    Args:
        api: The URLs of one or more nodes. Default: SKEIN_API, or else this user's local nodes.
        data_dir: The data directory of a local node, to connect through its socket.
        token: The bearer token. Default: SKEIN_HTTP_TOKEN, or the token file of a local node.
        tls_fingerprint: The SHA-256 fingerprints of the certificates to accept. Default:
            SKEIN_TLS_FINGERPRINT, or else any certificate from a trusted authority.
        retry_for: How many seconds to keep trying while no node responds or there is no leader.
        discover: Whether to fail over to the other nodes that the cluster reports.
    """

    def __init__(
        self,
        api: str | Sequence[str] | None = None,
        *,
        data_dir: str | os.PathLike[str] | None = None,
        token: str | None = None,
        tls_fingerprint: str | Sequence[str] | None = None,
        retry_for: float = 60.0,
        discover: bool = True,
    ) -> None:
        named = [] if data_dir is None else [Endpoint(Path(os.path.abspath(data_dir)))]
        if api is not None or data_dir is None:
            named += [endpoint_of_url(url) for url in listed_values(api, "SKEIN_API")]
        fallback = None
        if named and api is None and data_dir is None and os.environ.get("SKEIN_DATA_DIR"):
            fallback = Endpoint(Path(os.path.abspath(os.environ["SKEIN_DATA_DIR"])))
        connector = Connector(token, tls_fingerprint)
        self.transport = Transport(named, connector, retry_for, discover, fallback)

    def submit(
        self,
        pipeline: str | os.PathLike[str] | Mapping[str, Any],
        params: Mapping[str, Any] | None = None,
        *,
        directory: str | os.PathLike[str] | None = None,
        root: str | os.PathLike[str] | None = None,
        priority: int | None = None,
        max_parallel: int | None = None,
        keep_failed: bool = False,
        no_cache: bool = False,
        rerun: str | Sequence[str] = (),
        request_key: str | None = None,
    ) -> Run:
        """Starts a run exactly once, with the Python files and source files that it needs.

        Args:
            pipeline: The path of a YAML or JSON file or of its directory, its text, or a dict.
            params: The values of its parameters. Those of type `file` and `files` take paths.
            directory: What the pipeline's paths are relative to. Default: the directory of its
                file, or else the current directory.
            root: The pipeline can make this client send only files below this directory. Default:
                the git checkout around `directory`, or else `directory`.
            priority: Overrides the pipeline's priority.
            max_parallel: Overrides the pipeline's limit on modules that run at once.
            keep_failed: Keeps the working directories of failed modules on their nodes.
            no_cache: Executes cached modules too, and replaces their cached results.
            rerun: Does the same only for the modules with these names.
            request_key: Submitting again with the same key returns the first run.
        """
        options = {
            "priority": priority,
            "maxParallel": max_parallel,
            "keepFailed": keep_failed or None,
            "noCache": no_cache or None,
            "rerun": [rerun] if isinstance(rerun, str) else list(rerun) or None,
        }
        submission = Submission(self.transport, pipeline, params or {}, directory, root)
        given = {name: value for name, value in options.items() if value is not None}
        return Run(self.transport, submission.send(given, request_key or new_request_key()))

    def get_run(self, run: str) -> Run:
        """Returns an earlier run by its ID, a unique prefix of it, or "latest"."""
        found = self.request("GET", api_path("runs", run, "results", consistency="strong"))
        return Run(self.transport, found["runId"])

    def request(
        self,
        method: str,
        path: str,
        body: object = None,
        *,
        request_key: str | None = None,
        timeout: float | None = None,
    ) -> Any:
        """Calls any route of the HTTP API, such as /api/v1/status, and returns the decoded JSON.

        `body` is sent as JSON, or as it is if it is bytes. The request is repeated on other nodes
        if necessary, and a write keeps one request key for all attempts.
        """
        return self.transport.request(method, path, body, request_key=request_key, timeout=timeout)

    def close(self) -> None:
        """Closes the idle connections. Runs continue."""
        self.transport.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
