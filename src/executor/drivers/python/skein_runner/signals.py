"""The signal handlers of a pooled process and of the children that it forks."""

from __future__ import annotations

import functools
import importlib
import os
import signal
import sys
import threading
from collections.abc import Callable
from typing import Any

from .children import child_faults, has_children


def _stop_signals() -> tuple[signal.Signals, ...]:
    """Returns the signals that a batch system or a service manager may send to every process."""
    if sys.platform == "win32":
        return ()
    return (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2)


class Exposure:
    """Tracks whether a stop signal could make a call return early. Create it after `install`."""

    def __init__(self) -> None:
        # User code may remember the signal in later calls.
        self.has_handled_stop = False
        self._child_faults = child_faults()
        self._native: set[str] = set()
        self._stops: tuple[signal.Signals, ...] = ()
        if sys.platform == "win32":
            return
        set_handler, get_handler = signal.signal, signal.getsignal
        stops = _stop_signals()
        own = signal.getsignal(signal.SIGTERM)
        self._stops = stops
        self._address_of = _handler_address_reader()
        # One C function of the interpreter dispatches to all Python handlers.
        self._dispatcher = self._address_of(signal.SIGTERM)

        @functools.wraps(set_handler)
        def set_watched(signalnum: int, handler: Any) -> Any:
            self._note_native_handlers()
            if signalnum in stops and callable(handler) and handler is not own:
                handler = _WatchedHandler(handler, self)
            return _unwatched(set_handler(signalnum, handler))

        # Libraries compare the current handler with their own.
        @functools.wraps(get_handler)
        def get_unwatched(signalnum: int) -> Any:
            return _unwatched(get_handler(signalnum))

        vars(signal).update(signal=set_watched, getsignal=get_unwatched)

    def end_call(self) -> bool:
        """Returns whether the call has had a child process."""
        # A function can read the end of a killed child's output without waiting for that child.
        has_child = has_children()
        before, self._child_faults = self._child_faults, child_faults()
        return has_child or self._child_faults != before

    def unwatched_signals(self) -> list[str]:
        """Returns the names of the stop signals that native code may have handled."""
        self._note_native_handlers()
        return sorted(self._native)

    def _note_native_handlers(self) -> None:
        """Notes the signals whose real handler is not the one that Python has installed."""
        for number in self._stops:
            address = self._address_of(number)
            # The values of SIG_DFL and SIG_IGN are their addresses.
            if address is None or (
                address != self._dispatcher and address != signal.getsignal(number)
            ):
                self._native.add(number.name)


def _handler_address_reader() -> Callable[[int], int | None]:
    """Returns a function that gives the address of a signal's C handler, or None if it cannot."""
    had_struct = "struct" in sys.modules
    try:
        import ctypes

        prototype = ctypes.PYFUNCTYPE(ctypes.c_size_t, ctypes.c_int)
        return prototype(("PyOS_getsig", ctypes.pythonapi))
    except (ImportError, AttributeError, OSError):
        return lambda _: None
    finally:
        # `ctypes` imports this module, which would hide a user's file of the same name.
        if not had_struct:
            sys.modules.pop("struct", None)


class _WatchedHandler:
    def __init__(self, handler: Callable[..., object], exposure: Exposure) -> None:
        self.handler = handler
        self._exposure = exposure

    def __call__(self, *arguments: object) -> None:
        self._exposure.has_handled_stop = True
        self.handler(*arguments)


def _unwatched(handler: object) -> object:
    return handler.handler if isinstance(handler, _WatchedHandler) else handler


def install(on_abort: Callable[[], None], on_fork: Callable[[], None]) -> None:
    if sys.platform == "win32":
        return
    signal.signal(signal.SIGURG, lambda *_: on_abort())

    # A service manager may send a stop signal to all of the node's processes. Running functions
    # must get their grace period instead. Unlike SIG_IGN, a handler does not survive `exec`.
    def ignore(*_: object) -> None:
        pass

    stops = _stop_signals()
    for number in stops:
        signal.signal(number, ignore)

    # A forked child must die of these signals, or `Pool.terminate` would hang. They are blocked
    # during the fork, so that none is lost before the child has reset its handlers.
    saved = threading.local()

    def block() -> None:
        saved.mask = signal.pthread_sigmask(signal.SIG_BLOCK, stops)

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, saved.mask)

    def reset() -> None:
        on_fork()
        for number in stops:
            if signal.getsignal(number) is ignore:
                signal.signal(number, signal.SIG_DFL)
        unblock()

    os.register_at_fork(before=block, after_in_parent=unblock, after_in_child=reset)

    # `spawn` forks without those hooks. Where it has no vfork, it returns before the child's
    # `exec`, so the child needs the default handlers from the start.
    native = importlib.import_module("_posixsubprocess")
    fork_exec: Callable[..., int] = native.fork_exec

    def fork_exec_with_defaults(*arguments: object) -> int:
        is_main = threading.current_thread() is threading.main_thread()
        ignored = [number for number in stops if is_main and signal.getsignal(number) is ignore]
        for number in ignored:
            signal.signal(number, signal.SIG_DFL)
        try:
            return fork_exec(*arguments)
        finally:
            for number in ignored:
                signal.signal(number, ignore)

    if sys.platform != "linux" or sys.version_info < (3, 10):
        vars(native)["fork_exec"] = fork_exec_with_defaults
