"""Remembers how the endpoints have responded, and derives the order in which they are tried."""

from __future__ import annotations

import time
from collections.abc import Sequence

from ._endpoints import Endpoint

_ENDPOINTS_MAX = 64
#: After a search has found no node with the majority, the client uses the minority for this many
#: times as long as the search took. A search is slow if a host is off.
_SETTLE_FACTOR = 5
_SETTLE_SECONDS_MAX = 60.0


class EndpointOrder:
    """Threads may share it, because a lost update only changes the order of the next attempts."""

    def __init__(self) -> None:
        #: The node that responded last.
        self.current: Endpoint | None = None
        self._failed_at: dict[Endpoint, float] = {}
        #: The nodes that lacked the majority when they were last asked for it.
        self._minority: set[Endpoint] = set()
        self._settled: tuple[Endpoint | None, float] = (None, 0.0)

    @property
    def preferred(self) -> Endpoint | None:
        """The current node, unless it has failed since it responded."""
        current = self.current
        return None if current in self._failed_at else current

    @property
    def minority_in_use(self) -> Endpoint | None:
        preferred = self.preferred
        return preferred if preferred in self._minority else None

    @property
    def settled(self) -> Endpoint | None:
        """The node without the majority that is used for now, because there is no better one."""
        endpoint, until = self._settled
        return endpoint if time.monotonic() < until else None

    def sorted(self, endpoints: Sequence[Endpoint]) -> list[Endpoint]:
        """Puts the endpoint that failed most recently last."""
        return sorted(endpoints, key=lambda each: self._failed_at.get(each, 0))[:_ENDPOINTS_MAX]

    def minority(self, endpoints: Sequence[Endpoint]) -> list[Endpoint]:
        """Returns the nodes that are known to lack the majority, beginning with the current one."""
        found = [each for each in endpoints if each in self._minority]
        return sorted(found, key=lambda each: each != self.current)

    def responded(self, endpoint: Endpoint, has_majority: bool | None) -> None:
        """`has_majority` is None if the node was not asked."""
        if has_majority:
            self._minority.discard(endpoint)
            self._settled = (None, 0.0)
        elif has_majority is not None:
            self._minority.add(endpoint)
        if endpoint not in self._minority or self.preferred is None:
            self.current = endpoint
            self._failed_at.pop(endpoint, None)

    def refused(self, endpoint: Endpoint) -> None:
        """Notes that the node has refused a request, because it lacks the majority."""
        self._minority.add(endpoint)
        self._failed_at[endpoint] = time.monotonic()

    def failed(self, endpoint: Endpoint) -> None:
        self._failed_at[endpoint] = time.monotonic()
        if self._settled[0] == endpoint:
            self._settled = (None, 0.0)

    def settle(self, endpoint: Endpoint, search_seconds: float) -> None:
        seconds = min(_SETTLE_SECONDS_MAX, _SETTLE_FACTOR * search_seconds)
        self._settled = (endpoint, time.monotonic() + seconds)
