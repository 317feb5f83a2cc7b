"""The argument of a function. It mirrors `ModuleContext` in src/ports/module-function.ts."""

from __future__ import annotations

import json
import math
import time
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

from .cancellation import Cancellation
from .channel import Channel

ITEM_PATH_VARIABLE = "SKEIN_ITEM_PATH"
# The supervisor shortens the message further. This limit only keeps the line small.
PROGRESS_MESSAGE_LENGTH_MAX = 1000
WAIT_STEP_SECONDS = 0.05


class Context:
    def __init__(
        self,
        call_id: int,
        data: dict[str, Any],
        place: dict[str, Any],
        channel: Channel,
        cancellation: Cancellation,
    ) -> None:
        self.params: dict[str, Any] = data["params"]
        self.needs: dict[str, dict[str, Any]] = data.get("needs", {})
        self.env: dict[str, str] = data["env"]
        self.inputs: dict[str, str] = dict(place["inputs"])
        self.work_dir: str = place["workDir"]
        self.checkpoint_dir: str = place["checkpointDir"]
        self.attempt: int = data["attempt"]
        self.fence: int = data["fence"]
        self.run_id: str = data["runId"]
        self.run_name: str = data["runName"]
        self.module: str = data["module"]
        self.idempotency_key: str = data["idempotencyKey"]
        self.item: Any = self.inputs.pop(ITEM_PATH_VARIABLE, data.get("item"))
        self.item_index: int | None = data.get("itemIndex")
        self.item_file = SimpleNamespace(**data["itemFile"]) if "itemFile" in data else None
        # If this is set, `WatchedContext` calls it to fill in `needs` on first use.
        self._copy_needs: Callable[[], Any] | None = None
        # The calls of a SkeinExecutor use this, if it is set, to begin a `CallGroup`.
        self._begin_group: Callable[[], object] | None = None
        self._call_id = call_id
        self._channel = channel
        self._cancellation = cancellation
        self._progress: tuple[float | None, str] | None = None

    @property
    def cancel_reason(self) -> str | None:
        """The error code, such as `MODULE_TIMEOUT`, once the function has been asked to stop."""
        return self._cancellation.watch()

    @property
    def cancelled(self) -> bool:
        """Whether the function should stop. A function that reads this is not interrupted."""
        return self.cancel_reason is not None

    def wait(self, seconds: float = math.inf) -> bool:
        """Sleeps until the time has passed or the function is cancelled. Returns `cancelled`."""
        end = time.monotonic() + seconds
        while not self.cancelled and (left := end - time.monotonic()) > 0:
            time.sleep(min(left, WAIT_STEP_SECONDS))
        return self.cancelled

    def log(self, *parts: object) -> None:
        """Writes a line to the module's log."""
        print(" ".join(map(str, parts)) + "\n", end="")

    def progress(self, fraction: float | None, message: str = "") -> None:
        """Reports progress from 0 to 1, with an optional status message."""
        known = None if fraction is None or not math.isfinite(fraction) else float(fraction)
        # Rounding keeps a tight loop from sending a message in every iteration.
        share = None if known is None else round(known, 4)
        text = str(message)[:PROGRESS_MESSAGE_LENGTH_MAX]
        if (share, text) != self._progress:
            self._progress = (share, text)
            head = json.dumps({"fraction": share, "message": text})
            self._channel.send("progress", self._call_id, head)

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickles only the data, so that the context can be passed to another process."""
        data = {name: value for name, value in vars(self).items() if not name.startswith("_")}
        return SimpleNamespace, (), data
