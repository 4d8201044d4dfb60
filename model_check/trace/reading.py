"""An account of which input the trace checker has used, skipped or not understood.

A *trace*, a Raft's log of its steps, may be spread over several files and mixed with other output.
`files` fills in these records as it reads. The report shows them, so that a user notices if a pass
rests on only a part of the input.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class FileRead:
    """A file that was given, or found in a directory."""

    name: str
    log: str
    """The name of the first file of its log: its own, unless the log was rotated."""
    records: int = 0
    """The number of lines of the trace in it."""
    other_lines: int = 0
    first_other: tuple[int, str] | None = None
    """The line number and an excerpt of the first line that is not part of the trace."""
    unread: str | None = None
    """If it has no line of the trace: why, as the rest of a sentence that begins with its name."""


@dataclass(frozen=True, slots=True)
class Reading:
    """The files that were read, and the parts of them that were ignored or not understood."""

    files: tuple[FileRead, ...] = ()
    other_kinds: Mapping[str, int] = field(default_factory=dict)
    """The kinds of messages and events that the rules cannot read, with their numbers of lines."""
    ignored_fields: tuple[str, ...] = ()
    """The fields that are not the format's, such as those of a logger."""
    doubt: str | None = None
    """The reason why input that was not understood may hide a violation; otherwise None."""

    @property
    def logs(self) -> dict[str, str]:
        """The `FileRead.log` of each file, by the file's name."""
        return {each.name: each.log for each in self.files}
