"""Tells which Git revision or directory the value of ``--against`` names, or why it names none."""

from __future__ import annotations

import os
from pathlib import Path
from typing import NamedTuple

from model_check.targets.errors import TargetError
from model_check.targets.git import GitFailed, commit_of, git


class FoundBase(NamedTuple):
    """The name of a base for the user, and its commit unless it is a directory."""

    name: str
    commit: str | None


def find_base(text: str, source: Path | None) -> FoundBase | None:
    """Return the directory, or the revision of the checkout ``source``, that ``text`` names.

    Raises:
        TargetError: if it is empty or ambiguous, or names the checkout.
    """
    if not text.strip():
        raise TargetError("--against is empty: give a revision, a release or a directory")
    commit = commit_of(text, source) if source else None
    if os.path.isdir(text):
        if commit:
            raise TargetError(
                f"--against {text} is both a directory and a revision: write ./{text} or {text}~0"
            )
        if Path(text).resolve() == source:
            raise TargetError(
                f"--against {text} is the checkout itself: for its last commit, write HEAD"
            )
        return FoundBase(text, None)
    if commit is None:
        return None
    return FoundBase(commit[:10] if commit.startswith(text) else f"{text} ({commit[:10]})", commit)


def unknown_base(text: str, source: Path | None, others: str) -> TargetError:
    """Return the error for a ``text`` that is no revision of ``source``, and none of ``others``."""
    if source and commit_of(f"refs/remotes/origin/{text}", source):
        return TargetError(
            f"--against {text}: only the remote has that branch; write origin/{text}"
        )
    return TargetError(f"--against {text!r} is no {others}, and {_why_unknown(source, others)}")


def _why_unknown(source: Path | None, others: str) -> str:
    """Return why a revision was not found in ``source``, and the remedy."""
    if source is None:
        return "a revision needs a checkout: add --source DIR"
    try:
        is_shallow = git(source, "rev-parse", "--is-shallow-repository").strip() == b"true"
    except GitFailed as failed:
        return f"the revisions of {source} cannot be read ({failed}): give --against a {others}"
    if is_shallow:
        return (
            f"{source} is a shallow clone without that revision: run git fetch --unshallow and "
            "fetch the base's branch, or give actions/checkout the input fetch-depth: 0"
        )
    return f"{source} has no such revision: run git fetch, and name one such as origin/main"
