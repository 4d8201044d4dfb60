"""Puts the servers behind an adapter on the `timing` network, by a table of their learnt steps.

Each tick causes the timer events that the adapter offers. An adapter does not report when it resets
an election timer, so that is taken from Figure 2.
"""

from collections import Counter
from collections.abc import Hashable, Iterable

from model_check.encoding.messages import AdapterMessage, understood
from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.node import Outcome
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.servers import TIMERS, ExtensionTimer, OutsideModel, TimedServers
from model_check.stepped.confirming.servers import AdapterNode
from model_check.stepped.confirming.step import outcome_of
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterMoment,
    AdapterOutcome,
    AdapterReplay,
    AdapterSend,
    ObservedState,
)
from raft_ref import (
    ElectionTimeout,
    Leader,
    NodeId,
    PreCandidate,
    QuorumCheck,
    RequestVoteReply,
    Term,
)
from raft_ref.disk import WriteCompleted
from raft_ref.features import events_of
from raft_ref.messages import LeaderRequest

_NEEDED = (
    *("current_term", "role", "log", "commit_index"),
    *("election_timeout", "heartbeat_timeout", "propose"),
)


class _LearntServers(AdapterNode):
    """Servers without bounds, whose events the timing network chooses."""

    def __init__(self, learner: Learner) -> None:
        super().__init__(learner.table)
        self._learner = learner

    def events(self, node: NodeId, state: ObservedState) -> tuple[()]:
        return ()

    def step(self, node: NodeId, state: ObservedState, event: AdapterEvent) -> AdapterOutcome:
        learnt = self._learner.step((node, state, event))
        if learnt.failure is not None:
            return Outcome(state, failure=learnt.failure)
        return outcome_of(state, event, learnt, self.count)


class TimedAdapter(TimedServers):
    """The servers behind an adapter. Their methods may raise `AdapterFailed`."""

    def __init__(self, learner: Learner) -> None:
        self._learner = learner
        self._table = learner.table
        self.offered = [name for name in TIMERS if name in self._table.init.provided]
        """The names of the further timer events."""
        timers = (TIMERS[name] for name in self.offered)
        super().__init__(_LearntServers(learner), timers, has_term_quotient=False)
        self._sent_by_leader: set[tuple[AdapterMessage, Term]] = set()

    def require(self, assumptions: Assumptions) -> None:
        """A timer that the adapter cannot fire would make a correct implementation look stuck."""
        init = self._table.init
        of_transfer = events_of({"transfer"})  # its timer runs only if a transfer is asked for
        timers = (name for name in events_of(init.features) if name in TIMERS)
        needed = [*_NEEDED, *(name for name in timers if name not in of_transfer)]
        needed += of_transfer if assumptions.has_transfers else []
        if missing := [name for name in needed if name not in init.provided]:
            raise OutsideModel(f"an adapter that does not provide {', '.join(missing)}")

    def timer_event(self, server: NodeId, state: int, timer: ExtensionTimer) -> Hashable | None:
        """Without ``quorum_check``, a leader gets an election timeout, on which many check their
        quorum. If it would campaign or fail instead, it is taken to have no such timer."""
        if timer != QuorumCheck() or timer in self.timers:
            return super().timer_event(server, state, timer)
        before = self.states[state]
        tried = self.node.step(server, before, ElectionTimeout())
        campaigns = tried.messages and not isinstance(tried.state.role, Leader)
        if tried.failure or campaigns or tried.state.current_term != before.current_term:
            return None
        return ElectionTimeout()

    def resets_timer(self, moment: AdapterMoment) -> bool:
        """The server leads, votes, or hears from the leader of its term."""
        before = moment.before
        outcome = moment.outcome
        assert before is not None
        assert outcome is not None
        term = outcome.state.current_term
        made = [each.message for each in outcome.outputs if isinstance(each, AdapterSend)]
        if isinstance(outcome.state.role, Leader):
            self._sent_by_leader.update((each, term) for each in made)
            return True
        replies = (each for each in map(understood, made) if isinstance(each, RequestVoteReply))
        votes = term, outcome.state.voted_for
        is_new_vote = votes[1] is not None and votes != (before.current_term, before.voted_for)
        if is_new_vote or any(each.vote_granted for each in replies):
            return True
        # A pre-candidate may ignore its leader until its timer fires.
        if not isinstance(moment.action, Deliver) or isinstance(outcome.state.role, PreCandidate):
            return False
        known = understood(moment.action.message)
        if known is None:  # it may be a heartbeat
            return (moment.action.message, term) in self._sent_by_leader
        return isinstance(known, LeaderRequest) and known.term == term

    def prompt_events(self, moment: AdapterMoment) -> Iterable[Hashable]:
        """Disks are faster than timers, too: each write that the step submits is completed, and
        each custom event that it makes due happens."""
        assert moment.before is not None
        assert moment.outcome is not None
        # The number of outstanding writes has also dropped by the one that this step completes.
        completed = isinstance(moment.action, Occur) and moment.action.event == WriteCompleted()
        more = moment.outcome.state.outstanding_writes - moment.before.outstanding_writes
        waiting = Counter[Hashable](moment.before.due)
        waiting -= Counter([moment.action.event] if isinstance(moment.action, Occur) else [])
        newly_due = Counter[Hashable](moment.outcome.state.due) - waiting
        return [*[WriteCompleted()] * (more + completed), *newly_due.elements()]

    def confirm(self, run: AdapterReplay) -> None:
        """Repeat ``run`` on a new process."""
        self._learner.confirm(run)
