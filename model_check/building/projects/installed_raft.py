"""Finds a Python Raft among the installed packages that an adapter loads.

A user may check a Raft that pip has installed. Its files are no part of the project, but a bug that
the check finds is probably there. An adapter also loads other packages, such as a codec, so a Raft
is recognized by its words.
"""

import re
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

from model_check.building.protocol_code import is_adapter
from raft_ref.support.packages import is_installed

_WORDS_OF_RAFT = "vote", "commit", "leader", "candidate", "follower", "term(?!i)"


def installed_raft(loaded: Iterable[Path], own: Iterable[Path]) -> list[Path]:
    """Return those of the ``loaded`` files that belong to an installed package with a Raft; none if
    the user's ``own`` files have a Raft outside the adapter."""
    if _has_raft(text for text in map(_text_of, own) if not is_adapter(text)):
        return []
    packages = defaultdict[Path, list[Path]](list)
    for path in sorted(loaded):
        if is_installed(str(path)) and (package := _package_of(path)).name != "raft_ref":
            packages[package].append(path)
    rafts = (files for files in packages.values() if _has_raft(map(_text_of, files)))
    return [path for files in rafts for path in files]


def _package_of(path: Path) -> Path:
    """Return the folder of the outermost package around a module, or else its file."""
    while (path.parent / "__init__.py").is_file():
        path = path.parent
    return path


def _text_of(path: Path) -> str:
    return path.read_text("utf-8", "replace")


def _has_raft(texts: Iterable[str]) -> bool:
    text = "\n".join(texts).lower()
    return all(re.search(word, text) for word in _WORDS_OF_RAFT)
