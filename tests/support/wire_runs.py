"""Wires from runs of the core, of its mutants, and of the most general server.

A run is a sequence of atomic steps. Its wire is what threads would make of it: requests leave late,
calls begin early and end late, and commands are applied late.
"""

from bisect import bisect
from collections import defaultdict
from dataclasses import dataclass, field
from functools import cache
from itertools import accumulate, count
from math import log
from operator import itemgetter

from model_check.kernel.actions import Deliver, Occur
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    Candidate,
    ChangeRequest,
    ClientRequest,
    Compact,
    ElectionTimeout,
    Follower,
    HeartbeatTimeout,
    InstallSnapshot,
    Leader,
    PreVote,
    PreVoteReply,
    RequestVote,
    RequestVoteReply,
    Restart,
    TransferRequest,
)
from raft_ref.disk import WriteCompleted
from tests.support.wire_dialects import PAPER

REQUESTS_OF = {
    RequestVoteReply: (RequestVote,),
    PreVoteReply: (PreVote,),
    AppendEntriesReply: (AppendEntries, InstallSnapshot),
}
WEIGHTS = {
    ElectionTimeout: 0.35,
    Restart: 0.12,
    TransferRequest: 0.1,
    ChangeRequest: 0.3,
    ClientRequest: 2,
    Compact: 4,
    HeartbeatTimeout: 2,
    WriteCompleted: 10,
}


@dataclass(eq=False)
class Sent:
    """A request, and the steps at which things happened to it."""

    message: object
    life: int
    built: int
    calls: list = field(default_factory=list)


@dataclass(eq=False)
class Call:
    sent: Sent
    life: int
    step: int
    reply: object = None
    answered: int = 0
    returns: dict = field(default_factory=dict)
    """The step of the reply's first arrival in each life of the sender."""


@cache
def _limits(*kinds):
    return tuple(accumulate(WEIGHTS.get(each, 0.5) for each in kinds))


def end_of(request):
    if isinstance(request, InstallSnapshot):
        return request.last_included_index
    return request.prev_log_index + len(request.entries)


def _is_snapshot_since(call, term):
    return isinstance(call.sent.message, InstallSnapshot) and call.sent.message.term >= term


