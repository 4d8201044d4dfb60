"""The tactics that raise the stakes or repeat a misbehaviour, during a guide or after it."""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator
from random import Random
from typing import Generic

from model_check.drive.choosers.requests import KINDS, random_event
from model_check.drive.configurations import change_towards, last_members
from model_check.drive.consequences.guides import Guide
from model_check.drive.consequences.hazards import Outlook
from model_check.drive.goals import OF_ELECTIONS, GoalDriver
from model_check.drive.run import RunMove, SentMessage
from model_check.drive.servers import M
from model_check.drive.situation_observer import stance_at
from model_check.raft.situations import situation_of
from raft_ref import (
    AppendEntriesReply,
    ChangeRequest,
    ClientRequest,
    Compact,
    HeartbeatTimeout,
    Members,
    NodeId,
    ReadRequest,
    Restart,
    Term,
    TransferRequest,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.extensions.disk.evidence import disk_of
from spec.rule_forms import RuleGroup
from spec.rules import RULES_BY_ID

RECENT = 40
"""The number of delivered and of pending messages among which a trigger is looked for."""
_EVENTS: dict[RuleGroup, type] = {
    "disk": Restart,
    "restart": Restart,
    "snapshot": Compact,
    "read": ReadRequest,
    "membership": ChangeRequest,
    "transfer": TransferRequest,
}


class Tactics(Generic[M]):
    """Tactics for one ``driver``.

    ``triggers`` are the situations in which the rule has been broken, each with its event if that
    is no message. For ``stressed``, see `stressed_by`.
    """

    def __init__(
        self,
        driver: GoalDriver[M],
        chance: Random,
        triggers: dict[Hashable, EnvironmentEvent | None],
        stressed: Collection[object],
    ) -> None:
        self._driver: GoalDriver[M] = driver
        self._run, self._outlook, self._state = driver.run, Outlook(driver.run), driver.state
        self._chance, self._triggers, self._stressed = chance, triggers, stressed
        self._features = driver.run.servers.checks.checker.features

    def prepare(self) -> None:
        """One tactic that raises the stakes."""
        weights, tactics = zip(*self._preparations(), strict=True)
        self._chance.choices(tactics, weights)[0]()

    def _preparations(self) -> Iterator[tuple[float, Callable[[], None]]]:
        leaders = bool(self._outlook.leaders())
        yield 3 if leaders else 12, self._change_leader
        yield 1, self._stand
        yield 3 * bool(self._outlook.candidates()), self._finish_election
        yield 3 * leaders, self.request
        yield 3 * leaders, self._commit
        yield 3 * leaders, self._replicate
        yield 1 * leaders, self._inform
        yield 3, self._provoke
        yield 1, self._repeat_message
        yield 2 * self._weight(Restart), self._restart
        yield 2 * self._weight(Compact), self._compact
        yield 4 * self._weight(ChangeRequest) * leaders, self._change
        yield 2 * self._weight(ChangeRequest) * leaders, self._secede
        yield 1 * self._weight(TransferRequest) * leaders, self._transfer
        yield 1 * self._weight(ReadRequest) * leaders, self._begin_read
        yield 0.3, self._fire_timer

    def _weight(self, kind: type) -> float:
        return 0 if kind not in self._run.servers.events else 1 if kind in self._stressed else 0.12

    # --- choices -------------------------------------------------------------------------------

    def _happens(self, probability: float) -> bool:
        return self._chance.random() < probability

    def _leader(self) -> NodeId | None:
        """Mostly the latest leader."""
        leaders = self._outlook.leaders()
        if not leaders:
            return None
        return leaders[-1] if self._happens(0.75) else self._chance.choice(leaders)

    def order(self, node: NodeId) -> list[NodeId]:
        """The other servers at random; mostly those first that would follow or elect ``node``."""
        outlook, own = self._outlook, self._state(node)
        others = self._driver.others(node)
        self._chance.shuffle(others)
        members, leaders = outlook.members(node), outlook.leaders()
        if self._happens(0.15):
            return others
        if self._driver.leads(node):
            term = own.current_term
            willing = [each for each in others if self._state(each).current_term <= term]
            return sorted(willing, key=lambda it: (not members.is_voter(it), it in leaders))
        return sorted(
            others,
            key=lambda each: (
                not members.is_voter(each),
                not outlook.would_vote(each, own.log),
                each in leaders,
            ),
        )

    def _next_term(self) -> Term:
        return max(each.current_term for each in self._run.states) + 1

    def _elect(
        self, node: NodeId, term: Term, *, without: NodeId | None = None, is_counted: bool = True
    ) -> None:
        driver = self._driver
        if driver.leads(node):
            self._depose(node)
        voters = [each for each in self.order(node) if each != without]
        is_patient = self._is_patient()
        driver.stand(node, voters, term, is_patient=is_patient)
        if is_counted:
            driver.ask(node, voters, is_patient=is_patient)
        else:
            driver.canvass(node, voters[: len(self._run.nodes) // 2])

    def _is_patient(self) -> bool:
        """With leases, the end of a contact also ends the lease that a stale read needs."""
        return self._happens(0.4 if "lease_reads" in self._features else 0.95)

    def _depose(self, leader: NodeId) -> None:
        driver, term = self._driver, self._state(leader).current_term
        later = [each for each in self._run.nodes if self._state(each).current_term > term]
        if later and self._happens(0.6):
            driver.talk(leader, self._chance.choice(later), lambda: False)
        if driver.leads(leader):
            driver.end_contact(leader)
        if driver.leads(leader):
            driver.occur(leader, Restart())

    def _cause(self, node: NodeId, kind: type) -> None:
        if kind in self._run.servers.events:
            state, nodes = self._state(node), self._run.nodes
            event = random_event(kind, state, nodes, self._features, self._chance)
            if event != TransferRequest(node):
                self._driver.occur(node, event)

    # --- raising the stakes --------------------------------------------------------------------

    def _change_leader(self) -> None:
        outlook = self._outlook
        nodes = [each for each in self._run.nodes if each not in outlook.leaders()[-1:]]
        drawn = self._chance.choices(nodes or self._run.nodes, k=self._chance.choice((1, 2, 2)))
        node = max(
            drawn,
            key=lambda it: (
                sum(outlook.would_vote(v, self._state(it).log) for v in self._run.nodes)
                > len(self._run.nodes) // 2
            ),
        )
        term = self._next_term() if self._happens(0.9) else 0
        self._elect(node, term, is_counted=self._happens(0.85))
        if self._driver.leads(node) and self._happens(0.7):
            is_change = self._happens(0.5 * self._weight(ChangeRequest))
            self._change(node) if is_change else self._cause(node, ClientRequest)

    def _stand(self) -> None:
        """A candidate whose requests are delayed."""
        node = self._chance.choice(self._run.nodes)
        self._driver.stand(node, self.order(node), self._chance.choice((0, self._next_term())))

    def _finish_election(self) -> None:
        node = self._chance.choice(self._outlook.candidates())
        self._driver.ask(node, self.order(node), is_patient=self._is_patient())

    def request(self) -> None:
        """A command for a leader."""
        if (leader := self._leader()) is not None:
            self._cause(leader, ClientRequest)

    def _commit(self, leader: NodeId | None = None, without: NodeId | None = None) -> None:
        if (leader := leader or self._leader()) is None:
            return
        state = self._state(leader)
        is_old = state.log.last_term < state.current_term
        if state.commit_index >= state.log.last_index or (is_old and self._happens(0.7)):
            self._cause(leader, ClientRequest)
        followers = [each for each in self.order(leader) if each != without]
        self._driver.commit(leader, followers, self._state(leader).log.last_index)

    def _replicate(self) -> None:
        """Some steps of a leader with one follower."""
        if (leader := self._leader()) is None or not (followers := self.order(leader)):
            return
        driver, follower = self._driver, self._chance.choice(followers)
        last = self._state(leader).log.last_index
        if self._happens(0.5):
            driver.replicate(leader, follower, last - self._happens(0.25))
        else:
            end = driver.now + self._chance.randint(1, 6)
            driver.talk(leader, follower, lambda: driver.now >= end)

    def _inform(self) -> None:
        if (leader := self._leader()) is not None and (followers := self.order(leader)):
            index = self._state(leader).commit_index
            self._driver.inform(leader, self._chance.choice(followers), index)

    def _victim(self) -> NodeId:
        culprit = self._outlook.judge.culprit
        return culprit if culprit and self._happens(0.4) else self._chance.choice(self._run.nodes)

    def _restart(self) -> None:
        node = self._victim()
        if node in self._driver.slow and self._happens(0.3):
            self._driver.write(node)
        self._driver.occur(node, Restart())

    def _compact(self) -> None:
        self._cause((self._happens(0.5) and self._leader()) or self._victim(), Compact)

    def _change(self, leader: NodeId | None = None, removed: NodeId | None = None) -> None:
        if (leader := leader or self._leader()) is None:
            return
        members = last_members(self._state(leader).log)
        others = sorted(members.voters - {leader})
        if others and self._happens(0.8 if removed else 0.5):
            goal = Members(members.voters - {removed or self._chance.choice(others)})
            self._driver.occur(leader, self._towards(leader, goal))
        else:
            self._cause(leader, ChangeRequest)

    def _towards(self, leader: NodeId, goal: Members) -> ChangeRequest:
        return change_towards(goal, self._state(leader).log, self._features)

    def _secede(self) -> None:
        """Changes towards a few voters, each of which as few servers as possible learn of."""
        if (leader := self._leader()) is None:
            return
        least = int(disk_of(self._state(leader)) is not None)
        order = self.order(leader)
        goal = Members(frozenset({leader, *order[: self._chance.randint(least, 1)]}))
        for _ in range(self._chance.randint(1, 4)):
            if not self._driver.leads(leader) or last_members(self._state(leader).log) == goal:
                return
            self._driver.occur(leader, self._towards(leader, goal))
            if self._happens(0.8):
                self._driver.commit(leader, order, self._state(leader).log.last_index)

    def _transfer(self, target: NodeId | None = None) -> None:
        driver = self._driver
        if (leader := self._leader()) is None or not (others := driver.others(leader)):
            return
        heir = target if target and target in others else self._chance.choice(others)
        driver.occur(leader, TransferRequest(heir))
        term = self._state(leader).current_term
        driver.talk(leader, heir, lambda: self._state(heir).current_term > term)
        if self._happens(0.8):
            driver.ask(heir, self.order(heir), is_patient=False)

    def _begin_read(self, leader: NodeId | None = None, without: NodeId | None = None) -> None:
        """A round that some followers answer. The answers may stay under way."""
        driver = self._driver
        if (leader := leader or self._leader()) is None:
            return
        start, is_late = driver.now, self._happens(0.5)
        driver.occur(leader, ReadRequest(0))
        if self._happens(0.5):
            driver.occur(leader, HeartbeatTimeout())
        followers = [each for each in self.order(leader) if each != without]
        kept = (*OF_ELECTIONS, AppendEntriesReply) if is_late else OF_ELECTIONS
        for follower in followers[: self._chance.randint(1, len(self._run.nodes))]:
            driver.exchange(leader, follower, start, without=kept)

    def _fire_timer(self) -> None:
        self._cause(self._victim(), self._chance.choice((*KINDS["timer"], *KINDS["timeout"])))

    # --- repeating the misbehaviour ------------------------------------------------------------

    def _recent(self) -> list[SentMessage[M]]:
        return [*self._run.pending[-RECENT:], *self._run.delivered[-RECENT:]]

    def _repeat_message(self) -> None:
        if recent := self._recent():
            self._spread(RunMove(0, None, self._chance.choice(recent)))

    def _provoke(self) -> None:
        """A step in a situation in which the rule was broken before."""
        run = self._run
        events = filter(None, self._triggers.values())
        moves = [RunMove[M](each.link[1], None, each) for each in self._recent()]
        moves += [RunMove(node, event) for event in dict.fromkeys(events) for node in run.nodes]
        self._chance.shuffle(moves)
        for move in moves:
            if trigger_of(self._driver, move) in self._triggers:
                self._spread(move)
                return

    def _spread(self, move: RunMove[M]) -> None:
        """Take a move, and let some of its messages arrive."""
        driver, start = self._driver, self._driver.now
        if move.sending is not None:
            driver.deliver(move.sending)
        elif move.event is not None:
            driver.occur(move.node, move.event)
        for _ in range(self._chance.choice((0, 1, 1, 2, 3))):
            if caused := [each for each in self._run.pending if each.origin >= start]:
                driver.deliver(self._chance.choice(caused))


def stressed_by(rules: Iterable[str], guides: Iterable[Guide]) -> frozenset[object]:
    """The classes of the events that matter to ``rules``, and the properties that these protect."""
    groups = (RULES_BY_ID[each].group for each in rules if each in RULES_BY_ID)
    stressed: set[object] = {WriteCompleted, *map(_EVENTS.get, groups)}
    for guide in guides:
        stressed |= {guide.violates, *(type(cue.event) for cue in guide.cues)}
    return frozenset(stressed)


def trigger_of(driver: GoalDriver[M], move: RunMove[M]) -> Hashable:
    """The situation of ``move``, whatever is pending."""
    event = move.event if move.sending is None else move.sending.arrival
    assert event is not None
    return situation_of(stance_at(driver.run, move.node), driver.state(move.node), event)[:4]
