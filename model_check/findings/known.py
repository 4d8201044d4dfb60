"""The match between a finding of a check and a known bug of the Raft under test.

A shipped library, or a user's project, may list the bugs of its releases by name.
`model_check.conform.known_bugs` compares each *cause*, or presumed bug, of a check with that list.
The answer names the matches, and puts the causes without any first.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

type KnownKind = Literal[
    "bug", "documented behaviour", "duty of the application", "harmless deviation"
]


@dataclass(frozen=True)
class KnownMatch:
    """A named finding of the library's releases, whose violations and conditions a cause has."""

    name: str
    kind: KnownKind
    is_confirmed: bool
    """Whether a release that is known to have it shows the cause. If not, the cause may be new."""
    dependency: str = ""
    """The library that has it, with its version, if the target only depends on that library."""

    def __str__(self) -> str:
        words = f"known bug {self.name}" if self.kind == "bug" else f"{self.name}, {self.kind}"
        words += f" of {self.dependency}" * bool(self.dependency)
        return words if self.is_confirmed else f"unconfirmed, but like {words}"


def known_text(matches: Sequence[KnownMatch]) -> str:
    """Return the text that names the known bugs which a cause matches."""
    return " and ".join(map(str, matches))


def unknown_first(matches: Sequence[KnownMatch]) -> tuple[bool, ...]:
    """Return a sort key: new causes first, then unconfirmed matches, known bugs, and the rest."""
    is_confirmed = all(match.is_confirmed for match in matches)
    return bool(matches), is_confirmed, all(match.kind != "bug" for match in matches)
