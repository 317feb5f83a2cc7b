"""Submits a pipeline. The node parses it and says which local files it needs."""

from __future__ import annotations

import glob
import json
import os
import re
import warnings
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ._errors import ApiError, InvalidPipelineError, LocalFileError, UnreachableError
from ._file_params import find_param_files, upload_param
from ._ignore import checkout_around
from ._source import SourceSearch
from ._transport import Transport, api_path

_PIPELINE_FILES = (
    "pipeline.yaml",
    "pipeline.yml",
    "pipeline.json",
    "pipeline.ts",
    "pipeline.js",
    ".skein/pipeline.yaml",
)
#: Each level of imports takes up to two requests.
_SUBMISSION_REQUESTS_MAX = 1000
#: How often the files are uploaded again because the node that had them was lost.
_LOSSES_MAX = 3
_UNSENT = "The files could not be sent, so no run was started"


def _json_value(value: Any) -> Any:
    """Converts what `json` does not know: paths, ranges, and the numbers and arrays of NumPy."""
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if isinstance(value, range):
        return list(value)
    if hasattr(value, "tolist"):
        return value.tolist()
    raise TypeError(
        f"A pipeline or parameter cannot contain a {type(value).__name__}; use JSON values"
    )


def _json_text(value: Mapping[str, Any]) -> str:
    return json.dumps(dict(value), default=_json_value, allow_nan=False, indent=2)


def _read_utf8(file: Path) -> str:
    try:
        return file.read_bytes().decode()
    except UnicodeError:
        raise LocalFileError(f"{file} is not UTF-8 text; save it as UTF-8") from None
    except OSError as error:
        raise LocalFileError(f"{file} cannot be read: {error.strerror}") from error


def _pipeline_file(path: Path) -> Path:
    if path.is_dir():
        found = [path / name for name in _PIPELINE_FILES if (path / name).is_file()]
        if not found:
            raise LocalFileError(f"{path} contains no pipeline.yaml")
        path = found[0]
    if re.fullmatch(r"\.[cm]?[jt]s", path.suffix):
        raise LocalFileError(f"{path} is a program that this client cannot run; use `skein run`")
    return Path(os.path.abspath(path))


def _default_root(directory: Path) -> Path:
    root = checkout_around(directory) or directory
    # A package is imported from the directory above it.
    while (root / "__init__.py").is_file() and root != root.parent:
        root = root.parent
    return root


