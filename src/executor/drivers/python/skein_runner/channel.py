"""The connection to the supervisor, in the format of ../../../shared/lines.ts."""

from __future__ import annotations

import os
import select
import threading

# Descriptors 1 and 2 belong to the function and to the native libraries that it uses.
DESCRIPTOR = 3
READ_BYTES = 64 * 1024


class Channel:
    """Sends and receives lines. The process exits when the supervisor has gone."""

    def __init__(self) -> None:
        os.set_inheritable(DESCRIPTOR, False)
        self._received = b""
        self._sending = threading.RLock()
        self.is_open = True

    def receive(self) -> list[bytes]:
        """Waits for a message, and returns its kind, ID, head and body."""
        parts = [self._received]
        while b"\n" not in parts[-1]:
            try:
                parts.append(os.read(DESCRIPTOR, READ_BYTES))
            except OSError:
                os._exit(0)
            if not parts[-1]:
                os._exit(0)
        line, _, self._received = b"".join(parts).partition(b"\n")
        return line.split(b"\t", 3)

    def has_message(self) -> bool:
        """Returns whether a message has begun to arrive. Windows cannot poll a pipe."""
        if not self.is_open:
            return False
        if self._received:
            return True
        return os.name != "nt" and bool(select.select([DESCRIPTOR], [], [], 0)[0])

    def send(self, kind: str, call_id: int, head: str = "{}", body: str = "{}") -> None:
        if not self.is_open:
            return
        data = f"{kind}\t{call_id}\t{head}\t{body}\n".encode()
        with self._sending:
            try:
                while data:
                    data = data[os.write(DESCRIPTOR, data) :]
            except OSError:
                os._exit(0)

    def close(self) -> None:
        """Disconnects a forked child, which must not speak for its parent."""
        if self.is_open:
            self.is_open = False
            os.close(DESCRIPTOR)