class Run:
    """A cluster whose messages are paired into calls."""

    def __init__(self, node, bounds=None):
        self.node, self.bounds, self.now = node, bounds, 0
        self.is_async = bounds is not None and bounds.disk == "async"
        self.servers = range(1, node.count + 1)
        self.states = {server: node.initial(server) for server in self.servers}
        self.life = {server: server for server in self.servers}
        self.lives = {server: (server, 0) for server in self.servers}
        """By life: its server and its first step."""
        self.sent, self.applied, self.flying = [], [], []
        self.calls = defaultdict(list)
        self.keeps_role = False

    def step(self, server, event, random, carried=None):
        outcomes = self.node.outcomes(server, self.states[server], event)
        if not outcomes or (outcome := self.outcome(outcomes, random)).failure:
            return
        self.now += 1
        if self.node.is_restart(event):
            self.life[server] = len(self.lives) + 1
            self.lives[self.life[server]] = server, self.now
            self.keeps_role |= not isinstance(outcome.state.role, Follower)
        direct = None
        if isinstance(carried, Sent):
            direct = self._call(carried)
        elif carried:
            carried.returns.setdefault(self.life[server], self.now)
        self.states[server] = outcome.state
        life = self.life[server]
        self.applied += [
            (self.now, life, each) for each in outcome.outputs if isinstance(each, Apply)
        ]
        for message in self.chosen(server, outcome.messages, random):
            if carrier := self.carrier(message, life, direct):
                self.flying.append((message, carrier))

    def carrier(self, message, life, direct):
        """The request that a message is, or the call that it ends."""
        if type(message) in REQUESTS_OF:
            return self._answered(message, direct)
        self.sent.append(sent := Sent(message, life, self.now))
        return sent

    def outcome(self, outcomes, random):
        return outcomes[0]

    def chosen(self, server, messages, random):
        return messages

    def _call(self, sent):
        receiver = sent.message.destination
        call = Call(sent, self.life[receiver], self.now)
        sent.calls.append(call)
        self.calls[receiver, sent.message.source].append(call)
        return call

    def _answered(self, reply, direct):
        """The call that a reply ends. One that waited for a disk, or that the most general server
        sends unasked, belongs to an earlier request, which may be delivered again."""
        kinds, life = REQUESTS_OF[type(reply)], self.life[reply.source]
        request = direct and direct.reply is None and direct.sent.message
        is_direct = isinstance(request, kinds) and request.source == reply.destination
        if is_direct and self.answers_at_once:
            call = direct
        else:
            calls = self.calls[reply.source, reply.destination]
            fitting = [each for each in calls if isinstance(each.sent.message, kinds)]
            is_yes = getattr(reply, "success", False) or getattr(reply, "vote_granted", False)
            fitting = [
                each for each in fitting if each.sent.message.term == reply.term or not is_yes
            ]
            if not is_yes:  # any reply in the term of a snapshot would accept it
                fitting = [each for each in fitting if not _is_snapshot_since(each, reply.term)]
            if getattr(reply, "success", False):
                exact = [each for each in fitting if end_of(each.sent.message) == reply.match_index]
                fitting = exact or (fitting if self.is_async else [])
            if not fitting:
                return None
            unanswered = (each for each in fitting if each.reply is None and each.life == life)
            call = next(unanswered, None) or self._call(fitting[-1].sent)
        call.reply, call.answered = reply, self.now
        return call

    @property
    def answers_at_once(self):
        return not self.is_async

    def deliver(self, message, carrier, random):
        self.step(*self.node.arrival(message), random, carrier)

    def follow(self, actions, random):
        for action in actions:
            if isinstance(action, Occur):
                self.step(action.node, action.event, random)
            elif isinstance(action, Deliver) and action.message in (latest := dict(self.flying)):
                self.deliver(action.message, latest[action.message], random)
        return self

    def walk(self, steps, random):
        """Most messages arrive soon; some arrive much later, twice or never. At times a server
        hears nothing, and falls behind."""
        deaf = None
        for step in range(steps):
            if step % 40 == 0:
                deaf = random.choice([None, None, *self.servers]) if self.servers[2:] else None
            if self.flying and random.random() < 0.7:
                at = -1 - int(random.expovariate(0.4)) % len(self.flying)
                flying = self.flying[at] if random.random() < 0.1 else self.flying.pop(at)
                if flying[0].destination != deaf:
                    self.deliver(*flying, random)
                continue
            server = random.choice(self.servers)
            events = (*self.node.events(server, self.states[server]), None)
            limits = _limits(*map(type, events))
            event = events[bisect(limits, random.random() * limits[-1])]
            if event and server != deaf:
                self.step(server, event, random)
        return self

    def wire(self, dialect=PAPER, random=None, lag=0):
        """The records. Moments are moved by about ``lag`` steps, as far as their causes allow."""
        timed, numbers, items = [], count(1), {}

        def drift():
            """Half of the moments stay; the others move by an exponential distribution."""
            chance = 1 - random.random() if lag else 1
            return -lag * log(2 * chance) if chance < 0.5 else 0

        declared = {
            "async_disk": self.is_async,
            "async_snapshots": False,
            "keeps_role": self.keeps_role,
        }
        for life, (server, step) in self.lives.items():
            name = dialect.server(server)
            timed.append((step - 0.45, {"e": "down", "server": name}))
            timed.append((step - 0.44, {"e": "up", "server": name, "life": life} | declared))
        for sent in self.sent:
            number, message = next(numbers), sent.message
            first = min((call.step for call in sent.calls), default=self.now + 9)
            left = min(sent.built + 0.2 + drift(), first - 0.3)
            method, value = dialect.request(message, items)
            to = dialect.server(message.destination)
            timed.append(
                (
                    left,
                    {
                        "e": "send",
                        "id": number,
                        "life": sent.life,
                        "to": to,
                        "method": method,
                        "v": value,
                    },
                )
            )
            for call in sent.calls:
                key, earliest = next(numbers), max(left, self.lives[call.life][1] - 0.44) + 0.01
                arrival = {"e": "deliver", "id": number, "call": key, "life": call.life}
                timed.append((max(call.step - 0.1 - drift(), earliest), arrival))
                if call.reply is None:
                    continue
                back = min(call.returns.values(), default=self.now + 9)
                done = min(call.answered + 0.1 + drift(), back - 0.3)
                timed.append(
                    (
                        done,
                        {
                            "e": "handled",
                            "call": key,
                            "v": dialect.reply(message, call.reply, end_of),
                        },
                    )
                )
                for life, step in call.returns.items():
                    earliest = max(done, self.lives[life][1] - 0.44) + 0.01
                    timed.append(
                        (max(step - 0.1 - drift(), earliest), {"e": "return", "call": key})
                    )
        latest = defaultdict(float)
        for step, life, applied in self.applied:
            latest[life] = max(latest[life], step + drift())
            timed.append((latest[life], {"e": "apply", "life": life, "v": dialect.apply(applied)}))
        timed.sort(key=itemgetter(0))
        written = [{"e": "item", "n": number, "v": value} for number, value in items.values()]
        return self._cluster(dialect) + written + [record for _, record in timed]

    def _cluster(self, dialect):
        if self.bounds is None or self.bounds.membership == "none":
            return []
        voters = list(map(dialect.server, self.servers[: self.bounds.voters]))
        new = {} if voters[1:] else {"bootstrap": 0}  # a sole voter sends no RequestVote
        return [{"e": "cluster", "voters": voters, "changes": f"on_{self.bounds.effective}"} | new]