class Submission:
    def __init__(
        self,
        transport: Transport,
        pipeline: str | os.PathLike[str] | Mapping[str, Any],
        params: Mapping[str, Any],
        directory: str | os.PathLike[str] | None,
        root: str | os.PathLike[str] | None,
    ) -> None:
        if isinstance(pipeline, Mapping):
            self._text, self._file = _json_text(pipeline), "<dict>.json"
        elif (
            isinstance(pipeline, str)
            and re.search(r"\n|: |^\s*\{", pipeline)
            and not os.path.exists(pipeline)
        ):
            self._text, self._file = pipeline, "<text>"
        else:
            file = _pipeline_file(Path(pipeline))
            # The node derives the pipeline's default name from this path.
            self._text, self._file = (
                _read_utf8(file).lstrip("\ufeff"),
                f"{file.parent.name}/{file.name}",
            )
            directory = directory or file.parent
        self._transport = transport
        self._directory = Path(directory or ".").resolve()
        self._root = Path(root).resolve() if root else _default_root(self._directory)
        self._params: dict[str, Any] = json.loads(_json_text(params))
        self._uploaded_params: dict[str, Any] = {}
        self._local: dict[str, Any] = {
            "directory": self._directory.as_posix(),
            "listings": {},
            "files": {},
        }

    def send(self, options: Mapping[str, Any], request_key: str) -> str:
        """Returns the ID of the run."""

        def post(**fields: Any) -> str:
            params = {**self._params, **self._uploaded_params}
            body = {
                "pipeline": self._text,
                "file": self._file,
                "params": params,
                **options,
                **fields,
            }
            accepted = self._transport.request(
                "POST", api_path("runs"), body, request_key=request_key
            )
            for text in accepted.get("warnings", ()):
                _warn_of_started_run(text)
            return str(accepted["runId"])

        # Most pipelines need no files.
        refusal = None
        lookalikes = [
            os.path.basename(each)
            for directory in (".", glob.escape(str(self._directory)))
            for each in glob.glob(f"{directory}/share:*")
        ]
        if lookalikes:
            self._local["listings"]["share:"] = lookalikes
            warnings.warn(f"The local {lookalikes[0]} hides any share of that name", stacklevel=3)
        else:
            try:
                return post()
            except InvalidPipelineError as error:
                refusal = error
        losses = 0
        for requests in range(_SUBMISSION_REQUESTS_MAX):
            try:
                return post(local=self._local)
            except ApiError as error:
                if error.code == "REQUEST_INVALID" and requests == 0 and refusal is not None:
                    raise refusal from None
                losses += error.code == "BLOB_NOT_FOUND"
                if error.code not in ("FILES_NEEDED", "BLOB_NOT_FOUND") or losses > _LOSSES_MAX:
                    raise
                needs = error.problem.get("needs")
            if needs is None:
                self._uploaded_params.clear()
                self._local.pop("source", None)
            else:
                self._supply(needs)
        raise LocalFileError("The imports of the pipeline's Python files are nested too deeply")

    def _supply(self, needs: Mapping[str, Any]) -> None:
        try:
            for name in needs.get("listings", []):
                self._local["listings"][name] = self._listing(name)
            for name in needs.get("files", []):
                if not name.endswith(".py"):
                    raise LocalFileError(f"The node requested {name!r}, which is not a Python file")
                self._local["files"][name] = _read_utf8(self._allowed(name))
            for param in needs.get("params", []):
                self._uploaded_params[param["name"]] = self._upload_param(param)
            if "source" in needs:
                search = SourceSearch(needs["source"], self._directory)
                self._allowed(search.root)
                self._local["source"] = search.upload(self._transport)
        except ApiError as error:
            if isinstance(error, UnreachableError):
                # The key is that of an upload, and no run was started.
                raise ApiError(error.status, {"detail": _UNSENT}) from error
            # The next request finds out again what the node lacks.
            if error.code != "BLOB_NOT_FOUND":
                raise
        except UnreachableError as error:
            raise UnreachableError(_UNSENT) from error
        except OSError as error:
            raise LocalFileError(f"{error.filename} cannot be read: {error.strerror}") from error

    def _allowed(self, path: str | Path) -> Path:
        """Returns a path that the node named, if it is below the root."""
        place = Path(os.path.normpath(self._directory / path))
        if self._root not in (place, *place.parents):
            raise LocalFileError(
                f"The pipeline needs {place}, which is outside {self._root}."
                " To allow that, pass a directory above it as `root`."
            )
        return place

    def _listing(self, name: str) -> list[str]:
        directory = self._allowed(name)
        entries = sorted(directory.iterdir()) if directory.is_dir() else []
        directories = [f"{entry.name}/" for entry in entries if os.path.isdir(entry)]
        return directories + [
            each.name for each in entries if each.suffix == ".py" and each.is_file()
        ]

    def _upload_param(self, param: Mapping[str, Any]) -> dict[str, Any]:
        given = self._params.get(param["name"])
        try:
            if given is None:
                paths = [self._allowed(path) for path in param["paths"]]
            else:
                paths = [
                    Path(os.path.abspath(each))
                    for each in ([given] if isinstance(given, str) else given)
                ]
            return upload_param(
                self._transport, param["type"], find_param_files(param["type"], paths)
            )
        except LocalFileError as error:
            raise LocalFileError(f"Parameter {param['name']!r}: {error}") from error.__cause__


def _warn_of_started_run(text: str) -> None:
    """Never raises, because the caller would take that for a refusal and submit again."""
    try:
        warnings.warn(text, stacklevel=5)
    except UserWarning as warning:
        warnings.showwarning(warning, UserWarning, "skein", 0)
