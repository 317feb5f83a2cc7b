"""Runs `async def` functions. asyncio is imported on first use, because that takes a while."""

from __future__ import annotations

from collections.abc import Awaitable
from typing import TYPE_CHECKING

from .cancellation import Cancellation

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop


class EventLoop:
    """All calls share one loop, so that a client in a global variable keeps working."""

    def __init__(self) -> None:
        self._loop: AbstractEventLoop | None = None

    def run(self, awaitable: Awaitable[object], cancellation: Cancellation) -> object:
        import asyncio

        if self._loop is None or self._loop.is_closed():
            self._loop = asyncio.new_event_loop()
        loop = self._loop
        asyncio.set_event_loop(loop)
        task = asyncio.ensure_future(awaitable, loop=loop)
        cancellation.interrupt = lambda: loop.call_soon_threadsafe(task.cancel)
        try:
            return loop.run_until_complete(task)
        finally:
            # As `asyncio.run` does, end the tasks that the function left behind.
            others = asyncio.all_tasks(loop)
            for other in others:
                other.cancel()
            if others:
                loop.run_until_complete(asyncio.gather(*others, return_exceptions=True))
