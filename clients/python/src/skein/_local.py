"""Finds the sockets and tokens of this user's nodes, by the same rules as the command line."""

from __future__ import annotations

import contextlib
import hashlib
import ipaddress
import json
import os
import socket
import stat
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from ._errors import ConfigurationError

_SOCKET_NAME = "node.sock"
_SOCKET_PATH_BYTES_MAX = 100
_MAC_SOCKET_PATH_BYTES_MAX = 103
_TCP_LISTENING = "0A"


def _xdg_directory(variable: str, windows_variable: str, default: str) -> Path:
    windows = os.environ.get(windows_variable) if os.name == "nt" else None
    return Path(os.environ.get(variable) or windows or Path.home() / default) / "skein"


def known_data_dirs() -> list[Path]:
    """Returns SKEIN_DATA_DIR, or else the data directories that this user's nodes have used."""
    if os.environ.get("SKEIN_DATA_DIR"):
        return [Path(os.path.abspath(os.environ["SKEIN_DATA_DIR"]))]
    return _used_data_dirs()


def _used_data_dirs() -> list[Path]:
    root = _xdg_directory("XDG_DATA_HOME", "LOCALAPPDATA", ".local/share")
    numbered = [path for path in root.glob("*") if path.name.isdecimal()]
    named = []
    for note in root.glob("named/*"):
        # A node that is starting may delete the note at any time.
        with contextlib.suppress(OSError, UnicodeError):
            named.append((note.stat().st_mtime, Path(note.read_text("utf-8").rstrip())))
    found = sorted(numbered, key=lambda path: int(path.name))
    found += sorted(root.glob("temporary/*"))
    found += [path for _, path in sorted(named, reverse=True) if path.is_absolute()]
    return list(dict.fromkeys(found))


@contextlib.contextmanager
def _socket_path(data_dir: Path) -> Iterator[Path]:
    """Yields a path of the node's socket that fits into a socket address."""
    if len(os.fsencode(data_dir / _SOCKET_NAME)) <= _SOCKET_PATH_BYTES_MAX:
        yield data_dir / _SOCKET_NAME
    elif sys.platform == "linux":
        descriptor = os.open(data_dir, os.O_RDONLY)
        try:
            yield Path(f"/proc/self/fd/{descriptor}/{_SOCKET_NAME}")
        finally:
            os.close(descriptor)
    else:
        runtime = os.environ.get("XDG_RUNTIME_DIR")
        shared = Path(tempfile.gettempdir(), f"skein-{os.getuid()}")
        directory = Path(runtime, "skein") if runtime else shared
        name = f"{hashlib.sha256(os.fsencode(data_dir)).hexdigest()[:24]}.sock"
        if len(os.fsencode(directory / name)) > _MAC_SOCKET_PATH_BYTES_MAX:
            directory = Path("/tmp", shared.name)
        found = directory.lstat()
        if not stat.S_ISDIR(found.st_mode) or found.st_mode & 0o077 or found.st_uid != os.geteuid():
            raise PermissionError(f"{directory} is not a private directory of this user")
        yield directory / name


def connect_to_data_dir(data_dir: Path, timeout: float) -> socket.socket:
    """Connects to the node in a data directory, unless another user controls its socket."""
    if not hasattr(socket, "AF_UNIX"):
        raise OSError("this system has no Unix sockets; set SKEIN_API=http://127.0.0.1:8080")
    with _socket_path(data_dir) as path:
        owner = path.stat().st_uid
        if owner not in (os.geteuid(), 0, data_dir.stat().st_uid):
            raise PermissionError(f"its socket belongs to another user (uid {owner})")
        connection = socket.socket(socket.AF_UNIX)
        try:
            connection.settimeout(timeout)
            connection.connect(str(path))
        except BaseException:
            connection.close()
            raise
        return connection


def is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost" or host.endswith(".localhost")


def _is_port_of_another_user(port: int) -> bool:
    for table in ("/proc/net/tcp", "/proc/net/tcp6"):
        with contextlib.suppress(OSError):
            for row in map(str.split, Path(table).read_text("latin-1").splitlines()):
                is_listening = row[1].endswith(f":{port:04X}") and row[3] == _TCP_LISTENING
                if is_listening and int(row[7]) not in (os.geteuid(), 0):
                    return True
    return False


def _token_files_of_port(port: int) -> list[Path]:
    """Returns the token files of the nodes that have listened on a port, the last one first."""
    found = []
    for directory in {*known_data_dirs(), *_used_data_dirs()}:
        with contextlib.suppress(OSError, ValueError):
            path = directory / "http.json"
            note = json.loads(path.read_bytes())
            if note["port"] == port and note["tokenFile"]:
                found.append((path.stat().st_mtime, Path(note["tokenFile"])))
    return [path for _, path in sorted(found, reverse=True)]


def local_token_file(connection: socket.socket) -> Path | None:
    """Returns the file with this user's token, but only for a connection to one of their nodes."""
    address, port = connection.getpeername()[:2]
    is_local = is_loopback(address) or address == connection.getsockname()[0]
    if not is_local or _is_port_of_another_user(port):
        return None
    named = os.environ.get("SKEIN_HTTP_TOKEN_FILE")
    if named:
        if not read_token(Path(named)):
            raise ConfigurationError(f"SKEIN_HTTP_TOKEN_FILE: cannot read {named}")
        return Path(named)
    key_file = os.environ.get("SKEIN_KEY_FILE")
    usual = _xdg_directory("XDG_CONFIG_HOME", "APPDATA", ".config")
    places = [Path(key_file).parent if key_file else usual, *known_data_dirs()]
    paths = _token_files_of_port(port) + [place / "http.token" for place in places]
    return next(filter(read_token, paths), None)


def read_token(path: Path) -> str:
    """Returns the token in a file, or "" if it is unreadable."""
    try:
        return path.read_text("ascii").strip()
    except (OSError, UnicodeError):
        return ""
