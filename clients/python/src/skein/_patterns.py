"""Matches paths against the patterns of ignore files and of `source`."""

from __future__ import annotations

import itertools
import posixpath
import re
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

from ._errors import LocalFileError

_PATTERN_PART = re.compile(
    r"(?<![^/])\*\*(?:/|$)|\*+|\?|\[[!^]?\]?(?:\[:[a-z]+:\]|[^\]])*\]|\\?.", re.DOTALL
)
_RANGE = re.compile(
    r"(?:(-?\d+)\.\.(-?\d+)|([a-zA-Z])\.\.([a-zA-Z]))(?:\.\.-?(\d+))?", flags=re.ASCII
)
_EXPANSIONS_MAX = 100_000
_CLASSES = {
    "alnum": "0-9A-Za-z",
    "alpha": "A-Za-z",
    "blank": r" \t",
    "cntrl": r"\x00-\x1f\x7f",
    "digit": "0-9",
    "graph": "!-~",
    "lower": "a-z",
    "print": " -~",
    "punct": r"!-/:-@\[-`{-~",
    "space": r" \t-\r",
    "upper": "A-Z",
    "xdigit": "0-9A-Fa-f",
}
#: Like git, ignore case on systems whose file systems usually do.
_PATTERN_FLAGS = re.DOTALL | (re.IGNORECASE if sys.platform in ("darwin", "win32") else 0)


class PathRule(NamedTuple):
    regex: re.Pattern[str]
    is_negated: bool
    needs_directory: bool


def _member_regex(match: re.Match[str]) -> str:
    if match[1] is None:
        return re.escape(match[0])
    if match[1] not in _CLASSES:
        raise re.error(f"there is no character class {match[0]}")
    return _CLASSES[match[1]]


def _part_regex(match: re.Match[str]) -> str:
    part = match[0]
    if part in ("**/", "**") and match.string[match.start() - 1 : match.start()] in ("", "/"):
        if part == "**/" or match.end() == len(match.string):
            return "(?:.*/)?" if part == "**/" else ".+"
    if part[0] in "*?":
        return "[^/]*" if part[0] == "*" else "[^/]"
    if part[0] == "[" and len(part) > 2:
        negation, members = ("^", part[2:-1]) if part[1] in "!^" else ("", part[1:-1])
        members = re.sub(r"\[:([a-z]+):\]|[][&~|]", _member_regex, members)
        return f"(?!/)[{negation}{members}]"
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
    if file.name == ".skeinignore":
        text = _strict_text(file)
    else:
        # Git's own files must mean what they mean to Git, which cannot read UTF-16.
        text = file.read_text("utf-8-sig", "surrogateescape")
    lines = text.split("\n")
    return [path_rule(line, directory) for line in lines if line.strip() and line[0] != "#"]


def _strict_text(file: Path) -> str:
    """Refuses invalid text, since a pattern that matches nothing would let its files be sent."""
    has_mark = file.read_bytes().startswith((b"\xff\xfe", b"\xfe\xff"))
    try:
        text = file.read_text("utf-16" if has_mark else "utf-8-sig")
    except UnicodeError:
        text = None
    if text is None or "\0" in text:
        raise LocalFileError(f"{file} is not valid text; save it as UTF-8")
    return text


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


def source_rules(pattern: str, directory: Path, *, excludes: bool = False) -> list[PathRule]:
    """Compiles a pattern of `source`, without its `!`, as the command line does."""
    choices = _expand_braces(pattern or "*")
    # In an exclusion, and around a range, braces also stand for themselves.
    if excludes or ".." in pattern:
        choices.add(pattern)
    return [
        path_rule(posixpath.normpath(f"/{each}") + ("/" if each[-1] == "/" else ""), directory)
        for each in choices
        if each
    ]


def _expand_braces(pattern: str) -> set[str]:
    """Expands `*.{c,h}` and `{1..3}` as bash does."""

    def distinct(texts: Iterable[str]) -> set[str]:
        found: set[str] = set()
        for text in texts:
            found.add(text)
            if len(found) > _EXPANSIONS_MAX:
                raise LocalFileError(
                    f"The braces in {pattern!r} stand for more than {_EXPANSIONS_MAX:,} patterns"
                )
        return found

    def joined(sequence: Sequence[set[str]]) -> set[str]:
        texts = {""}
        for part in sequence:
            texts = distinct(map("".join, itertools.product(texts, part)))
        return texts

    # The texts that each part of the pattern stands for.
    parts: list[set[str]] = []
    # The positions in `parts` of each open brace and of its commas.
    opened: list[list[int]] = []
    for token in re.findall(r"\{[^{,}]*\}|[{,}]|[^{,}]+", pattern):
        if token == "{":
            opened.append([len(parts)])
        elif token == "," and opened:
            opened[-1].append(len(parts))
        marks = [*opened.pop(), len(parts)] if token == "}" and opened else []
        if len(marks) > 2:
            choices = [parts[marks[n] + 1 : marks[n + 1]] for n in range(len(marks) - 1)]
            parts[marks[0] :] = [distinct(text for each in choices for text in joined(each))]
        else:
            values = _range_of(token[1:-1]) if token[0] == "{" else None
            parts.append(distinct(values or [token]))
    return joined(parts)


def _range_of(text: str) -> Iterable[str] | None:
    found = _RANGE.fullmatch(text)
    if found is None:
        return None
    first, last = (ord(found[3]), ord(found[4])) if found[3] else (int(found[1]), int(found[2]))
    sign = 1 if first < last else -1
    values = range(first, last + sign, sign * (int(found[5] or 1) or 1))
    if found[3]:
        return map(chr, values)
    ends = (found[1], found[2])
    width = max(map(len, ends)) if any(re.match(r"-?0\d", end) for end in ends) else 0
    if abs(values.step) == 1 and min(first, last) >= 0:
        return _number_patterns(min(first, last), max(first, last), width)
    return (str(value).zfill(width) for value in values)


def _number_patterns(value: int, last: int, width: int) -> Iterable[str]:
    """Yields `12[0-9][0-9]` for 1200 to 1299, so that a long range stays cheap."""
    while value <= last:
        digits, size = 0, 1
        while (value or width) and value % (size * 10) == 0 and value + size * 10 - 1 <= last:
            digits, size = digits + 1, size * 10
        text = str(value).zfill(width)
        yield text[: len(text) - digits] + "[0-9]" * digits
        value += size
