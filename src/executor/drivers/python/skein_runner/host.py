"""Runs the functions of one bundle, one at a time, as the supervisor requests.

The messages are those of ../../function/messages.ts.
"""

from __future__ import annotations

import faulthandler
import io
import json
import os
import posixpath
import sys
import time
from collections.abc import Awaitable, Callable
from types import ModuleType
from typing import Any, NoReturn

from . import dependencies, signals
from .call_group import CallGroup
from .cancellation import Cancellation
from .channel import Channel
from .context import Context
from .copied_needs import copier_of
from .event_loop import EventLoop
from .failures import Failure, exit_failure, report
from .leftovers import Leftovers
from .loader import Bundle, function_of, import_entry
from .own_files import OwnFiles
from .source_copy import CURRENT_LINK, SourceCopy
from .values import encode_outputs
from .watched_context import StrictParams, WatchedContext, context_reads, watched_params

NO_PLACE = {"workDir": "", "inputs": {}, "checkpointDir": "", "hasSource": False}


class Host:
    def __init__(self, bundle: Bundle | Failure) -> None:
        """`bundle` is a failure if the process could not be prepared. The first call reports it."""
        self._bundle = bundle
        self._home = os.getcwd()
        self._channel = Channel()
        self._event_loop = EventLoop()
        self._leftovers = Leftovers()
        self._cancellation: Cancellation | None = None
        self._module: ModuleType | None = None
        self._source: SourceCopy | None = None
        # This is the `max_tasks_per_child` of a SkeinExecutor.
        self._calls_left = float(os.environ.get("SKEIN_EXECUTOR_TASKS_MAX", "inf"))
        self._own_files: OwnFiles | None = None
        self._written_by_imports: list[str] = []
        # The digest of the installed packages, once a call has asked for it.
        self._packages = ""
        # The directories of the user's code.
        self._roots: list[str] = []
        # Copies the latest `sharedNeeds`.
        self._copy_needs: Callable[[], Any] | None = None
        signals.install(self._on_abort, self._channel.close)
        self._exposure = signals.Exposure()

    def serve(self) -> NoReturn:
        while True:
            kind, call_id, head, body = self._channel.receive()
            # Any other message that arrives here is for a call that has already ended.
            if kind == b"call":
                data = json.loads(body)
                if "sharedNeeds" in data:
                    self._copy_needs = copier_of(data.pop("sharedNeeds"))
                self._serve_call(int(call_id), json.loads(head), data)

    def _on_abort(self) -> None:
        if self._cancellation is not None:
            self._cancellation.deliver()

    def _serve_call(self, call_id: int, head: dict[str, Any], data: dict[str, Any]) -> None:
        started = time.monotonic()
        if self._has_cached_result(head):
            reuse = Failure("MODULE_CANCELLED", "")
            self._channel.send("end", call_id, _end_head(reuse, started, self._key_facts()))
            return
        place = head.get("place", NO_PLACE)
        cancellation = Cancellation(self._channel)
        cached = head.get("cached")
        if cached and cached["withheld"]:
            data["params"] = StrictParams(data["params"], cached["withheld"])
        if cached:
            watched_params.update(cached["watched"])
        is_watched = cached is not None or "itemIndex" in data
        is_shared = "needsKey" in head
        kind = WatchedContext if is_watched or is_shared else Context
        context = kind(call_id, data, place, self._channel, cancellation)
        if is_shared:
            context._copy_needs = self._copy_needs
        shadowed = {name: os.environ.get(name) for name in (*place["inputs"], "TRACEPARENT")}
        streams = sys.stdout, sys.stderr
        # Other systems cannot tell whether a call has started a process.
        if head.get("reusesDirectory") and sys.platform == "linux":
            context._begin_group = lambda: CallGroup(
                call_id, place, self._channel, cancellation, lambda: self._is_clean(place, streams)
            )
        outputs, failure = "{}", None
        try:
            try:
                self._cancellation = cancellation
                # The signal may have come before this process was ready for it.
                cancellation.deliver()
                outputs = self._call(head, place, context, cancellation)
            finally:
                cancellation.end()
        except Failure as error:
            failure = error
        except SystemExit as error:
            failure = exit_failure(error)
        except BaseException as error:
            failure = Failure("MODULE_THREW", report(error, self._roots))

        if not self._channel.is_open:
            # This is a child of `os.fork` that has left the function.
            os._exit(0 if failure is None else failure.exit_code or 1)
        self._calls_left -= 1
        has_written = self._report_written(call_id, place)
        is_spent = (
            not _flush(streams)
            or has_written
            or self._module is None
            or self._calls_left <= 0
            or cancellation.was_interrupted
            or (place["workDir"] and self._leftovers.depend_on(os.path.dirname(place["workDir"])))
            or not self._restore(shadowed)
        )
        if is_spent:
            self._channel.send("spent", call_id)
        elif head.get("reusesDirectory") and self._leftovers.are_in(place["workDir"]):
            self._channel.send("touched", call_id)
        if self._exposure.end_call():
            self._channel.send("children", call_id)
        if self._exposure.has_handled_stop:
            self._channel.send("interruptible", call_id)
        for name in self._exposure.unwatched_signals():
            self._channel.send("unwatched", call_id, body=json.dumps(name))
        facts = self._key_facts() if is_watched else {}
        self._channel.send("end", call_id, _end_head(failure, started, facts), outputs)

    def _is_clean(self, place: dict[str, Any], streams: tuple[Any, Any]) -> bool:
        """Returns whether a call has left nothing that the end of its module would deal with."""
        return (
            _flush(streams)
            and not (self._own_files and self._own_files.has_changes())
            and not self._leftovers.has_had_children()
            and not self._leftovers.depend_on(os.path.dirname(place["workDir"]))
        )

    def _report_written(self, call_id: int, place: dict[str, Any]) -> bool:
        """Reports the changes in this process's directory. Returns whether the call made any."""
        files = self._own_files
        if files is None or isinstance(self._bundle, Failure):
            return False
        by_call = files.changes()
        if by_call or (self._written_by_imports and place["hasSource"]):
            written = {
                "entryDirectory": posixpath.dirname(f"code/{self._bundle.entry}"),
                "byImports": self._written_by_imports,
                "byCall": by_call,
            }
            self._channel.send("written", call_id, json.dumps(written))
        return bool(by_call)

    def _has_cached_result(self, head: dict[str, Any]) -> bool:
        """Returns whether the cluster has a result that was made with this process's packages."""
        reusable = head.get("cached", {}).get("packages")
        if reusable is None or isinstance(self._bundle, Failure):
            return False
        self._packages = self._packages or dependencies.installed_digest()
        return self._packages in reusable

    def _key_facts(self) -> dict[str, Any]:
        return {"read": context_reads(), "packages": self._packages}

    def _call(
        self,
        head: dict[str, Any],
        place: dict[str, Any],
        context: Context,
        cancellation: Cancellation,
    ) -> str:
        if "TRACEPARENT" in context.env:
            os.environ["TRACEPARENT"] = context.env["TRACEPARENT"]
        if place["workDir"]:
            os.chdir(place["workDir"])
            os.environ.update(place["inputs"])
        if self._module is None:
            self._module = self._load(head, place)
        elif self._source is not None:
            self._source.follow(place["workDir"])
        returned = function_of(self._module, head["export"], head["sourceName"])(context)
        if isinstance(returned, Awaitable):
            returned = self._event_loop.run(returned, cancellation)
        return encode_outputs(returned, head.get("keepsTypes", False))

    def _load(self, head: dict[str, Any], place: dict[str, Any]) -> ModuleType:
        bundle, source_name = self._bundle, head["sourceName"]
        if isinstance(bundle, Failure):
            raise bundle
        sys.argv[:] = [source_name]
        try:
            source = self._source_directory(place)
            root = source and bundle.find_in(source, source_name)
            root = root or bundle.unpack(os.path.join(self._home, "code"))
            self._roots = [source, root] if source else [root]
            self._own_files = OwnFiles(self._home, ignored=CURRENT_LINK)
            module = import_entry(root, bundle.entry, source)
            self._written_by_imports = self._own_files.changes()
            return module
        except (Exception, SystemExit) as error:
            problem = report(error, self._roots)
            raise Failure("MODULE_SPAWN", f"{source_name} could not be loaded: {problem}") from None

    def _source_directory(self, place: dict[str, Any]) -> str | None:
        work_dir: str = place["workDir"]
        if not place["hasSource"]:
            return None
        if not place["isPooled"]:
            return work_dir
        self._source = SourceCopy(self._home, work_dir, place["checkpointDir"])
        self._source.follow(work_dir)
        return self._source.root

    def _restore(self, shadowed: dict[str, str | None]) -> bool:
        """Undoes the call's directory and variables. Returns false if that is impossible."""
        for name, value in shadowed.items():
            if value is None:
                os.environ.pop(name, None)
            else:
                os.environ[name] = value
        try:
            os.chdir(self._home)
        except OSError:
            return False
        return True


