"""Installs the dependencies of a PEP 723 block with uv, and switches to their interpreter."""

from __future__ import annotations

import os
import re
import shutil
import sys

from .failures import Failure

BLOCK = re.compile(r"^# /// script\n(?:#(?: .*)?\n)*# ///$", re.MULTILINE)
# The interpreter of the block's environment gets this argument, so that it does not switch again.
PREPARED = "--prepared"


def switch_interpreter(entry: str, source: str, scripts_directory: str) -> None:
    """Replaces this process if the source has a block, and returns otherwise."""
    block = BLOCK.search(source.lstrip("\ufeff").replace("\r\n", "\n"))
    if block is None:
        return
    uv = shutil.which("uv")
    if uv is None:
        raise Failure(
            "MODULE_SPAWN",
            f"{entry} declares its dependencies in a `# /// script` block, which needs uv, "
            "but uv is not on this node's PATH: install uv, or remove the block",
        )
    script = _store(block.group(), scripts_directory)
    # `uv run` would read the block of the runner instead of the user's.
    _run_uv(entry, [uv, "sync", "--no-progress", "--script", script])
    python = _run_uv(entry, [uv, "python", "find", "--script", script])
    programs = os.path.dirname(python)
    os.environ["VIRTUAL_ENV"] = os.path.dirname(programs)
    os.environ["PATH"] = programs + os.pathsep + os.environ.get("PATH", os.defpath)
    arguments = [python, "-u", *sys.argv, PREPARED]
    if sys.platform == "win32":
        # Windows cannot replace a process, and does not quote arguments.
        os._exit(os.spawnv(os.P_WAIT, python, [f'"{argument}"' for argument in arguments]))
    os.execv(python, arguments)


def installed_digest() -> str:
    """Identifies the interpreter's version and its packages, in 16 hex digits."""
    import hashlib
    from importlib.metadata import distributions

    # A package from a repository keeps its version between commits, but its URL has the commit.
    packages = sorted(
        ascii((package.metadata["Name"], package.version, package.read_text("direct_url.json")))
        for package in distributions()
    )
    interpreter = sys.implementation.name, tuple(sys.version_info)
    return hashlib.sha256(ascii((interpreter, packages)).encode()).hexdigest()[:16]


def _store(block: str, directory: str) -> str:
    """Writes the block to a file that is named after its hash, and returns the file's path.

    uv keeps one environment per path. Files with the same block and settings therefore share one,
    and editing the code does not install anything again.
    """
    import hashlib

    settings = sorted(item for item in os.environ.items() if item[0].startswith("UV_"))
    name = hashlib.sha256(ascii((block, settings)).encode()).hexdigest()[:32]
    script = os.path.join(directory, f"{name}.py")
    os.makedirs(directory, mode=0o700, exist_ok=True)
    temporary = f"{script}.{os.getpid()}"
    with open(temporary, "w", encoding="utf-8") as file:
        file.write(block + "\n")
    os.replace(temporary, script)
    return script


def _run_uv(entry: str, command: list[str]) -> str:
    """Returns the command's stdout. Its stderr goes to the module's log."""
    import subprocess

    # uv warns about an active environment, which it does not use for a script.
    env = {name: value for name, value in os.environ.items() if name != "VIRTUAL_ENV"}
    result = subprocess.run(command, stdout=subprocess.PIPE, env=env, check=False)
    if result.returncode != 0:
        raise Failure(
            "MODULE_SPAWN",
            f"uv could not install the dependencies of {entry} "
            f"(exit code {result.returncode}); the module's log has its message",
        )
    return os.fsdecode(result.stdout).strip()
