"""The tactics that aim at a violated property. Each brings about what it needs for that."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from model_check.drive.consequences.hazards import durable
from model_check.drive.consequences.tactics import Tactics
from model_check.drive.goals import OF_ELECTIONS, content
from model_check.drive.run import NEW_COMMAND
from model_check.drive.servers import M
from raft_ref import (
    AppendEntriesReply,
    ChangeRequest,
    ClientRequest,
    ElectionTimeout,
    NodeId,
    ReadRequest,
    Restart,
    Term,
    TransferRequest,
)
from raft_ref.disk import WriteCompleted
from raft_ref.messages import ReadIndex


class Attacks(Tactics[M]):
    """All tactics. The nearer a state is to a violation, the likelier is an attempt at it."""

    def any(self) -> None:
        """One tactic, by the weights that the state gives them."""
        weights, tactics = zip(*self._preparations(), *self._attacks(), strict=True)
        self._chance.choices(tactics, weights)[0]()

    def attack(self) -> None:
        """One tactic that aims at a violation."""
        weights, tactics = zip(*self._attacks(), strict=True)
        self._chance.choices(tactics, weights)[0]()

    def _attacks(self) -> Iterator[tuple[float, Callable[[], None]]]:
        outlook = self._outlook
        missing = min(outlook.usurpers().values(), default=None)
        terms = [self._state(each).current_term for each in outlook.leaders()]
        rivals = 3 if "ElectionSafety" in self._stressed else 0.5
        yield 40 if missing == 0 else 2, self._usurp
        yield 2, self._commit_and_usurp
        yield 3 * self._weight(Restart) * self._weight(WriteCompleted), self._usurp_by_a_crash
        yield 4 * self._weight(ChangeRequest), self._usurp_by_other_members
        yield 6 if outlook.loose_votes(after_crash=True) else rivals, self._stand_in_a_led_term
        yield rivals, self._duel
        yield 40 if len({*terms}) < len(terms) else max(1, len(terms)), self._commit_everywhere
        yield 6 * self._weight(ReadRequest), self._read_when_deposed

    def _usurp(self) -> None:
        """Elect the server that lacks a committed entry and needs the fewest votes."""
        outlook, driver = self._outlook, self._driver
        if not (missing := outlook.usurpers()):
            self._commit()
            return
        node = min(missing, key=lambda each: missing[each] + 1.5 * self._chance.random())
        if not outlook.lacks(self._state(node).log) and missing[node] and self._happens(0.7):
            # It asks with a log that it is about to lose.
            self._elect(node, self._next_term(), is_counted=False)
        if node in outlook.candidates() and outlook.lacks(self._state(node).log):
            driver.ask(node, self.order(node), is_patient=self._is_patient())
        term = self._next_term()
        for each in self._run.nodes:
            state = self._state(each)
            forgets = outlook.lacks(durable(state).log) and not outlook.lacks(state.log)
            if forgets or self._happens(0.3 * self._weight(Restart)):
                if each == node and state.voted_for == node:
                    term = state.current_term
                driver.occur(each, Restart())
        if self._happens(0.3 * self._weight(TransferRequest)):
            self._transfer(node)
        else:
            self._elect(node, term)

    def _commit_and_usurp(self) -> None:
        if not self._outlook.leaders():
            self._change_leader()
        if self._happens(0.3):  # pre-votes would be refused later
            self._stand()
        self._commit()
        if self._happens(0.5):
            self._provoke()
        self._usurp()

    def _usurp_by_a_crash(self) -> None:
        """Let a follower hold a committed entry only in memory."""
        driver = self._driver
        if not self._outlook.leaders():
            self._change_leader()
        if (leader := self._leader()) is None or not (followers := self.order(leader)):
            return
        victim = self._chance.choice(followers)
        if self._happens(0.6):
            driver.talk(leader, victim, lambda: False)
            driver.flush(victim)
        driver.slow = {*driver.slow, victim}
        self._cause(leader, ClientRequest)
        self._commit(leader, without=victim if self._happens(0.5) else None)
        driver.replicate(leader, victim, self._state(leader).commit_index)
        self._usurp()

    def _usurp_by_other_members(self) -> None:
        """Let two leaders in turn change the members, each unknown to the other."""
        driver = self._driver
        if not self._outlook.leaders():
            self._change_leader()
        if (first := self._leader()) is None or not (others := self.order(first)):
            return
        second = self._chance.choice(others)
        self._change(first, removed=second)
        self._elect(second, self._next_term(), without=first)
        if driver.leads(second):
            self._change(second, removed=first)
            self._commit(second, without=first)
        self._usurp()

    def _stand_in_a_led_term(self) -> None:
        """Elect a second server in a term that has had a leader, or a vote that is forgotten."""
        driver, outlook = self._driver, self._outlook
        if not (outlook.judge.leaders or outlook.judge.votes):
            self._change_leader()
        votes = outlook.loose_votes(after_crash=True) or sorted(outlook.judge.votes)[-3:]
        if not votes:
            return
        term, _, first = self._chance.choice(votes)
        if first in outlook.candidates():
            driver.ask(first, self.order(first))
        self._disturb(term)
        others = driver.others(first)
        standing = [it for it in outlook.candidates() if self._state(it).current_term == term]
        behind = [each for each in others if self._state(each).current_term < term]
        second = self._chance.choice(standing or behind or others or [first])
        if second not in standing:
            driver.stand(second, self.order(second), term)
        driver.ask(second, self.order(second))

    def _duel(self) -> None:
        """Let two servers stand in one term, and then ask for votes, one after the other."""
        driver, term = self._driver, self._next_term()
        pair = self._chance.sample(self._run.nodes, min(2, len(self._run.nodes)))
        for node in pair:
            if driver.leads(node):
                self._depose(node)
            driver.stand(node, [each for each in self.order(node) if each not in pair], term)
        driver.ask(pair[0], sorted(self.order(pair[0]), key=pair.count))
        self._disturb(term)
        driver.ask(pair[-1], self.order(pair[-1]))

    def _disturb(self, term: Term) -> None:
        """Give the voters of a term an occasion to forget their votes."""
        driver, outlook = self._driver, self._outlook
        if self._happens(0.3):
            self._provoke()
        for vote in sorted(outlook.judge.votes):
            if vote.term != term or vote in outlook.loose_votes(after_crash=False):
                continue
            if vote not in outlook.loose_votes(after_crash=True):
                share = 0.2 if driver.leads(vote.voter) else 0.8
                if not self._happens(share * self._weight(Restart)):
                    continue
                if self._happens(0.3):  # in the middle of the writes of a later term
                    driver.flush(vote.voter)
                    driver.occur(vote.voter, ElectionTimeout())
                    driver.write(vote.voter)
            elif driver.leads(vote.voter) and self._happens(0.5):
                continue
            driver.occur(vote.voter, Restart())

    def _commit_everywhere(self) -> None:
        """Let each leader commit a command of its own, and tell some followers."""
        driver, leaders = self._driver, self._outlook.leaders()
        for leader in leaders if self._happens(0.7) else ():
            driver.occur(leader, NEW_COMMAND)
        for leader in leaders:
            driver.commit(leader, self.order(leader), self._state(leader).log.last_index)
        for leader in leaders:
            for follower in self.order(leader)[:: -1 if self._happens(0.5) else 1][:2]:
                driver.inform(leader, follower, self._state(leader).commit_index)

    def _read_when_deposed(self) -> None:
        """A read at a server that has missed a commit, with all answers that may confirm it."""
        outlook, driver = self._outlook, self._driver
        if not outlook.leaders():
            self._change_leader()
        leader = (outlook.leaders() or [self._victim()])[0]
        if self._state(leader).commit_index >= outlook.judge.committed.last:
            self._outdate(leader)
        term, start = self._state(leader).current_term, driver.now
        behind = [it for it in driver.others(leader) if self._state(it).current_term <= term]
        reader = leader if self._happens(0.85) else self._victim()
        if "follower_reads" in self._features and behind and self._happens(0.5):
            reader = self._chance.choice(behind)
        driver.occur(reader, ReadRequest(0))
        if reader != leader:
            driver.exchange(reader, leader, start, without=OF_ELECTIONS)
        old = [each for each in self._recent() if each.link[1] == leader]
        # An old request may start a round again, which its old answers then confirm.
        for kind in (ReadIndex, AppendEntriesReply) if self._happens(0.7) else ():
            for each in old:
                if isinstance(message := content(each), kind) and message.term <= term:
                    driver.deliver(each)
        driver.occur(reader, ReadRequest(0))
        for other in dict.fromkeys([leader, *self.order(reader)]):
            driver.exchange(reader, other, start, without=OF_ELECTIONS)

    def _outdate(self, leader: NodeId) -> None:
        """Let another leader commit, right after a round of ``leader`` that it has not seen."""
        driver, others = self._driver, self._driver.others(leader)
        if not others:
            return
        later = self._outlook.leaders()[1:]
        heir = later[-1] if later else self._chance.choice(others)
        if not later:
            if self._happens(0.8):
                self._commit(leader)
            driver.replicate(leader, heir, self._state(leader).log.last_index)
            if self._happens(0.8):
                self._begin_read(leader, without=heir)
            self._elect(heir, self._next_term(), without=leader)
        if driver.leads(heir):
            self._commit(heir, without=leader)
