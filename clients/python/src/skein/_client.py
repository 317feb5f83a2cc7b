"""The entry point of the client."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ._endpoints import Connector, Endpoint, endpoint_of_url, listed_values
from ._transport import Transport


class Client:
    """A connection to a cluster. It may be shared between threads.

    Args:
        api: The URLs of one or more nodes. Default: SKEIN_API, or else this user's local nodes.
        data_dir: The data directory of a local node, to connect through its socket.
        token: The bearer token. Default: SKEIN_HTTP_TOKEN, or the token file of a local node.
        tls_fingerprint: The SHA-256 fingerprints of the certificates to accept. Default:
            SKEIN_TLS_FINGERPRINT, or else any certificate from a trusted authority.
        retry_for: How many seconds to keep trying while no node responds or there is no leader.
    """

    def __init__(
        self,
        api: str | Sequence[str] | None = None,
        *,
        data_dir: str | os.PathLike[str] | None = None,
        token: str | None = None,
        tls_fingerprint: str | Sequence[str] | None = None,
        retry_for: float = 60.0,
    ) -> None:
        named = [] if data_dir is None else [Endpoint(Path(os.path.abspath(data_dir)))]
        if api is not None or data_dir is None:
            named += [endpoint_of_url(url) for url in listed_values(api, "SKEIN_API")]
        self.transport = Transport(named, Connector(token, tls_fingerprint), retry_for)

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
