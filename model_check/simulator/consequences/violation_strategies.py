"""Strategies that try to make a buggy Raft cluster violate a safety property.

While `strategies` prepares states, these strategies try to lose a committed entry, to elect two
leaders in one term, or to get a stale read. They use only faults that Raft must tolerate, so they
fail on correct servers.

They act through a `GoalDriver`, which silently gives up a goal that is out of reach. The base class
has the helpers: ``_estimator`` says who lacks a commit or could win an election, ``_weight`` is
high for the events that matter to the bug, and ``_trigger_bug`` repeats a step that has shown the
bug.
"""

from collections.abc import Callable, Iterator

from model_check.simulator.consequences.risk import durable
from model_check.simulator.consequences.strategies import Strategies
from model_check.simulator.goals import ELECTION_MESSAGES, content
from model_check.simulator.run import NEW_COMMAND
from model_check.simulator.servers import RoutedMessage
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


class ViolationStrategies[MessageT: RoutedMessage](Strategies[MessageT]):
    """Adds the attempts at a violation to the strategies that only set up a state."""

    def play_any(self) -> None:
        """Play one strategy of either kind, drawn by weight."""
        weights, strategies = zip(*self._preparations(), *self._violation_attempts(), strict=True)
        self._chance.choices(strategies, weights)[0]()

    def attempt_violation(self) -> None:
        """Play one strategy that aims at a violation, drawn by weight."""
        weights, strategies = zip(*self._violation_attempts(), strict=True)
        self._chance.choices(strategies, weights)[0]()

    def _violation_attempts(self) -> Iterator[tuple[float, Callable[[], None]]]:
        """Yield each strategy that aims at a violation, after its weight in the current state.

        A strategy that is about to succeed gets most of the weight. For example, if a server that
        lacks a committed entry could get all the votes it needs, electing it weighs 40, not 2.
        """
        estimator = self._estimator
        missing_votes = min(estimator.votes_needed_to_lose_commit().values(), default=None)
        terms = [self._state(leader).current_term for leader in estimator.leaders()]
        election_weight = 3 if "ElectionSafety" in self._stressed else 0.5
        yield 40 if missing_votes == 0 else 2, self._elect_incomplete_log
        yield 2, self._commit_then_lose
        yield 3 * self._weight(Restart) * self._weight(WriteCompleted), self._lose_commit_by_crash
        yield 4 * self._weight(ChangeRequest), self._lose_commit_by_disjoint_quorums
        yield (
            6 if estimator.forgotten_votes(after_crash=True) else election_weight,
            self._elect_again_in_term,
        )
        yield election_weight, self._elect_two_candidates
        # A repeated term means two leaders in one term, which can now commit different entries.
        yield 40 if len({*terms}) < len(terms) else max(1, len(terms)), self._commit_everywhere
        yield 6 * self._weight(ReadRequest), self._read_when_deposed

    def _elect_incomplete_log(self) -> None:
        """Try to elect a server that lacks a committed entry, preferably the server that is fewest
        votes short. Servers that hold the entry only in memory are restarted first."""
        estimator = self._estimator
        driver = self._driver
        if not (missing_votes := estimator.votes_needed_to_lose_commit()):
            self._commit()
            return
        node = min(
            missing_votes, key=lambda server: missing_votes[server] + 1.5 * self._chance.random()
        )
        # The server lacks the entry only on its disk, and is still short of votes.
        if (
            not estimator.lacks_commit(self._state(node).log)
            and missing_votes[node]
            and self._happens(0.7)
        ):
            # The server requests votes with a log that the restart below will shorten.
            self._elect(node, self._next_term(), delivers_votes=False)
        if node in estimator.candidates() and estimator.lacks_commit(self._state(node).log):
            driver.ask(node, self.order(node), is_patient=self._voters_time_out())
        term = self._next_term()
        for server in self._run.nodes:
            state = self._state(server)
            is_in_memory = not estimator.lacks_commit(state.log)
            forgets = is_in_memory and estimator.lacks_commit(durable(state).log)
            if forgets or self._happens(0.3 * self._weight(Restart)):
                # Aim at the same term again, so that votes for the longer log can still count.
                if server == node and state.voted_for == node:
                    term = state.current_term
                driver.occur(server, Restart())
        if self._happens(0.3 * self._weight(TransferRequest)):
            self._transfer(node)
        else:
            self._elect(node, term)

    def _commit_then_lose(self) -> None:
        """Commit an entry, perhaps trigger the bug, and try to elect a server without the entry."""
        if not self._estimator.leaders():
            self._change_leader()
        # Start an election now: after the commit, a server without the entry would get no
        # pre-votes.
        if self._happens(0.3):
            self._start_election()
        self._commit()
        if self._happens(0.5):
            self._trigger_bug()
        self._elect_incomplete_log()

    def _lose_commit_by_crash(self) -> None:
        """Commit an entry that a follower with a slow disk holds only in memory. Then restart that
        follower, and try to elect a server without the entry."""
        driver = self._driver
        if not self._estimator.leaders():
            self._change_leader()
        if (leader := self._draw_leader()) is None or not (followers := self.order(leader)):
            return
        slow_follower = self._chance.choice(followers)
        if self._happens(0.6):
            driver.talk(leader, slow_follower, lambda: False)
            driver.flush(slow_follower)
        driver.slow = {*driver.slow, slow_follower}
        self._cause_event(leader, ClientRequest)
        self._commit(leader, without=slow_follower if self._happens(0.5) else None)
        driver.replicate(leader, slow_follower, self._state(leader).commit_index)
        self._elect_incomplete_log()

    def _lose_commit_by_disjoint_quorums(self) -> None:
        """Let two successive leaders remove each other, neither knowing of the other's change. The
        second leader commits; then try to elect a server that lacks this commit."""
        driver = self._driver
        if not self._estimator.leaders():
            self._change_leader()
        if (first := self._draw_leader()) is None or not (others := self.order(first)):
            return
        second = self._chance.choice(others)
        self._change_members(first, removed=second)
        self._elect(second, self._next_term(), without=first)
        if driver.leads(second):
            self._change_members(second, removed=first)
            self._commit(second, without=first)
        self._elect_incomplete_log()

    def _elect_again_in_term(self) -> None:
        """Try to elect a second server in a term in which votes were already granted, preferably a
        term with a vote that its voter has forgotten or would forget in a crash."""
        driver = self._driver
        estimator = self._estimator
        if not (estimator.history.leaders or estimator.history.votes):
            self._change_leader()
        votes = estimator.forgotten_votes(after_crash=True) or sorted(estimator.history.votes)[-3:]
        if not votes:
            return
        term, _, first = self._chance.choice(votes)
        if first in estimator.candidates():
            driver.ask(first, self.order(first))
        self._make_voters_forget(term)
        others = driver.others(first)
        candidates = [
            node for node in estimator.candidates() if self._state(node).current_term == term
        ]
        behind = [node for node in others if self._state(node).current_term < term]
        second = self._chance.choice(candidates or behind or others or [first])
        if second not in candidates:
            driver.start_election(second, self.order(second), term)
        driver.ask(second, self.order(second))

    def _elect_two_candidates(self) -> None:
        """Start two elections in one term. The candidates collect votes one after the other, and in
        between the voters get a chance to forget their votes."""
        driver = self._driver
        term = self._next_term()
        pair = self._chance.sample(self._run.nodes, min(2, len(self._run.nodes)))
        for node in pair:
            if driver.leads(node):
                self._depose(node)
            driver.start_election(
                node, [voter for voter in self.order(node) if voter not in pair], term
            )
        # The sort makes the first candidate ask its rival last.
        driver.ask(pair[0], sorted(self.order(pair[0]), key=pair.count))
        self._make_voters_forget(term)
        driver.ask(pair[-1], self.order(pair[-1]))

    def _make_voters_forget(self, term: Term) -> None:
        """Try to make the voters of ``term`` forget their votes, by the bug or by restarts.

        A voter that would lose its vote in a crash is restarted; a leader only half of the time. A
        voter with a stored vote is restarted less often, in case the bug is in the restart itself.
        """
        driver = self._driver
        estimator = self._estimator
        if self._happens(0.3):
            self._trigger_bug()
        for vote in sorted(estimator.history.votes):
            if vote.term != term or vote in estimator.forgotten_votes(after_crash=False):
                continue
            if vote not in estimator.forgotten_votes(after_crash=True):
                share = 0.2 if driver.leads(vote.voter) else 0.8
                if not self._happens(share * self._weight(Restart)):
                    continue
                # Let the crash fall in the middle of the writes for a later term.
                if self._happens(0.3):
                    driver.flush(vote.voter)
                    driver.occur(vote.voter, ElectionTimeout())
                    driver.write(vote.voter)
            elif driver.leads(vote.voter) and self._happens(0.5):
                continue
            driver.occur(vote.voter, Restart())

    def _commit_everywhere(self) -> None:
        """Let every server that believes it leads commit its log, and tell up to two followers. Two
        leaders may then have committed different commands at one index."""
        driver = self._driver
        leaders = self._estimator.leaders()
        if self._happens(0.7):
            for leader in leaders:
                driver.occur(leader, NEW_COMMAND)
        for leader in leaders:
            driver.commit(leader, self.order(leader), self._state(leader).log.last_index)
        for leader in leaders:
            followers = self.order(leader)
            if self._happens(0.5):
                followers.reverse()
            for follower in followers[:2]:
                driver.inform(leader, follower, self._state(leader).commit_index)

    def _read_when_deposed(self) -> None:
        """Try to get a stale read from a leader that has missed a newer leader's commit. Old
        replies are delivered to it, since it may take them as proof that it still leads."""
        estimator = self._estimator
        driver = self._driver
        if not estimator.leaders():
            self._change_leader()
        leader = (estimator.leaders() or [self._draw_server()])[0]
        if self._state(leader).commit_index >= estimator.history.committed.last:
            self._commit_behind_leader(leader)
        term = self._state(leader).current_term
        start = driver.now
        behind = [node for node in driver.others(leader) if self._state(node).current_term <= term]
        reader = leader if self._happens(0.85) else self._draw_server()
        if "follower_reads" in self._features and behind and self._happens(0.5):
            reader = self._chance.choice(behind)
        driver.occur(reader, ReadRequest(0))
        if reader != leader:
            driver.exchange(reader, leader, start, without=ELECTION_MESSAGES)
        old_messages = [sent for sent in self._recent_messages() if sent.link[1] == leader]
        # An old request may start a round again, which its old answers then confirm.
        for kind in (ReadIndex, AppendEntriesReply) if self._happens(0.7) else ():
            for sent in old_messages:
                if isinstance(message := content(sent), kind) and message.term <= term:
                    driver.deliver(sent)
        driver.occur(reader, ReadRequest(0))
        for other in dict.fromkeys([leader, *self.order(reader)]):
            driver.exchange(reader, other, start, without=ELECTION_MESSAGES)

    def _commit_behind_leader(self, leader: NodeId) -> None:
        """Let a newer leader commit an entry without ``leader`` noticing.

        If the newer leader must be elected first, ``leader`` mostly begins a read just before, so
        that there are replies to deliver late.
        """
        driver = self._driver
        others = self._driver.others(leader)
        if not others:
            return
        newer_leaders = self._estimator.leaders()[1:]
        successor = newer_leaders[-1] if newer_leaders else self._chance.choice(others)
        if not newer_leaders:
            if self._happens(0.8):
                self._commit(leader)
            driver.replicate(leader, successor, self._state(leader).log.last_index)
            if self._happens(0.8):
                self._begin_read(leader, without=successor)
            self._elect(successor, self._next_term(), without=leader)
        if driver.leads(successor):
            self._commit(successor, without=leader)
