"""The explorer's outlook agrees with a search that only calls the core's ``step``."""

import random
from collections.abc import Iterator
from functools import cache
from itertools import permutations

import pytest

from model_check.explorer.address import RunAddress, parse_address
from model_check.explorer.moves import Move
from model_check.explorer.outlook import Outlook, outlook
from model_check.explorer.run import LivePosition, after
from model_check.explorer.scenarios import SCENARIOS
from model_check.explorer.stories import Story
from raft_ref import (
    ClientRequest,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    NodeState,
    Receive,
    Send,
    step,
)
from raft_ref.election import adopt_term
from tests.support.explorer import PAGES, position_of
from tests.support.sizes import sized

Servers = tuple[NodeState, ...]


def terms_of(state: NodeState) -> tuple[int, ...]:
    return tuple(entry.term for entry in state.log.entries)


class Search:
    """The continuations of a position. A new request is answered at once, or never."""

    def __init__(self, position: LivePosition) -> None:
        self.start, network = position.servers, position.system.network
        self.names = range(1, len(self.start) + 1)
        self.old = [each for own in position.state.in_flight for each in network.messages(own)]
        config = cache(position.subject.setup.bounds.config)
        self.step = cache(lambda server, state, event: step(config(server), state, event))

    def take(self, servers: Servers, server: int, event) -> tuple[Servers, list]:
        taken = self.step(server, servers[server - 1], event)
        sent = [each.message for each in taken.outputs if isinstance(each, Send)]
        return (*servers[: server - 1], taken.state, *servers[server:]), sent

    def exchange(self, servers: Servers, message) -> Servers:
        servers, replies = self.take(servers, message.destination, Receive(message))
        for reply in replies:
            if reply.destination == message.source:
                servers, _ = self.take(servers, reply.destination, Receive(reply))
        return servers

    def elect(self, servers: Servers, server: int, deaf: int = 0) -> Servers:
        """``server`` starts an election in a new term, and all but ``deaf`` answer."""
        own = adopt_term(servers[server - 1], max(each.current_term for each in servers) + 1).state
        servers = (*servers[: server - 1], own, *servers[server:])
        servers, requests = self.take(servers, server, ElectionTimeout())
        for request in requests:
            if request.destination != deaf:
                servers = self.exchange(servers, request)
        return servers

    def winners(self, servers: Servers) -> tuple[int, ...]:
        roles = {each: self.elect(servers, each)[each - 1].role for each in self.names}
        return tuple(each for each, role in roles.items() if isinstance(role, Leader))

    def following(self, servers: Servers) -> Iterator[Servers]:
        for message in self.old:
            if message.term >= servers[message.destination - 1].current_term:
                yield self.exchange(servers, message)
        for server, deaf in permutations(self.names, 2):
            if deaf == server % len(servers) + 1 or len(servers) <= 3:
                yield self.elect(servers, server, deaf)
        for server, state in enumerate(servers, start=1):
            if isinstance(state.role, Leader):
                yield self.take(servers, server, ClientRequest("new"))[0]
                sent, requests = self.take(servers, server, HeartbeatTimeout())
                yield from (self.exchange(sent, request) for request in requests)

    def kept(self, depth: int) -> int:
        """The number of entries that every winner has, after up to ``depth`` moves."""
        seen = frontier = {self.start}
        for _ in range(depth):
            frontier = {each for servers in frontier for each in self.following(servers)} - seen
            seen = seen | frontier
        by_logs = {tuple(map(terms_of, servers)): servers for servers in seen}
        won = {
            logs[each - 1] for logs, servers in by_logs.items() for each in self.winners(servers)
        }
        columns = [len(set(terms)) == 1 for terms in zip(*won, strict=False)]
        return [*columns, False].index(False)


def random_run(cluster: str, seed: int, length: int) -> Iterator[LivePosition]:
    """Leaders change often. A message arrives at once, or stays in flight for long."""
    chance, position = random.Random(seed), position_of(cluster)  # noqa: S311
    words = ["timeout", "timeout", "request", "request", "heartbeat", "restart", "deliver"]
    words += ["change"] * 4 * ("membership" in cluster)
    changes = "12", "123", "23", "234", "1234", "123plus4", "123to234", "123to12"
    due: list[Move] = []
    while position.number < length:
        word, servers = chance.choice(words), dict(enumerate(position.servers, start=1))
        leaders = [each for each, state in servers.items() if isinstance(state.role, Leader)]
        if word == "deliver":
            move = Move(word, chance.randint(0, len(position.messages)))
        elif word == "timeout":
            move = Move(word, chance.choice([*servers]))
        else:
            argument = {"request": "v1", "change": chance.choice(changes)}.get(word, "")
            move = Move(word, chance.choice(leaders or [0]), argument)
        if following := after(position, due.pop() if due else move):
            yield (position := following)
            sent = (each for each in position.messages if each.last_sent == position.number)
            due += [Move("deliver", each.number) for each in sent if chance.random() < 0.7]


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "label", "winners", "kept"),
    [
        ("figure-8", "(a)", (1, 2, 3, 4, 5), 1),
        ("figure-8", "(b)", (1, 2, 5), 1),
        ("figure-8", "(c)", (1, 2, 3, 5), 1),
        ("figure-8", "(d)", (1, 2, 3, 4, 5), 2),
        ("figure-8", "(e)", (1, 2, 3), 3),
        ("late-commit", "choosable", (1, 2, 3, 4, 5), 1),
        ("late-commit", "elected", (1, 2, 3, 4, 5), 1),
        ("late-commit", "committed", (1, 2, 3), 2),
    ],
)
def test_the_outlook_of_a_scenario(name, label, winners, kept) -> None:
    position = PAGES.page(SCENARIOS[name].address_at(label)).here
    search = Search(position)
    assert outlook(position) == Outlook(winners, kept)
    assert (search.winners(position.servers), search.kept(depth=2)) == (winners, kept)


