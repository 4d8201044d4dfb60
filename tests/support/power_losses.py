"""Small programs, and what a power loss after each may leave. Every kit with files obeys this
table, which is the model of ``docs/reference/power-loss.md``.

A program has these steps:

- ``add F TEXT`` appends to a file, which it creates if need be;
- ``put F PAGE TEXT`` writes at the start of a page, and ``dsync F PAGE TEXT`` does so with O_DSYNC;
- ``sync F`` syncs a file, or with ``.`` its directory; ``rename F G``, ``remove F``, ``empty F``;
- ``kill`` kills the process, and starts it again.

An outcome is the texts of the files ``a`` and ``b`` without zeros, joined by a comma. A missing
file is ``-``.
"""

from typing import NamedTuple


class Outcomes(NamedTuple):
    """The outcomes in each mode, joined by blanks. By default, those of the mode before."""

    plain: str
    """The worst outcome comes first. A file that was never synced is empty or missing alike."""
    reordered: str = ""
    posix: str = ""

    def of(self, mode: str) -> list[str]:
        given = self[: self._fields.index(mode) + 1]
        return as_seen(next(filter(None, reversed(given))).split(), mode)


def as_seen(outcomes, mode):
    """Return ``outcomes`` without the differences that the model leaves open."""
    return [it.replace("-", "") if mode == "plain" else it for it in outcomes]


OLD = "add a 1; sync a; sync ."
TWO_PAGES = "put a 0 1; put a 1 2; sync a; sync ."
PROGRAMS = {
    "add a 1": Outcomes("-,- ,- 1,-"),
    "add a 1; sync a": Outcomes("1,-", posix="-,- 1,-"),
    "add a 1; sync .": Outcomes(",- 1,-"),
    OLD: Outcomes("1,-"),
    "add a 1; kill": Outcomes("1,-"),
    "dsync a 0 1": Outcomes("1,-", posix="-,- 1,-"),
    f"{OLD}; add a 2": Outcomes("1,- 12,-"),
    f"{OLD}; add a 2; kill; add a 3": Outcomes("12,- 123,-"),
    f"{OLD}; add a 2; add b 3; sync b; sync .": Outcomes("1,3 12,3"),
    f"{OLD}; empty a": Outcomes("1,- ,-"),
    f"{OLD}; remove a": Outcomes("-,-", "1,- -,-"),
    f"{OLD}; remove a; sync .": Outcomes("-,-"),
    f"{OLD}; remove a; add a 2; sync a": Outcomes("2,-", posix="1,- -,- 2,-"),
    f"{OLD}; rename a b": Outcomes("-,1", "1,- -,1"),
    f"{OLD}; add b 2; sync b; rename b a": Outcomes("2,-", "1,2 2,-", "1,- 1,2 2,-"),
    f"{OLD}; add b 2; sync b; rename b a; sync .": Outcomes("2,-"),
    f"{OLD}; add b 2; rename b a; sync a": Outcomes("2,-", posix="1,- 1,2 2,-"),
    f"{OLD}; add b 2; rename b a; sync .": Outcomes("1,- 2,-", ",- 2,-"),
    f"{TWO_PAGES}; put a 0 3; dsync a 1 4": Outcomes("14,- 34,-"),
    f"{TWO_PAGES}; put a 1 3; dsync a 1 4": Outcomes("14,-"),
    f"{TWO_PAGES}; dsync a 0 3; put a 1 4": Outcomes("32,- 34,-"),
    f"{OLD}; put a 1 2; dsync a 2 3": Outcomes("123,-"),
}
MODES = Outcomes._fields
