"""Finds the *base* that ``--against`` names: a directory, a revision of the checkout, or a release.

The base is the Raft library as it was before the user's change. A revision is copied out of Git's
objects by commands that only read. So neither the checkout nor its ``.git`` changes, no hook or
filter runs, and nothing is fetched.
"""

from __future__ import annotations

import io
import os
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

from model_check.libraries.build import TOOLCHAINS
from model_check.libraries.catalogue import LibraryChoice, LibraryError, choose
from model_check.libraries.checkout import LARGEST_CHECKOUT, LARGEST_FILE, mirror

_READ_ONLY = {"GIT_OPTIONAL_LOCKS": "0", "GIT_NO_LAZY_FETCH": "1", "GIT_ALLOW_PROTOCOL": ""}
_OF_HOOKS = "GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"
"""The variables by which a Git hook names its own repository, which need not be the checkout's."""
_LINK_MODE = b"120000"
_OTHER_BASES = "give --against a release, or a directory with the base"


class ChosenBase(NamedTuple):
    """A base to build, and its name for the user."""

    choice: LibraryChoice
    name: str


class _GitFailed(LibraryError):
    """Git is missing, or has refused a command."""


def choose_base(text: str, checked: LibraryChoice, scratch: Path) -> ChosenBase:
    """Return the base of ``checked`` that ``text`` names. A revision is copied into the empty
    directory ``scratch``. A tag takes precedence over a release of the same name.

    Raises:
        LibraryError: if it names nothing, or is ambiguous.
    """
    if not text.strip():
        raise LibraryError("--against is empty: give a revision, a release or a directory")
    source = None if checked.source is None else Path(checked.source).resolve()
    commit = _commit_of(text, source) if source else None
    if os.path.isdir(text):
        if commit:
            raise LibraryError(
                f"--against {text} is both a directory and a revision: write ./{text} or {text}~0"
            )
        if Path(text).resolve() == source:
            raise LibraryError(
                f"--against {text} is the checkout itself: for its last commit, write HEAD"
            )
        return ChosenBase(choose(checked.name, Path(text)), text)
    if source and commit:
        # A build may need the workspace around the package, which is copied if Git has it.
        root = TOOLCHAINS[checked.library.language].root_of(source, source)
        root = root if _commit_of(commit, root) else source
        _copy_revision(commit, root, scratch)
        if not (copy := scratch / source.relative_to(root)).is_dir():
            raise LibraryError(f"revision {commit[:10]} has no files in {source}: {_OTHER_BASES}")
        name = commit[:10] if commit.startswith(text) else f"{text} ({commit[:10]})"
        return ChosenBase(choose(checked.name, copy), name)
    if re.fullmatch(r"v?\d+(\.\d+)+([-+].*)?", text):
        try:
            release = choose(f"{checked.name}@{text}")
        except LibraryError:  # that error would advise on --library, not on --against
            raise LibraryError(
                f"--against {text} is neither a revision nor the full number of a release: write "
                f"one such as {checked.library.versions[0]}"
            ) from None
        return ChosenBase(release, f"release {release.version}")
    if source and _commit_of(f"refs/remotes/origin/{text}", source):
        raise LibraryError(
            f"--against {text}: only the remote has that branch; write origin/{text}"
        )
    raise LibraryError(f"--against {text!r} is no directory or release, and {_why_unknown(source)}")


def _git(directory: Path, *arguments: str, given: bytes = b"") -> bytes:
    """Return the output of a Git command that is ``given`` this input."""
    environment = {name: value for name, value in os.environ.items() if name not in _OF_HOOKS}
    try:
        done = subprocess.run(  # noqa: S603 - the user's Git
            ["git", "-C", directory, *arguments],  # noqa: S607
            input=given,
            capture_output=True,
            check=False,
            env=environment | _READ_ONLY,
        )
    except OSError as error:
        raise _GitFailed(f"cannot start git: {error.strerror}") from None
    if done.returncode:
        raise _GitFailed(" ".join(done.stderr.decode(errors="replace").split()))
    return done.stdout


def _commit_of(revision: str, source: Path) -> str | None:
    """Return the hash of the commit that ``revision`` names, if it names one."""
    try:
        found = _git(source, "rev-parse", "--verify", "--end-of-options", f"{revision}^{{commit}}")
    except _GitFailed:
        return None
    return found.decode().strip() if found.strip().isalnum() else None


def _why_unknown(source: Path | None) -> str:
    """Return why a revision was not found in ``source``, and the remedy."""
    if source is None:
        return "a revision needs a checkout: add --source DIR"
    try:
        is_shallow = _git(source, "rev-parse", "--is-shallow-repository").strip() == b"true"
    except _GitFailed as failed:
        return f"the revisions of {source} cannot be read ({failed}): {_OTHER_BASES}"
    if is_shallow:
        return (
            f"{source} is a shallow clone without that revision: run git fetch --unshallow and "
            "fetch the base's branch, or give actions/checkout the input fetch-depth: 0"
        )
    return f"{source} has no such revision: run git fetch, and name one such as origin/main"


def _copy_revision(commit: str, root: Path, target: Path) -> None:
    """Write the files that the directory ``root`` had at ``commit``, except hidden and large ones.
    ``git archive`` would run filters, and leave out the files that are marked ``export-ignore``."""
    files, links = dict[str, bytes](), dict[str, bytes]()
    try:
        blobs = _blobs_of(commit, root)
        hashes = b"".join(blob.hash + b"\n" for blob in blobs)
        contents = io.BytesIO(_git(root, "cat-file", "--batch", given=hashes))
    except _GitFailed as failed:
        raise LibraryError(
            f"cannot read revision {commit[:10]} ({failed}): use a clone without --filter, or "
            f"{_OTHER_BASES}"
        ) from None
    if not blobs:
        raise LibraryError(f"revision {commit[:10]} has no files in {root}: {_OTHER_BASES}")
    for blob in blobs:
        # Git prints a header line, the contents and a newline for each file.
        contents.readline()
        (links if blob.is_link else files)[blob.path] = contents.read(blob.size + 1)[:-1]
    # Links are first written as plain files, so that no file is written through a link.
    mirror(files | links, target)
    for path, destination in links.items():
        (target / path).unlink()
        (target / path).symlink_to(os.fsdecode(destination))


class _Blob(NamedTuple):
    path: str
    hash: bytes
    size: int
    is_link: bool


def _blobs_of(commit: str, root: Path) -> list[_Blob]:
    """Return the files below ``root`` at ``commit``, except hidden and large files."""
    blobs = []
    for line in _git(root, "ls-tree", "-r", "-l", "-z", commit).split(b"\0")[:-1]:
        details, _, path = line.partition(b"\t")
        mode, kind, digest, size = details.split()
        if kind != b"blob" or b"/." in b"/" + path:
            continue
        if not size.isdigit():
            raise _GitFailed(f"{os.fsdecode(path)} was not fetched")
        if int(size) <= LARGEST_FILE:
            blobs.append(_Blob(os.fsdecode(path), digest, int(size), mode == _LINK_MODE))
    if sum(blob.size for blob in blobs) > LARGEST_CHECKOUT:
        raise LibraryError(f"revision {commit[:10]} is too large to copy: {_OTHER_BASES}")
    return blobs
