"""The addresses of nodes, and how to connect to one."""

from __future__ import annotations

import hashlib
import http.client
import os
import re
import socket
import ssl
import urllib.parse
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from ._errors import ConfigurationError, UntrustedError
from ._local import connect_to_data_dir, is_loopback, local_token_file, read_token

_CONNECT_SECONDS = 5.0


@dataclass(frozen=True)
class Endpoint:
    """A node's URL, or the socket in its data directory."""

    data_dir: Path | None = None
    scheme: str = "http"
    host: str = "localhost"
    port: int = 80
    #: The path before `/api`, if a proxy adds one.
    prefix: str = ""
    #: For an address that the cluster reported, the node that must respond there.
    node_id: str = field(default="", compare=False)

    def __str__(self) -> str:
        if self.data_dir is not None:
            return f"the node in {self.data_dir}"
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{self.scheme}://{host}:{self.port}{self.prefix}"


def endpoint_of_url(text: str) -> Endpoint:
    problem = "The address of a node must be a URL such as http://127.0.0.1:8080"
    if "@" in text:
        raise ConfigurationError(f"{problem}, without a user name or password")
    try:
        url = urllib.parse.urlsplit(text.strip())
        port = url.port or (443 if url.scheme == "https" else 80)
    except ValueError:
        raise ConfigurationError(f"{problem}, not {text!r}") from None
    if url.scheme not in ("http", "https") or not url.hostname or url.query:
        raise ConfigurationError(f"{problem}, not {text.split('?')[0]!r}")
    return Endpoint(None, url.scheme, url.hostname, port, url.path.rstrip("/"))


def listed_values(given: str | Sequence[str] | None, variable: str) -> list[str]:
    """Returns an argument, or else an environment variable, as a list. Commas separate values."""
    value = os.environ.get(variable, "") if given is None else given
    values = value.split(",") if isinstance(value, str) else value
    return [each.strip() for each in values if each.strip()]


def _parse_fingerprint(text: str) -> str:
    digits = re.sub(r"^sha256(?::| fingerprint=)|:", "", text.lower())
    if not re.fullmatch(r"[0-9a-f]{64}", digits):
        raise ConfigurationError(f"A TLS fingerprint has 64 hexadecimal digits, but got {text!r}")
    return digits


class Connection(http.client.HTTPConnection):
    """An open connection, with the token to send on it."""

    # A connection that reopened itself would skip the checks of `Connector`.
    auto_open = 0

    def __init__(self, endpoint: Endpoint, connected: socket.socket, token: str | Path) -> None:
        super().__init__(endpoint.host, endpoint.port)
        self.endpoint = endpoint
        self._token = token
        self.sock = connected
        #: Unlike `sock`, this stays set while a response that ends the connection is read.
        self.connected = connected

    @property
    def token(self) -> str:
        """A file is read for each request, because a key rotation replaces its token."""
        return read_token(self._token) if isinstance(self._token, Path) else self._token


def _check_identity(connection: Connection) -> None:
    """Keeps the token and the request from a server that merely has a former address of the node."""
    try:
        connection.request("GET", "/livez")
        response = connection.getresponse()
        response.read(1024)
        if response.getheader("X-Skein-Node") != connection.endpoint.node_id:
            raise ConnectionError("another server is listening there")
    except (OSError, http.client.HTTPException) as error:
        connection.close()
        raise ConnectionError(str(error)) from error


def _is_local(endpoint: Endpoint) -> bool:
    return endpoint.data_dir is not None or is_loopback(endpoint.host)


def endpoints_of_nodes(nodes: Sequence[Any], given: Sequence[Endpoint]) -> list[Endpoint]:
    """Returns the addresses in a list of nodes that are no less secure than the given ones."""
    is_here = not given or any(_is_local(each) for each in given)
    allows_plain = any(each.scheme == "http" and not _is_local(each) for each in given)
    found = []
    for node in sorted(nodes, key=lambda node: node["state"] != "alive"):
        for url in node["capabilities"].get("httpUrls", []):
            endpoint = replace(endpoint_of_url(url), node_id=node["nodeId"])
            if is_here if _is_local(endpoint) else endpoint.scheme == "https" or allows_plain:
                found.append(endpoint)
    return found


class Connector:
    """Opens connections. Nothing is sent to a server until its certificate has been accepted."""

    def __init__(self, token: str | None, fingerprints: str | Sequence[str] | None) -> None:
        self._token = (os.environ.get("SKEIN_HTTP_TOKEN", "") if token is None else token).strip()
        if not re.fullmatch(r"[!-~]*", self._token):
            raise ConfigurationError("A token has only visible ASCII characters")
        pins = listed_values(fingerprints, "SKEIN_TLS_FINGERPRINT")
        self._pins = [_parse_fingerprint(pin) for pin in pins]

    def connect(self, endpoint: Endpoint) -> Connection:
        if endpoint.data_dir is not None:
            local = connect_to_data_dir(endpoint.data_dir, _CONNECT_SECONDS)
            return Connection(endpoint, local, "")
        if self._pins and endpoint.scheme != "https":
            raise UntrustedError("a fingerprint is pinned, but this address uses plain HTTP")
        connected = socket.create_connection((endpoint.host, endpoint.port), _CONNECT_SECONDS)
        try:
            token = self._token or local_token_file(connected) or ""
        except BaseException:
            connected.close()
            raise
        connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if endpoint.scheme == "https":
            connected = self._secure(connected, endpoint.host)
        connection = Connection(endpoint, connected, token)
        if endpoint.node_id:
            _check_identity(connection)
        return connection

    def _secure(self, connected: socket.socket, host: str) -> ssl.SSLSocket:
        context = ssl.create_default_context()
        if self._pins:
            # The pin replaces the checks of the issuer, the names and the expiry.
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
        try:
            secure = context.wrap_socket(connected, server_hostname=host)
        except ssl.SSLCertVerificationError as error:
            raise UntrustedError(
                f"the certificate is not trusted: {error.verify_message}. Pin the fingerprint that"
                " the node prints at startup with SKEIN_TLS_FINGERPRINT, or name your certificate"
                " authority in SSL_CERT_FILE"
            ) from error
        found = hashlib.sha256(secure.getpeercert(binary_form=True) or b"").hexdigest()
        if self._pins and found not in self._pins:
            secure.close()
            raise UntrustedError(
                f"the certificate does not match the pinned fingerprint; its fingerprint is {found}"
            )
        return secure
