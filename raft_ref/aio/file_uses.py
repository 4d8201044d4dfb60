"""Tells a logger's files from state by what a server does with them, and not by their text or name.

A file holds state if the server syncs it, or opens it to read. The writes of `logging` get no
faults and no losses, but only until one of its files turns out to hold state. And damage goes to a
file with state, if there is one.

Files whose paths differ only in their numbers, such as the segments of a log, have the same *form*,
and count as one.
"""

import re

_NUMBER = re.compile(r"\d+")


class FileUses:
    """The evidence on the files below ``root``, from all starts of a server. Paths are private."""

    def __init__(self, root: str) -> None:
        self._root = root
        self.with_state: set[str] = set()
        """The forms of the files that hold state."""
        self._logged: set[str] = set()
        self.logs_state = False
        """Whether a library for logging has written such a file."""

    def note_state(self, path: str) -> None:
        """Note that the server syncs a file, or opens it to read."""
        self.with_state.add(form := self._form(path))
        self.logs_state |= form in self._logged

    def note_logged(self, path: str) -> None:
        """Note that a library for logging opens a file to write."""
        self._logged.add(form := self._form(path))
        self.logs_state |= form in self.with_state

    def holds_state(self, path: str) -> bool:
        """Return whether a file is known to hold state."""
        return self._form(path) in self.with_state

    def _form(self, path: str) -> str:
        return _NUMBER.sub("#", path.removeprefix(self._root))