def _flush(streams: tuple[Any, Any]) -> bool:
    """Flushes the output. Returns false if the function has replaced or closed a stream."""
    try:
        sys.stdout.flush()
        sys.stderr.flush()
    except Exception:
        return False
    return streams == (sys.stdout, sys.stderr)


def _end_head(failure: Failure | None, started: float, facts: dict[str, Any]) -> str:
    duration_ms = (time.monotonic() - started) * 1000
    if failure is None and not facts:
        return f'{{"code":"","message":"","exitCode":null,"durationMs":{duration_ms:.3f}}}'
    head: dict[str, Any] = {"code": "", "message": "", "exitCode": None}
    if failure is not None:
        head = {"code": failure.code, "message": failure.message, "exitCode": failure.exit_code}
        if failure.is_final:
            head["isFinal"] = True
    return json.dumps({**head, **facts, "durationMs": duration_ms})


def main(bundle_path: str, scripts_directory: str, *flags: str) -> NoReturn:
    # The log is UTF-8, whatever the node's locale is.
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(encoding="utf-8", errors="backslashreplace")
    # After a segmentation fault, the log then shows where the function was.
    faulthandler.enable()
    Host(_prepare(bundle_path, scripts_directory, flags)).serve()


def _prepare(bundle_path: str, scripts_directory: str, flags: tuple[str, ...]) -> Bundle | Failure:
    try:
        bundle = Bundle(bundle_path)
        if dependencies.PREPARED not in flags:
            source = bundle.files[bundle.entry]
            dependencies.switch_interpreter(bundle.entry, source, scripts_directory)
    except Failure as failure:
        return failure
    except Exception as error:
        return Failure("MODULE_SPAWN", f"the function's bundle could not be prepared: {error!r}")
    return bundle
