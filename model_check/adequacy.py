"""Decides whether a check without findings has tested enough to pass.

A check that never saw a second leader cannot say that Leader Completeness holds. So each command
that can pass gives `adequacy` the *milestones* that its runs or its input have reached. If a main
property had no chance to fail, the verdict is ``inconclusive``, unless the user has named that
property, or a bound that rules it out. The same holds if an adapter has never reported an answer
to a client, or what its Raft applies (`report_adequacy`).

Milestones say that the right situations occurred. Whether a check would have noticed a violation in
them is the question of `model_check.findings.controls`.
"""

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from model_check.support.caller import for_caller

ELECTION_SAFETY = "ElectionSafety"
LOG_MATCHING = "LogMatching"
LEADER_COMPLETENESS = "LeaderCompleteness"
LOST_WRITE = "lost-write"
STALE_READ = "stale-read"
ANSWERS = "answers"
APPLYING = "applying"
OPTION = "--allow-untested"

type Needs = Mapping[str, Sequence[str]]
"""For each main property, the milestones without which it cannot fail, in their usual order."""

OF_SEARCH: Needs = {
    ELECTION_SAFETY: ("election", "contested_election"),
    LOG_MATCHING: ("election", "replication"),
    LEADER_COMPLETENESS: ("election", "commit", "election_with_entries"),
}
"""The needs of a check that chooses each step. The names are those of `spec.milestones`."""
OF_RECORDING: Needs = {
    ELECTION_SAFETY: ("election", "second_candidate"),
    LOG_MATCHING: ("election", "replication"),
    LEADER_COMPLETENESS: ("election", "replication", "commit", "election_after_commit"),
}
"""The needs of a record of servers that ran by themselves, and so seldom compete in one term."""
OF_HISTORY: Needs = {
    LOST_WRITE: ("answer", "acknowledged_write", "observed_write"),
    STALE_READ: ("answer", "read_after_write"),
}
"""The needs of a history of clients' operations."""
OF_SERVICE: Needs = {**OF_RECORDING, **OF_HISTORY}
"""The needs of a check that records both the servers and their clients."""
OF_ADAPTER: Needs = {ANSWERS: ("reported_answer",), APPLYING: ("reported_applying",)}
"""The further needs of a check that sees a Raft through the user's adapter."""

OBSERVABLE = "observable"
"""Stands first among the needs of a property if the servers hide a field that it reads."""

_LACKS = {
    OBSERVABLE: "the servers' states show too little",
    "election": "no leader was elected",
    "contested_election": "no election was contested",
    "second_candidate": "only one server campaigned",
    "replication": "no entry was replicated",
    "commit": "no entry was committed",
    "election_with_entries": "no server with entries was elected",
    "election_after_commit": "no leader was elected after a commit",
    "answer": "no operation has succeeded",
    "acknowledged_write": "no successful write has changed a value",
    "observed_write": "no answer depends on an earlier write",
    "read_after_write": "no read follows a write of its key",
    "reported_answer": "no acknowledged write was reported",
    "reported_applying": "no applied entry was reported",
}
_FAULTS = {
    LOST_WRITE: "a lost write",
    STALE_READ: "a stale read",
    ANSWERS: "an answer before the commit",
    APPLYING: "a wrong state machine",
}


@dataclass(frozen=True, slots=True)
class Adequacy:
    """The main properties that had no chance to fail, each with the first milestone it lacked."""

    untested: Mapping[str, str] = field(default_factory=dict)
    """Those that rule out a pass."""
    allowed: Mapping[str, str] = field(default_factory=dict)
    """Those that the user has chosen to do without."""
    remedy: str = ""
    """How to get the `untested` properties tested."""

    @property
    def lack(self) -> str:
        """Why there is no pass; empty if there may be one."""
        return _describe(self.untested)

    @property
    def advice(self) -> str:
        """The remedy, and then the option that gives a pass without it."""
        if not self.untested:
            return ""
        if self.untested.keys() <= OF_ADAPTER.keys():
            # The line replaces the user's present one, so it repeats the names in that.
            names = [it for it in OF_ADAPTER if it in self.untested or it in self.allowed]
            line = for_caller("allow-unreported", ",".join(names), json.dumps(names))
            return f"{self.remedy}; or accept that with {line}"
        option = f"; or accept that with {for_caller('allow-untested', ','.join(self.untested))}"
        return self.remedy + (option if self.untested.keys() <= OF_SERVICE.keys() else "")

    @property
    def reason(self) -> str:
        """The `lack` with the `advice`; empty if there may be a pass."""
        return f"{self.lack}: {self.advice}" if self.untested else ""

    @property
    def caveat(self) -> str:
        """The sentence that names the `allowed` properties; empty if there are none."""
        return _describe(self.allowed)

    def along_with(self, other: Adequacy) -> Adequacy:
        """Return the lacks of both. The remedy is this one's, unless it has nothing to remedy."""
        return Adequacy(
            {**other.untested, **self.untested},
            {**other.allowed, **self.allowed},
            self.remedy if self.untested else other.remedy,
        )


def adequacy(
    needs: Needs,
    reached: Collection[str],
    remedy: str,
    *,
    allowed: Collection[str] = (),
    bounded: Collection[str] = (),
) -> Adequacy:
    """Return what a check that has ``reached`` these milestones has left untested.

    ``remedy`` says how to reach the missing milestones. ``allowed`` has the
    properties that the user has named, and ``bounded`` those that the user's own bounds rule out.
    If no property was tested at all, ``bounded`` does not count.

    >>> reached = {"election", "contested_election", "replication", "commit"}
    >>> adequacy(OF_SEARCH, reached, "allow a second term").lack
    'no server with entries was elected, so LeaderCompleteness was not tested'
    >>> adequacy(OF_SEARCH, reached, "", bounded=[LEADER_COMPLETENESS]).lack
    ''
    """
    missing = {name: [it for it in needs[name] if it not in reached] for name in needs}
    lacking = {name: milestones[0] for name, milestones in missing.items() if milestones}
    excused = {*allowed, *(bounded if len(lacking) < len(needs) else ())}
    untested = {name: lacking[name] for name in lacking if name not in excused}
    return Adequacy(untested, {name: lacking[name] for name in lacking if name in excused}, remedy)


def report_adequacy(lacking: Mapping[str, str], allowed: Collection[str]) -> Adequacy:
    """Return what is untested since an adapter does not report it. ``lacking`` has those names of
    `OF_ADAPTER`, each with the way to report it.

    >>> report_adequacy({ANSWERS: "define write"}, allowed=()).lack
    'no acknowledged write was reported, so nothing could have shown an answer before the commit'
    """
    remedy = ", and ".join(lacking[name] for name in lacking if name not in allowed)
    return adequacy({name: OF_ADAPTER[name] for name in lacking}, (), remedy, allowed=allowed)


def _describe(lacking: Mapping[str, str]) -> str:
    if not lacking:
        return ""
    milestones = dict.fromkeys(lacking.values())
    lacks = _joined([_LACKS.get(it) or f"no run reached {it}" for it in milestones])
    if lacking.keys() <= _FAULTS.keys():
        faults = " or ".join(_FAULTS[name] for name in lacking)
        return f"{lacks}, so nothing could have shown {faults}"
    return f"{lacks}, so {_joined([*lacking])} {'were' if len(lacking) > 1 else 'was'} not tested"


def _joined(parts: Sequence[str]) -> str:
    return " and ".join(filter(None, [", ".join(parts[:-1]), parts[-1]]))
