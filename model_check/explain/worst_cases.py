"""The worst that can happen if a server breaks a rule that serves only liveness.

Such rules (on pre-votes, check-quorum, leadership transfer and the like) protect no data. The
output marks a finding on them as minor, and quotes these texts so that the user can judge it.
"""

from collections.abc import Iterable, Mapping

_DISRUPTION = "needless elections depose a working leader"
_NO_LEADER = "no leader is elected"

WORST_CASES: Mapping[str, str] = {
    "CAMPAIGN-MEMBER": _DISRUPTION,
    "VOTE-STRANGER": _NO_LEADER,
    "REMOVED-LEADER": "the removed leader keeps the members from electing another",
    "PREVOTE-NO-EFFECT": _DISRUPTION,
    "PREVOTE-TRUTHFUL": _NO_LEADER,
    "PREVOTE-QUORUM": _DISRUPTION,
    "PREVOTE-CONTACT": _DISRUPTION,
    "PREVOTE-UP-TO-DATE": _NO_LEADER,
    "CONTACT-VOTE": _DISRUPTION,
    "QUORUM-CHECK": "a leader without a majority keeps the others from electing another",
    "REJOIN": "a server with a later term never rejoins",
    "TRANSFER-TARGET": "the transfer fails, and clients wait until the leader abandons it",
    "TRANSFER-STANDS": "the transfer fails, or causes a needless election",
    "TIMER-RESET": _DISRUPTION,
    "TIMER-KEEP": "the servers that could win never start an election",
    "TIMER-VARIES": "split votes repeat, and no leader is elected",
}
"""The worst effect of breaking a rule while all other rules hold, by the id of the rule."""


def at_worst(rules: Iterable[str]) -> str:
    """Return the worst effects of breaking ``rules``, all of which serve only liveness.

    >>> at_worst(["VOTE-STRANGER", "REJOIN"])
    'at worst, no leader is elected, or a server with a later term never rejoins'
    """
    return "at worst, " + ", or ".join(dict.fromkeys(WORST_CASES[rule] for rule in rules))
