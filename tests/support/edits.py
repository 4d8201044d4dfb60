"""Copies of a library's release with small edits, such as the fixes of its known bugs.

``tests/libraries/FOLDER/fixes.toml`` has a table ``[[NAME]]`` for each `TextEdit` of the fix NAME.
A library is named as for ``--library``: ``NAME`` or ``NAME@VERSION``.
"""

from collections.abc import Iterable
from pathlib import Path

import msgspec

from model_check.building.catalogue import choose
from model_check.building.checkout import mirror
from model_check.building.release import release_files
from tests.support.libraries import LIBRARIES, require_tools


class TextEdit(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A replacement of a text that occurs once in a file."""

    file: str
    old: str
    new: str
    failing_tests: tuple[str, ...] = ()
    """The library's own tests that expect the old behaviour."""


def read_edits(library: str, file: str = "fixes.toml") -> dict[str, list[TextEdit]]:
    """Return the edits in a file of the library's test folder, by the name of their fix or bug."""
    return edits_in(LIBRARIES / choose(library).library.directory.name / file)


def edits_in(path: Path) -> dict[str, list[TextEdit]]:
    """Return the edits in a file, by the name of their fix or bug."""
    named = msgspec.toml.decode(path.read_bytes(), type=dict[str, TextEdit | list[TextEdit]])
    return {name: each if isinstance(each, list) else [each] for name, each in named.items()}


def edited_release(library: str, directory: Path, changes: Iterable[list[TextEdit]]) -> Path:
    """Write the release with these values of `read_edits` to ``directory``, and return that."""
    require_tools(library)
    choice = choose(library)
    files = dict(release_files(choice.name, choice.version))
    for edits in changes:
        for edit in edits:
            text = files[edit.file].decode()
            assert text.count(edit.old) == 1, (edit, text.count(edit.old))
            files[edit.file] = text.replace(edit.old, edit.new).encode()
    mirror(files, directory)
    return directory
