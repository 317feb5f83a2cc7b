"""Matches paths against patterns in the syntax of `.gitignore`."""

from __future__ import annotations

import re
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from ._errors import LocalFileError

_PATTERN_PART = re.compile(r"(?<![^/])\*\*(?:/|$)|\*+|\?|\[[!^]?\]?[^\]]*\]|\\?.", re.DOTALL)
#: Like git, ignore case on systems whose file systems usually do.
_PATTERN_FLAGS = re.DOTALL | (re.IGNORECASE if sys.platform in ("darwin", "win32") else 0)


class PathRule(NamedTuple):
    regex: re.Pattern[str]
    is_negated: bool
    needs_directory: bool


def _part_regex(match: re.Match[str]) -> str:
    part = match[0]
    if part in ("**/", "**") and match.string[match.start() - 1 : match.start()] in ("", "/"):
        if part == "**/" or match.end() == len(match.string):
            return "(?:.*/)?" if part == "**/" else ".+"
    if part[0] in "*?":
        return "[^/]*" if part[0] == "*" else "[^/]"
    if part[0] == "[" and len(part) > 2:
        negation, members = ("^", part[2:-1]) if part[1] in "!^" else ("", part[1:-1])
        if "[:" in members:
            raise re.error("character classes such as [:digit:] are not supported")
        return f"(?!/)[{negation}{re.sub(r'[][&~|]', lambda each: re.escape(each[0]), members)}]"
    return re.escape(part[-1])


def path_rule(line: str, directory: Path) -> PathRule:
    """Compiles a pattern that is relative to an absolute directory."""
    pattern = re.sub(r"(?<!\\) +$", "", line.removeprefix("!"))
    body = pattern.rstrip("/")
    # A slash anywhere but at the end anchors a pattern to its directory.
    start = re.escape(directory.as_posix().rstrip("/")) + ("/" if "/" in body else "/(?:.*/)?")
    try:
        regex = re.compile(start + _PATTERN_PART.sub(_part_regex, body.lstrip("/")), _PATTERN_FLAGS)
    except re.error as error:
        raise LocalFileError(
            f"The pattern {line!r} in {directory} is invalid: {error.msg}"
        ) from None
    return PathRule(regex, line.startswith("!"), pattern.endswith("/"))


def rules_in_file(file: Path, directory: Path) -> list[PathRule]:
    if not file.is_file():
        return []
    lines = file.read_text("utf-8-sig", "surrogateescape").split("\n")
    return [path_rule(line, directory) for line in lines if line.strip() and line[0] != "#"]


def rules_match(rules: Sequence[PathRule], path: Path, is_directory: bool) -> bool:
    """Returns whether the last matching rule selects the path or one of its parents."""
    for each in (path, *path.parents) if rules else ():
        text = each.as_posix()
        for regex, is_negated, needs_directory in reversed(rules):
            if (is_directory or each != path or not needs_directory) and regex.fullmatch(text):
                if not is_negated:
                    return True
                break
    return False


def without_braces(pattern: str) -> list[str]:
    """Expands `*.{c,h}` to `*.c` and `*.h`."""
    found = re.search(r"\{([^{}]*,[^{}]*)\}", pattern)
    if found is None:
        return [pattern]
    before, after = pattern[: found.start()], pattern[found.end() :]
    return [each for one in found[1].split(",") for each in without_braces(before + one + after)]
