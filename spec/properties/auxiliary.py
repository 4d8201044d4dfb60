"""Safety properties that Raft needs for those of Figure 3, or that Figure 3 leaves out.

An example is that a server votes only once in a term. A bug often violates one of these earlier in
a run than a property of Figure 3, which gives a shorter counterexample.

Each class's docstring states its property. A check shows it the steps of a cluster, and reports the
sentence that it returns for a violation. One that depends on the past takes a *fact* from each
step, and adds it to its *memory*; see `spec.property_forms`.
"""

from dataclasses import dataclass

from raft_ref.events import Apply, Event, NotLeader, Output, Restart, Restore
from raft_ref.types import NodeState
from spec.describe import entry_in_log, indexed_entry
from spec.observation.events import TermlessHeartbeat
from spec.observation.shared_log import differences
from spec.properties.figure_3 import Leadership, RaftStep, begins_leadership
from spec.property_forms import HistoryProperty, Renaming, StepProperty


class MonotonicTerm(StepProperty[NodeState, Event, Output]):
    """A server's current term increases monotonically, also across restarts (§5.1, Figure 2)."""

    exercised_by = (frozenset({"stale_message", "restart_in_a_term"}),)
    observes = frozenset({"current_term"})

    def violation(self, step: RaftStep) -> str | None:
        if step.after.current_term >= step.before.current_term:
            return None
        return (
            f"the term of S{step.node} fell from {step.before.current_term} "
            f"to {step.after.current_term}"
        )


class VoteOncePerTerm(StepProperty[NodeState, Event, Output]):
    """Each server will vote for at most one candidate in a given term (§5.2).

    A recorded vote stays recorded for the rest of the term, also across restarts. So a lost vote is
    reported at once, before the server votes a second time. A server never returns to an earlier
    term (`MonotonicTerm`), so it is enough to check single steps.
    """

    exercised_by = (frozenset({"contested_election", "restart_with_vote"}),)
    observes = frozenset({"current_term", "voted_for"})

    def violation(self, step: RaftStep) -> str | None:
        before, after = step.before, step.after
        same_term = before.current_term == after.current_term
        if not same_term or before.voted_for in (None, after.voted_for):
            return None
        now = (
            "has no record of that vote"
            if after.voted_for is None
            else f"has voted for S{after.voted_for}"
        )
        return (
            f"S{step.node} had voted for S{before.voted_for} in term {before.current_term}, "
            f"and now {now}"
        )


class CommitStability(StepProperty[NodeState, Event, Output]):
    """Committed entries never change, and a server's commit index never decreases except in a
    restart, since it is volatile (§5.3, Figure 2)."""

    exercised_by = (frozenset({"commit"}),)
    observes = frozenset({"log", "commit_index"})

    def violation(self, step: RaftStep) -> str | None:
        before, after = step.before, step.after
        index = next(differences(before.log, after.log, until=before.commit_index), None)
        if index is not None:
            return (
                f"S{step.node} had committed {entry_in_log(before.log, index)}, "
                f"and now has {entry_in_log(after.log, index)}"
            )
        if after.commit_index < before.commit_index and not isinstance(step.event, Restart):
            return (
                f"the commit index of S{step.node} fell from {before.commit_index} "
                f"to {after.commit_index}"
            )
        return None


class StateMachineOrder(StepProperty[NodeState, Event, Output]):
    """Between two restarts, a server applies the entries of its log in index order, each once and
    without gaps, so that every state machine processes the same sequence of commands (§2, §5.3;
    Figure 2, All servers)."""

    # ``last_applied`` sums up all earlier steps, if each step sets it to the last entry that it has
    # applied. So a step that does not, and may cause an entry to be applied again, is a violation,
    # too.
    exercised_by = (frozenset({"apply"}),)
    observes = frozenset({"log", "last_applied", "applied"})

    def violation(self, step: RaftStep) -> str | None:
        is_restart = isinstance(step.event, Restart)
        last = step.before.last_applied
        snapshot = step.after.log.snapshot_index
        earliest, latest = (1 if is_restart else last + 1), max(last, snapshot) + 1
        now = None if is_restart else last
        for output in step.outputs:
            if isinstance(output, Restore):
                if output.index < earliest - 1:
                    return (
                        f"S{step.node} had applied the entries up to {earliest - 1}, and now "
                        f"restores a snapshot up to index {output.index}"
                    )
                now = output.index
                earliest = latest = now + 1
            if not isinstance(output, Apply):
                continue
            if not earliest <= output.index <= latest:
                return (
                    f"S{step.node} had applied the entries up to {last}, and now applies "
                    f"{indexed_entry(output.index, output.entry)}"
                )
            now = output.index
            earliest = latest = now + 1
        if now is not None and snapshot > max(now, step.before.log.snapshot_index):
            return (
                f"S{step.node} has applied the entries up to {now}, and discards those up to "
                f"{snapshot} without restoring a snapshot"
            )
        if now is None:
            is_known = step.after.last_applied <= max(last, snapshot)
        else:
            is_known = step.after.last_applied in (now, max(now, snapshot))
        if is_known:
            return None
        applied = last if now is None else now
        return (
            f"S{step.node} has applied the entries up to {applied}, but its last applied index is "
            f"{step.after.last_applied}"
        )


@dataclass(frozen=True, slots=True)
class Redirections:
    """The memory of `ClientRedirection`, and the fact that it finds in a step."""

    led: frozenset[Leadership] = frozenset()
    """The leaders of all terms. In a fact, the server that becomes leader."""
    named: frozenset[Leadership] = frozenset()
    """The servers that were named to clients as leaders of a term, and have not led it. In a fact,
    all that are named."""
    heard: frozenset[Leadership] = frozenset()
    """In a fact, the sender of a heartbeat without a term, with the term of its receiver."""


class ClientRedirection(HistoryProperty[NodeState, Event, Output, Redirections, Redirections]):
    """A server redirects a client only to a leader of its current term (§5.1, §8), or to a leader
    whose heartbeat without a term has reached a server in that term."""

    exercised_by = (frozenset({"redirect"}),)
    observes = frozenset({"current_term", "role", "redirect"})

    def initial(self) -> Redirections:
        return Redirections()

    def fact(self, step: RaftStep) -> Redirections | None:
        term = step.after.current_term
        led = {(term, step.node)} if begins_leadership(step) else ()
        named = [
            (term, output.leader)
            for output in step.outputs
            if isinstance(output, NotLeader) and output.leader is not None
        ]
        event: object = step.event
        sender = event.source if isinstance(event, TermlessHeartbeat) else None
        heard = () if sender is None else {(term, sender)}
        if not (led or named or heard):
            return None
        return Redirections(frozenset(led), frozenset(named), frozenset(heard))

    def remember(self, memory: Redirections, fact: Redirections) -> Redirections:
        led = memory.led | fact.led
        # The receiver of a heartbeat without a term cannot tell which term its sender has led.
        # It may pass the name on to the other servers of its term, as in a FetchRefused.
        led |= {each for each in fact.heard if any(each[1] == leader for _, leader in led)}
        return Redirections(led, memory.named | (fact.named - led))

    def violation(self, memory: Redirections) -> str | None:
        for term, leader in sorted(memory.named):
            return (
                f"S{leader} was named to a client as the leader of term {term}, but did not lead it"
            )
        return None

    def rename(self, memory: Redirections, renaming: Renaming) -> Redirections:
        def renamed(leaderships: frozenset[Leadership]) -> frozenset[Leadership]:
            return frozenset((term, renaming.node(leader)) for term, leader in leaderships)

        return Redirections(renamed(memory.led), renamed(memory.named), renamed(memory.heard))
