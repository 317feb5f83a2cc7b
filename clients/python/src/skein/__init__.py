"""A client for Skein clusters. It needs Python 3.9 or later and only the standard library."""

from __future__ import annotations

from ._client import Client
from ._errors import ApiError, ConfigurationError, SkeinError, UnreachableError

__all__ = [
    "ApiError",
    "Client",
    "ConfigurationError",
    "SkeinError",
    "UnreachableError",
]
