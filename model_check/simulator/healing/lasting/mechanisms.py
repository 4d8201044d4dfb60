"""Diagnoses why a Raft cluster stalls under a permanent fault, such as a cut link or a hung disk.

`phase` passes the last steps of the stalled run to `mechanism_of`, which looks for known patterns:
a faulty leader that stays in office, voters whose timers never fire, or a server that keeps raising
the term. The result names the finding, and says what cures it.
"""

from collections.abc import Sequence
from typing import NamedTuple

from model_check.findings.lasting_fault import LastingFault
from model_check.simulator.healing.cluster import RunningCluster
from raft_ref import Candidate, Follower, Leader, NodeId, PreCandidate, Receive, RequestVote
from spec.describe import servers_text
from spec.monitor.run import MonitoredStep


class Mechanism(NamedTuple):
    """The way in which a cluster stalls."""

    name: str
    """The mechanism's stable name, which baselines store."""
    words: str = ""
    cure: str = ""


def mechanism_of(
    healthy: RunningCluster, fault: LastingFault, steps: Sequence[MonitoredStep]
) -> Mechanism:
    """Return the mechanism by which ``fault`` has stalled the ``healthy`` servers in ``steps``."""
    return (
        _useless_leader(healthy, fault, steps)
        or _starved_timers(healthy, steps)
        or _disruption(healthy, steps)
        or Mechanism(f"stall-with-{fault.kind}")
    )


def _useless_leader(
    healthy: RunningCluster, fault: LastingFault, steps: Sequence[MonitoredStep]
) -> Mechanism | None:
    """Recognize a faulty leader that stays in office."""
    # The faulty servers that have led throughout these steps.
    leaders = {*RunningCluster(healthy.run).leaders()} - healthy.up
    leaders -= {step.node for step in steps if not isinstance(step.before.role, Leader)}
    terms = {*map(healthy.term, healthy.up)}
    leader = next((node for node in sorted(leaders) if healthy.term(node) in terms), None)
    if leader is None:
        return None
    stays = "but stays in office, and no other server is elected"
    if fault.kind.endswith("disk"):
        cure = "a leader that steps down when its writes do not complete"
        return Mechanism(f"leader-with-{fault.kind}", f"S{leader} cannot write, {stays}", cure)
    peers = (it for it in healthy.run.nodes if {(it, leader), (leader, it)}.isdisjoint(fault.cut))
    is_heard = any((leader, node) not in fault.cut for node in healthy.up)
    if not is_heard or healthy.members(leader).is_quorum(frozenset(peers)):
        return None
    words = f"the leader S{leader} gets answers from no quorum, {stays}"
    return Mechanism("leader-without-quorum", words, "check_quorum")


def _starved_timers(healthy: RunningCluster, steps: Sequence[MonitoredStep]) -> Mechanism | None:
    """Recognize voters that could win, but never time out between the requests that they refuse."""
    electable = healthy.electable()
    refused = set[NodeId]()
    for step in (step for step in steps if step.node in electable):
        if not isinstance(step.after.role, Follower):
            return None
        request = step.event.message if isinstance(step.event, Receive) else None
        if isinstance(request, RequestVote) and _raises_term(step):
            if healthy.last_entry(request.source) >= healthy.last_entry(step.node):
                return None
            refused.add(request.source)
    if not refused:
        return None
    return Mechanism(
        "refused-candidate-resets-timer",
        f"{servers_text(refused)} cannot win with an outdated log, but each refused request of a "
        f"later term resets the election timer at {servers_text(electable)}, so it never expires",
        "pre_vote, or no reset on a refused vote",
    )


def _disruption(healthy: RunningCluster, steps: Sequence[MonitoredStep]) -> Mechanism | None:
    """Recognize a faulty server whose elections keep raising the term of the healthy servers."""
    rivals = {step.node for step in steps if isinstance(step.after.role, Candidate | PreCandidate)}
    senders = {
        step.event.message.source
        for step in filter(_raises_term, steps)
        if step.node in healthy.up and isinstance(step.event, Receive)
    }
    if not (disruptive := (rivals & senders) - healthy.up):
        return None
    words = f"the elections of {servers_text(disruptive)} keep forcing a later term on the others"
    return Mechanism("disruptive-server", words, "pre_vote")


def _raises_term(step: MonitoredStep) -> bool:
    return step.after.current_term > step.before.current_term
