"""Decides which files are left out of `source`, by the same rules as `skein run`."""

from __future__ import annotations

import logging
import os
import shutil
import subprocess
from dataclasses import dataclass, replace
from pathlib import Path

from ._errors import LocalFileError
from ._patterns import PathRule, path_rule, rules_in_file, rules_match


def checkout_around(directory: Path) -> Path | None:
    return next((each for each in (directory, *directory.parents) if _is_checkout(each)), None)


def _is_checkout(directory: Path) -> bool:
    return (directory / ".git").is_file() or (directory / ".git" / "HEAD").is_file()


def _common_git_directory(checkout: Path) -> Path:
    """Returns the `.git` directory, which linked worktrees share, without asking git."""
    own = checkout / ".git"
    if own.is_file():
        own = checkout / os.fsdecode(own.read_bytes()).removeprefix("gitdir:").strip()
    pointer = own / "commondir"
    return own / os.fsdecode(pointer.read_bytes()).strip() if pointer.is_file() else own


def _git(directory: Path, *arguments: str, may_fail: bool = False) -> str:
    # Variables that a git hook sets would point at another repository.
    redirecting = ("GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR")
    env = {name: value for name, value in os.environ.items() if name not in redirecting}
    command = ["git", "-c", "core.fsmonitor=false", *arguments]
    done = subprocess.run(command, cwd=directory, env=env, capture_output=True, check=False)
    if done.returncode != 0 and not may_fail:
        reason = done.stderr.decode(errors="replace").strip()
        raise LocalFileError(f"The source files in {directory} cannot be listed: {reason}")
    return os.fsdecode(done.stdout)


def _listed_by_git(checkout: Path, *options: str) -> frozenset[Path]:
    """Returns the files that `git ls-files` lists, and their parents."""
    files = [
        checkout / name for name in _git(checkout, "ls-files", "-z", *options).split("\0") if name
    ]
    directories = {file.parent for file in files}
    return frozenset([*files, *directories, *(up for each in directories for up in each.parents)])


def _global_rules(directory: Path) -> list[PathRule]:
    config = Path(os.environ.get("XDG_CONFIG_HOME") or Path.home() / ".config")
    named = ""
    if shutil.which("git"):
        named = _git(directory, "config", "--path", "core.excludesFile", may_fail=True).strip()
    return rules_in_file(directory / named if named else config / "git" / "ignore", directory)


@dataclass(frozen=True)
class IgnoreState:
    """The rules that apply to the entries of one directory."""

    git: tuple[PathRule, ...]
    #: Files that may contain secrets. They are sent only if git tracks them or `source` names them.
    private: tuple[PathRule, ...]
    #: The rules of `.skeinignore` files, which take precedence.
    own: tuple[PathRule, ...] = ()
    tracked: frozenset[Path] = frozenset()
    #: The untracked files that git does not ignore, or None if git was not asked.
    untracked: frozenset[Path] | None = None

    @staticmethod
    def starting_at(directory: Path, *, is_project: bool) -> IgnoreState:
        private = (path_rule(".git", directory), path_rule(".env", directory))
        return IgnoreState(tuple(_global_rules(directory) if is_project else ()), private)

    def inside(self, directory: Path) -> IgnoreState:
        state = self._of_checkout(directory) if _is_checkout(directory) else self
        git = (*state.git, *rules_in_file(directory / ".gitignore", directory))
        own = (*state.own, *rules_in_file(directory / ".skeinignore", directory))
        return replace(state, git=git, own=own)

    def _of_checkout(self, checkout: Path) -> IgnoreState:
        try:
            return self._as_git_sees(checkout)
        except LocalFileError as error:
            logging.getLogger("skein").warning(
                "`source` follows the ignore files alone and may lack tracked files. %s", error
            )
        exclude = rules_in_file(_common_git_directory(checkout) / "info" / "exclude", checkout)
        return replace(self, git=(*_global_rules(checkout), *exclude), untracked=None)

    def _as_git_sees(self, checkout: Path) -> IgnoreState:
        if not shutil.which("git"):
            raise LocalFileError(f"git must be installed to list the source files in {checkout}")
        exclude = checkout / _git(checkout, "rev-parse", "--git-path", "info/exclude").strip()
        return replace(
            self,
            git=(*_global_rules(checkout), *rules_in_file(exclude, checkout)),
            tracked=_listed_by_git(checkout, "--cached"),
            untracked=_listed_by_git(checkout, "--others", "--exclude-standard"),
        )

    def rules_ignore(self, path: Path, is_directory: bool) -> bool:
        return rules_match(self.git + self.private + self.own, path, is_directory)

    def ignores(self, path: Path, is_directory: bool) -> bool:
        if path in self.tracked:
            return rules_match(self.own, path, is_directory)
        if path in (self.untracked or ()):
            return rules_match(self.private + self.own, path, is_directory)
        if self.rules_ignore(path, is_directory):
            return True
        # git lists no empty directories. A file that it ignores needs a `!` rule in `.skeinignore`.
        is_judged_by_git = self.untracked is not None and not is_directory
        return is_judged_by_git and not rules_match(self.git, path, False)
