"""Finds the *base* of ``conform --library ... --against``: the version to compare a change with.

The user names a directory, a Git revision of the library's checkout, or a release. The base needs
an *adapter*, the program that drives the library, which fits its own API.

A revision is copied out of Git's objects by commands that only read. So neither the checkout nor
its ``.git`` changes, no hook or filter runs, and nothing is fetched.
"""

import os
import re
from pathlib import Path
from typing import NamedTuple

from msgspec import structs

from model_check.building.build import TOOLCHAINS
from model_check.building.catalogue import MANIFEST, LibraryChoice, choose
from model_check.building.checkout import LARGEST_FILE, write_tree
from model_check.building.errors import TargetError
from model_check.building.git import commit_of
from model_check.building.revisions import find_base, revision_tree, unknown_base

_OTHER_BASES = "give --against a release, or a directory with the base"


class LibraryBase(NamedTuple):
    """A base to build, and its name for the user."""

    choice: LibraryChoice
    name: str
    commit: str | None = None


def choose_base(text: str, checked: LibraryChoice, scratch: Path) -> LibraryBase:
    """Return the base of ``checked`` that ``text`` names. A revision is copied into the empty
    directory ``scratch``. A tag takes precedence over a release of the same name.

    Raises:
        TargetError: if it names nothing, or is ambiguous.
    """
    source = None if checked.source is None else Path(checked.source).resolve()
    found = find_base(text, source)
    if found and not found.commit:
        return LibraryBase(choose(checked.name, Path(text)), text)
    if source and found and (commit := found.commit):
        # A build may need the workspace around the package, which is copied if Git has it.
        root = TOOLCHAINS[checked.library.language].root_of(source, source)
        root = root if commit_of(commit, root) else source
        _copy_revision(commit, root, scratch)
        if not (copy := scratch / source.relative_to(root)).is_dir():
            raise TargetError(f"revision {commit[:10]} has no files in {source}: {_OTHER_BASES}")
        return LibraryBase(choose(checked.name, copy), found.name, commit)
    if re.fullmatch(r"v?\d+(\.\d+)+([-+].*)?", text):
        try:
            release = choose(f"{checked.name}@{text}")
        except TargetError:  # that error would advise on --library, not on --against
            raise TargetError(
                f"--against {text} is neither a revision nor the full number of a release: write "
                f"one such as {checked.library.versions[0]}"
            ) from None
        return LibraryBase(release, f"release {release.version}")
    raise unknown_base(text, source, "directory or release")


def _copy_revision(commit: str, root: Path, target: Path) -> None:
    """Write the files that ``root`` had at ``commit``, except hidden and large ones."""
    tree = revision_tree(
        commit, root, lambda path, size: "/." not in f"/{path}" and size <= LARGEST_FILE
    )
    if not tree:
        raise TargetError(f"revision {commit[:10]} has no files in {root}: {_OTHER_BASES}")
    write_tree(tree, target)


def with_adapters(base: LibraryBase, checked: LibraryChoice, scratch: Path) -> list[LibraryChoice]:
    """Return ``base`` with each adapter that may fit it, the best first.

    If ``checked`` uses a copy of the shipped adapter, the base uses its own version of that copy,
    written into ``scratch``. A base without such a copy tries the current one, then the shipped
    one.
    """
    choice = base.choice
    if not checked.folder:
        return [choice]
    folder = Path(checked.folder).resolve()
    if base.commit and commit_of(base.commit, folder):
        write_tree(revision_tree(base.commit, folder), scratch)
    elif checked.source and choice.source:
        scratch = Path(choice.source, os.path.relpath(folder, Path(checked.source).resolve()))
    if (scratch / MANIFEST).is_file() and scratch.resolve() != folder:
        return [structs.replace(choice, folder=str(scratch))]
    return [structs.replace(choice, folder=checked.folder), choice]