@pytest.mark.expensive
def test_a_request_that_needs_a_deposed_leader_to_fit_endangers_nothing() -> None:
    """In Figure 8 (d), S4 could store S1's entry of term 4 only after its entry of term 2."""
    position = PAGES.page(PAGES.opened("figure-8")).positions[53]
    assert [terms_of(each) for each in position.servers] == [(1, 3), (1, 3), (1, 2), (1,), (1, 3)]
    assert outlook(position) == Outlook((1, 2, 5), 2)
    assert Search(position).kept(depth=2) == 2


@pytest.mark.expensive
@pytest.mark.parametrize("name", ["figure-7", "figure-8", "late-commit"])
def test_the_outlook_is_complete_throughout_a_scenario(name: str) -> None:
    address = PAGES.opened(name)
    for run in (address.run, *address.branches):
        positions = PAGES.page(RunAddress(cluster=address.cluster, run=run)).positions
        assert all(outlook(each).is_complete for each in positions)


def test_a_leader_without_an_entry_endangers_it_before_it_could_win_again() -> None:
    """Figure 8 (c), but S5 still leads term 3, and has no entry of it yet."""
    story = Story(parse_address("servers=5").cluster)
    story.moves = next(iter(SCENARIOS["figure-8"].captions))
    story.do("restart", 1)
    story.elect(5, term=3, voters="34")
    story.elect(1, term=4, voters="23")
    story.repair(1, "3")
    position = story.position
    assert [terms_of(each) for each in position.servers] == [(1, 2)] * 3 + [(1,)] * 2
    search = Search(position)
    assert outlook(position) == Outlook((1, 2, 3), 1)
    assert (search.kept(depth=0), search.kept(depth=1)) == (2, 1)


@pytest.mark.expensive
def test_no_claim_is_made_where_a_leader_with_the_entry_can_make_a_voter_accept_a_rival() -> None:
    """S1 may replace the entry of term 5 at S4 by that of term 3. Then S3 and S4 elect S5."""
    story = Story(parse_address("servers=5&max_entries=1").cluster)
    story.elect(2, term=1, voters="13")
    story.request(2)
    story.send(2, "1345")
    for leader, term, receivers in ((1, 2, "4"), (1, 3, ""), (5, 4, ""), (4, 5, "")):
        story.elect(leader, term, "23")
        if term == 5:
            story.repair(leader, "23")
        story.request(leader)
        story.send(leader, receivers)
        story.do("restart", leader)
    story.elect(1, term=6, voters="23")
    story.request(1)
    story.repair(1, "2")
    logs = [(1, 2, 3, 6), (1, 2, 3, 6), (1, 2), (1, 2, 5), (1, 4)]
    assert [terms_of(each) for each in story.position.servers] == logs
    assert outlook(story.position) == Outlook((1, 2, 4), 1, is_complete=False)
    assert (Search(story.position).kept(depth=1), Search(story.position).kept(depth=2)) == (2, 1)
    _, html = PAGES.answer(str(RunAddress(cluster=story.cluster, run=story.moves)), is_part=True)
    assert "at least entry 1" in html


@pytest.mark.expensive
@pytest.mark.parametrize("cluster", ["", "noop=on", "max_entries=2&network=once", "servers=4"])
def test_random_positions_agree_with_the_search(cluster: str) -> None:
    answers = set()
    for seed in range(sized(3, full=20)):
        for position in [*random_run(cluster, seed, 80)][19::15]:
            search, found = Search(position), outlook(position)
            assert found == Outlook(search.winners(position.servers), search.kept(depth=3))
            answers.add(found)
    assert len(answers) > 3


@pytest.mark.expensive
@pytest.mark.parametrize("cluster", ["", "servers=5", "pre_vote=on&check_quorum=on&window=2"])
def test_a_kept_entry_stays_and_every_committed_entry_is_kept(cluster: str) -> None:
    most = 0
    for seed in range(sized(4, full=40)):
        kept: tuple[int, ...] = ()
        for position in random_run(cluster, seed, 150):
            found = outlook(position)
            assert found.kept >= max(len(kept), *(each.commit_index for each in position.servers))
            (now,) = {terms_of(position.servers[each - 1])[: found.kept] for each in found.winners}
            assert now[: len(kept)] == kept
            kept, most = now, max(most, found.kept)
    assert most > 1


@pytest.mark.expensive
@pytest.mark.parametrize("changes", ["single", "joint", "single&effective=apply"])
def test_the_winners_follow_changes_of_the_members(changes: str) -> None:
    cluster, configurations = f"servers=4&voters=3&membership={changes}", set()
    for seed in range(sized(4, full=40)):
        for position in random_run(cluster, seed, 150):
            assert outlook(position) == Outlook(Search(position).winners(position.servers))
            configurations |= {each.log.members_at(each.commit_index) for each in position.servers}
    assert len(configurations) > 2


@pytest.mark.parametrize(
    ("query", "has_winners", "has_kept"),
    [
        ("", True, True),
        ("open=joint", True, False),
        ("open=snapshot", True, False),
        ("disk=async", True, False),
        ("network=fifo", True, False),
        ("initial_index=5", True, False),
        ("mutant=commit-by-half", False, False),
        ("without=VOTE-ONCE", False, False),
        ("open=ovsdb-votes-in-an-old-term", False, False),
    ],
)
def test_the_page_shows_only_what_is_computed(query, has_winners, has_kept) -> None:
    status, html = PAGES.answer(query, is_part=True)
    assert status == 200
    assert ("Could win an" in html, "Can no longer be lost" in html) == (has_winners, has_kept)
