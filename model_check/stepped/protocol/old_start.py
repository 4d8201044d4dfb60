"""Checks that an adapter has really started a server at the high term and index that were asked
for.

To find overflows, runs begin in an *old* cluster, say in term 65,534
(`model_check.simulator.ages`); that term and index are its *age*. The adapter's reset installs a
snapshot for that. If it did so wrongly, the checks that follow would blame the Raft.
"""

from collections.abc import Iterator

from msgspec import UNSET

from model_check.raft.age import ClusterAge
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.states import StatePart, StoredPart

ROUNDING = 16
"""A library that packs a server's number into its terms may lower a term by less than this."""


class AgeRefused(AdapterFailed):
    """The adapter does not support this age, as the protocol allows."""


def starts_at(state: StatePart, age: ClusterAge) -> bool:
    """Whether a server with this initial ``state`` has this ``age`` without being asked."""
    return state.current_term == age.term and wrong_start(state, age) is None


def campaigns_at_once(state: StatePart, age: ClusterAge) -> bool:
    """Whether a server has begun an election as it started at this ``age``, as a sole voter may."""
    return state.role in ("candidate", "leader") and (state.current_term or 0) > age.term


def wrong_start(state: StatePart, age: ClusterAge) -> str | None:
    """Describe the first field of ``state`` that does not fit a start at ``age``, if any."""
    reported = state.current_term or 0
    term = reported if reported and 0 <= age.term - reported < ROUNDING else age.term
    stored: dict[str, object] = {"current_term": term}
    if age.index:
        stored |= {"snapshot_index": age.index, "snapshot_term": term}
    volatile = {"commit_index": age.index} if age.index else {}
    found = [*_differences("state", state, stored | volatile)]
    if age.index and state.log:
        found.append("state.log has entries, but must be empty")
    if state.disk is not UNSET:
        found += _differences("state.disk.durable", state.disk.durable, stored)
    return next(iter(found), None)


def _differences(path: str, part: StoredPart, expected: dict[str, object]) -> Iterator[str]:
    for name, value in expected.items():
        if (reported := getattr(part, name)) not in (UNSET, value):
            yield f"{path}.{name} is {reported}, but must be {value}"
