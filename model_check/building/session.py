"""The builds and temporary directories that belong to one run of a raft-ref command.

A check may ask for the same build of the Raft under test several times.
`BuildSession.once` makes it only the first time, and shows its progress. Closing the
session removes the temporary directories.
"""

from collections.abc import Callable, Hashable
from contextlib import AbstractContextManager, ExitStack, nullcontext
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, cast


class BuildSession(ExitStack):
    """The state that the builds of one command share. Their results last until it is closed.

    ``say`` shows a line of progress. ``building`` encloses each build, and gets its name. By
    default, nothing is shown.
    """

    def __init__(
        self,
        say: Callable[[str], None] = lambda _: None,
        building: Callable[[str], AbstractContextManager[object]] = nullcontext,
    ) -> None:
        super().__init__()
        self.say = say
        self.building = building
        self._built: dict[Hashable, Any] = {}

    def once[T](self, key: Hashable, name: str, build: Callable[[], T]) -> T:
        """Run ``build`` once per ``key``, showing it as ``name``, and return its result."""
        if key not in self._built:
            with self.building(name):
                self._built[key] = build()
        return cast("T", self._built[key])

    def scratch(self) -> Path:
        """Return a new, empty directory."""
        temporary = TemporaryDirectory(prefix="raft-ref-", ignore_cleanup_errors=True)
        return Path(self.enter_context(temporary))