_FURTHEST = {}
"""By the identity of some outcomes: those that get furthest, and all, which keeps it theirs."""


class GeneralRun(Run):
    """The most general server sends all that it may. This keeps a few of its messages. Unless
    ``asks_freely``, its RequestVotes are as ``spec/formats/wire_format.md`` assumes."""

    answers_at_once = False

    def __init__(self, node, *, asks_freely=False):
        super().__init__(node)
        self.asks_freely, self.stood_in = asks_freely, {}
        self.keeps_role = True  # even as a follower, it may resume a candidacy

    def outcome(self, outcomes, random):
        """Mostly one that gets on: by chance alone, hardly anything would be committed."""

        def progress(outcome):
            state = outcome.state
            size, vote = state.log.last_index, state.persistent.voted_for
            has_role = isinstance(state.role, Leader), isinstance(state.role, Candidate)
            return (
                has_role[0],
                state.last_applied,
                state.commit_index,
                size,
                bool(vote),
                has_role[1],
            )

        if id(outcomes) not in _FURTHEST:
            most = max(map(progress, outcomes))
            _FURTHEST[id(outcomes)] = (
                [each for each in outcomes if progress(each) == most],
                outcomes,
            )
        return random.choice(outcomes if random.random() < 0.15 else _FURTHEST[id(outcomes)][0])

    def chosen(self, server, messages, random):
        state, life = self.states[server], self.life[server]

        def is_assumed(request):
            end = state.log.last_index, state.log.last_term
            return self.asks_freely or (
                isinstance(state.role, Candidate)
                and (request.last_log_index, request.last_log_term) == end
                and self.stood_in.setdefault((server, request.term), life) == life
            )

        kept = [each for each in messages if not isinstance(each, RequestVote) or is_assumed(each)]
        if random.random() < 0.8:  # by chance alone, hardly anything would be committed
            kept = [each for each in kept if _gets_on(each, state)] or kept
        return random.sample(kept, min(len(kept), random.choice([1, 2, 2])))


def _gets_on(message, state):
    """Whether a message says all that its sender could say."""
    match message:
        case RequestVote():
            return isinstance(state.role, Candidate)
        case AppendEntries():
            is_whole = end_of(message) == state.log.last_index
            return is_whole and message.leader_commit == state.commit_index
        case AppendEntriesReply():
            return message.match_index == state.log.last_index
    return isinstance(message, InstallSnapshot | RequestVoteReply)
