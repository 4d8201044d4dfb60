"""Gets the sources of the *base*, the earlier version with which ``--against`` compares a Raft.

The user names a Git revision or a directory. A revision's files are read from Git's objects, so the
user's checkout is never touched.
"""

import io
import os
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Literal, NamedTuple

from model_check.building.checkout import FileChoice, Tree, TreeFile, within_limit
from model_check.building.errors import TargetError
from model_check.building.git import GitFailed, commit_of, git

_KINDS: dict[bytes, Literal["file", "program", "link"]] = {b"100755": "program", b"120000": "link"}
"""The kinds of files by Git's modes."""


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
    """Return the error for an ``--against text`` that is no revision of ``source``. ``others``
    names the other kinds of base, such as "directory or release"."""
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


class _Blob(NamedTuple):
    """A file of a revision, in the Git ``repository`` at this path."""

    repository: Path
    digest: bytes
    size: int | None
    """None if a partial clone lacks the file."""
    mode: bytes


def revision_tree(
    commit: str,
    root: Path,
    is_wanted: Callable[[str, int], bool] = lambda _path, _size: True,
    choose: FileChoice = list,
) -> Tree:
    """Return the files that the directory ``root`` had at ``commit``, with its submodules.

    ``is_wanted`` filters single files by path and size, and ``choose`` picks among the rest. ``git
    archive`` is not used: it would run filters, and leave out files marked ``export-ignore``.

    Raises:
        TargetError: if the repository lacks some of them, or they are too large.
    """
    try:
        blobs = dict(_blobs(commit, root, "", is_wanted))
        sizes = {path: blob.size or 0 for path, blob in blobs.items()}
        chosen = within_limit(sizes, f"revision {commit[:10]}", choose)
        return dict(_contents({path: blobs[path] for path in chosen}))
    except GitFailed as failed:
        raise TargetError(
            f"cannot read revision {commit[:10]} ({failed}): use a clone without --filter, or "
            "give --against a directory with the base"
        ) from None


def _blobs(
    commit: str, folder: Path, prefix: str, is_wanted: Callable[[str, int], bool]
) -> Iterator[tuple[str, _Blob]]:
    for line in git(folder, "ls-tree", "-r", "-l", "-z", commit).split(b"\0")[:-1]:
        details, _, raw_name = line.partition(b"\t")
        name = os.fsdecode(raw_name)
        (mode, kind, digest, length) = details.split()
        blob = _Blob(folder, digest, int(length) if length.isdigit() else None, mode)
        if not is_wanted(prefix + name, blob.size or 0):
            continue
        if kind != b"commit":  # which is a submodule
            yield prefix + name, blob
        elif (folder / name / ".git").exists():  # else today's build does without it, too
            if commit_of(digest.decode(), folder / name) is None:
                raise TargetError(
                    f"the submodule {folder / name} lacks the base's commit: run git fetch origin "
                    f"{digest.decode()} there, or give actions/checkout the input fetch-depth: 0"
                )
            yield from _blobs(digest.decode(), folder / name, f"{prefix}{name}/", is_wanted)


def _contents(blobs: Mapping[str, _Blob]) -> Iterator[tuple[str, TreeFile]]:
    for repository in dict.fromkeys(blob.repository for blob in blobs.values()):
        own = {path: blob for path, blob in blobs.items() if blob.repository == repository}
        for path in (path for path, blob in own.items() if blob.size is None):
            raise GitFailed(f"{path} was not fetched")
        hashes = b"".join(blob.digest + b"\n" for blob in own.values())
        contents = io.BytesIO(git(repository, "cat-file", "--batch", given=hashes))
        for path, blob in own.items():
            # Git prints a header line, the contents and a newline for each file.
            contents.readline()
            content = contents.read((blob.size or 0) + 1)[:-1]
            yield path, TreeFile(content, _KINDS.get(blob.mode, "file"))
