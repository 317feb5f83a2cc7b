"""Checks the `packages` of a SkeinExecutor, and adds the caller's version of Python to them."""

from __future__ import annotations

import operator
import re
import sys
from collections.abc import Sequence

from ._errors import ConfigurationError
from ._executor_worker import PYTHON_VERSION

#: Matches a package's name and what follows it. The nodes check the rest.
_PACKAGE = re.compile(r"(?:\w[\w./-]*::)?(\w[\w.+-]*)(.*)")
_PACKAGE_FILE = re.compile(r"(?<!\bruamel)\.(?:ya?ml|txt|lock|json)$")
_VERSION_LIMIT = re.compile(r"([<>!~=]*)(\d+(?:\.\d+)*)\.?(\*?)")
_COMPARISONS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
#: No release of Python has had a higher third number.
_MICRO_VERSION_MAX = 99


def executor_packages(packages: Sequence[str]) -> list[str]:
    """Returns the list for the nodes, or raises ConfigurationError."""
    example = "such as ['numpy=2.1', 'scikit-learn']"
    if not isinstance(packages, (list, tuple)):
        raise ConfigurationError(f"packages must be a list {example}, not {packages!r}")
    for package in packages:
        match = _PACKAGE.fullmatch(package) if isinstance(package, str) else None
        if match is None or "${{" in package or _PACKAGE_FILE.search(package):
            raise ConfigurationError(f"packages must be a list {example}, but has {package!r}")
        if match[1].lower() == "python" and not _allows_this_python(match[2]):
            raise ConfigurationError(
                f"packages has {package!r}, but this program runs on Python {PYTHON_VERSION}, and"
                " no other version can load its functions. Remove that entry, or run the program"
                " with that version"
            )
    return [*packages, f"python={PYTHON_VERSION}"] if packages else []


def _allows_this_python(constraint: str) -> bool:
    # A build may follow the version, after a space or another equals sign.
    compact = re.sub(r"(?<=[<>=,|]) +| +(?=[,|])", "", constraint.strip())
    versions = re.split(r"(?<=[\d*])[ =]|\[", compact)[0]
    return any(
        all(_is_within(limit, (*sys.version_info[:2], micro)) for limit in choice.split(","))
        for choice in versions.split("|")
        for micro in range(_MICRO_VERSION_MAX + 1)
    )


def _is_within(limit: str, version: tuple[int, ...]) -> bool:
    match = _VERSION_LIMIT.fullmatch(limit)
    if match is None:
        # The solver decides, and the added entry keeps it from choosing another version.
        return True
    sign, numbers = match[1], tuple(map(int, match[2].split(".")))
    padded = (*numbers, 0, 0)[:3]
    if sign in _COMPARISONS:
        return bool(_COMPARISONS[sign](version, padded))
    if sign == "~=":
        return version >= padded and version[: len(numbers) - 1] == numbers[:-1]
    if sign == "!=":
        return version[: len(numbers)] != numbers if match[3] else version != padded
    return version[: len(numbers)] == numbers
