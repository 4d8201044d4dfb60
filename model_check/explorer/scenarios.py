"""Runs to begin with. Each begins with empty servers, and the core takes every step of it.

To add one, write a function with the decorator `scenario`: the explorer and the site then list it.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property

from model_check.explorer.address import RunAddress, parse_address
from model_check.explorer.moves import Moves
from model_check.explorer.stories import Caption, Story


@dataclass(frozen=True)
class Scenario:
    """A run with captions, which is taken when it is first asked for."""

    id: str
    title: str
    cluster: str
    """As in an address."""
    write: Callable[[Story], None]

    @cached_property
    def captions(self) -> dict[Moves, Caption]:
        """By the moves that lead to them."""
        story = Story(parse_address(self.cluster).cluster)
        self.write(story)
        return story.captions

    def address(self) -> RunAddress:
        """The position of the first caption, with a branch for each ending."""
        run, *branches = (
            moves
            for moves in self.captions
            if sum(other[: len(moves)] == moves for other in self.captions) == 1
        )
        cluster, at = parse_address(self.cluster).cluster, min(map(len, self.captions))
        return RunAddress(cluster=cluster, scenario=self.id, run=run, branches=(*branches,), at=at)


SCENARIOS: dict[str, Scenario] = {}


def scenario(title: str, cluster: str = "") -> Callable[[Callable[[Story], None]], Scenario]:
    """A decorator that makes a scenario of a function. Its name gives the id."""

    def register(write: Callable[[Story], None]) -> Scenario:
        name = write.__name__.strip("_").replace("_", "-")
        return SCENARIOS.setdefault(name, Scenario(name, title, cluster, write))

    return register


@scenario("An entry is committed")
def _first_commit(story: Story) -> None:
    story.say("start", "Three followers. Go forward, or choose for yourself what happens.")
    story.elect(1, 1, "2")
    story.say("elected", "S1 has two of three votes, its own among them.")
    story.request(1)
    story.send(1, "2")
    story.say(
        "stored",
        "Two of three servers store the entry. Which of them may apply it now?",
        "Neither. S1 must first hear that S2 has it, and S2 must then hear that from S1.",
    )
    story.send(2, "1")
    story.do("heartbeat", 1)
    story.send(1, "23")
    story.say("applied", "The heartbeat carries the commit index, and for S3 also the entry.")


@scenario("A split vote", "servers=4")
def _split_vote(story: Story) -> None:
    story.do("timeout", 1)
    story.do("timeout", 4)
    story.say("two candidates", "S1 and S4 have timed out together. Each needs three votes.")
    story.exchange(1, "2")
    story.exchange(4, "3")
    story.say(
        "two votes each",
        "Four requests are still in flight. Can any order of them elect a leader of term 1?",
        "No. Every server has voted in term 1, and votes once. Only a new term helps.",
    )
    story.exchange(1, "3")
    story.elect(4, 2, "23")
    story.say("next term", "S4 timed out alone, and won. Random timeouts make that likely.")


@scenario("An acknowledgement is lost")
def _lost_acknowledgement(story: Story) -> None:
    story.elect(1, 1, "2")
    story.request(1)
    story.send(1, "2")
    story.send(2, "1", "lose")
    story.say("lost", "S2 has stored the entry, but S1 does not learn that.")
    story.do("heartbeat", 1)
    story.say(
        "sent again",
        "S1 sends the entry again. How many entries will S2 have after that?",
        "One. The request says at which index the entry belongs, and S2 has it there already.",
    )
    story.exchange(1, "2")
    story.say("committed", "The second acknowledgement has arrived, and S1 has committed.")


@scenario("A stale leader")
def _stale_leader(story: Story) -> None:
    story.elect(1, 1, "2")
    story.elect(2, 2, "3")
    story.request(1)
    story.say(
        "two leaders",
        "S1 was cut off, and still takes commands. Is a property violated? Can S1 commit?",
        "No, and no. The two lead different terms, and a majority rejects requests of term 1.",
    )
    story.exchange(1, "3")
    story.say("deposed", "The rejection carries term 2, so S1 has become a follower.")
    story.request(2)
    story.exchange(2, "1")
    story.say("overwritten", "The entry of term 1 is gone. No client was promised it.")


def _logs_of_figure_7(story: Story) -> None:
    """S1 is the leader at the top of the figure, and S2 to S7 are its followers (a) to (f)."""
    terms = (  # the leader, its voters, and each number of new entries with who gets them
        (1, "234", ((3, "234567"),)),
        (7, "234", ((3, ""),)),
        (7, "234", ((5, ""),)),
        (6, "123", ((1, "3"), (1, "1245"), (2, ""))),
        (1, "245", ((2, "245"),)),
        (4, "125", ((2, "2"), (1, "15"), (1, ""))),
        (5, "123", ((2, ""),)),
    )
    for term, (leader, voters, batches) in enumerate(terms, start=1):
        story.elect(leader, term, voters)
        for entries, receivers in batches:
            story.request(leader, entries)
            story.send(leader, receivers)
        story.do("restart", leader)


@scenario("Figure 7: six logs that differ from the leader's", "servers=7&max_entries=11")
def _figure_7(story: Story) -> None:
    _logs_of_figure_7(story)
    story.do("timeout", 1)
    story.say(
        "the figure",
        "S2 to S7 have the logs (a) to (f); go back to see how they got them. S1 stands in term 8. "
        "Which servers refuse it their vote?",
        "S4 (c), whose log is longer, and S5 (d), whose last term is later. S7 (f) has a longer "
        "log, too, but of an earlier term.",
    )
    story.exchange(1, "45237")
    story.request(1)
    story.say("elected", "S1 goes back in each follower's log until the two match.")
    for label, follower, text in (
        ("(a)", "2", "lacked one entry"),
        ("(b)", "3", "lacked six entries"),
        ("(c)", "4", "has lost an entry of term 6"),
        ("(d)", "5", "has lost two entries of term 7"),
        ("(e)", "6", "has lost two entries of term 4"),
        ("(f)", "7", "has lost all entries of terms 2 and 3"),
    ):
        story.repair(1, follower)
        story.say(label, f"S{follower} {text}. It now has the leader's log.")


def _figure_8_until_c(story: Story) -> None:
    story.elect(2, 1, "13")
    story.request(2)
    story.send(2, "1345")
    story.elect(1, 2, "23")
    story.request(1)
    story.send(1, "2")
    story.say("(a)", "S1 leads term 2, and has replicated entry 2 to S2 alone.")
    story.do("restart", 1)
    story.elect(5, 3, "34")
    story.request(5)
    story.say("(b)", "S1 has crashed. S5 is elected by S3 and S4, and takes another entry 2.")
    story.do("restart", 5)
    story.elect(1, 4, "23")
    story.exchange(1, "233")
    story.request(1)


@scenario("Figure 8: on a majority, and not committed", "servers=5")
def _figure_8(story: Story) -> None:
    _figure_8_until_c(story)
    story.say(
        "(c)",
        "S1 leads term 4, and knows that three servers hold entry 2. Can that entry still be lost?",
        "Yes. The log of S5 ends in term 3, so S2, S3 and S4 would vote for it: see (d).",
    )
    other = story.fork()
    story.do("restart", 1)
    story.elect(5, 5, "23")
    story.repair(5, "1234")
    story.say("(d)", "S5 has overwritten entry 2 everywhere. It was right not to commit it.")
    other.exchange(1, "23")
    other.elect(5, 5, "234")
    other.say(
        "(e)",
        "Instead, an entry of term 4 has reached a majority. That commits entry 2, too: S2 and S3 "
        "refuse S5 their votes.",
    )


@scenario("Figure 8, with the bug", "servers=5&mutant=commit-old-term-by-counting")
def _figure_8_bug(story: Story) -> None:
    _figure_8_until_c(story)
    story.say("(c)", "The mutant has counted three copies of entry 2, and has committed it.")
    story.do("restart", 1)
    story.elect(5, 5, "23")
    story.say("(d)", "S5 is elected, and lacks an entry that was committed.")


@scenario("Conflict hints: back in one step", "conflict_hints=on&max_entries=4")
def _conflict_hints(story: Story) -> None:
    story.elect(1, 1, "2")
    story.request(1, 4)
    story.send(1, "2")
    story.elect(2, 2, "3")
    story.say(
        "behind",
        "S2 assumes that S3 has its four entries. How many rejections until it knows better?",
        "One: S3 says where its log ends. By Figure 2 alone it would take four.",
    )
    story.exchange(2, "33")
    story.say("repaired", "The second request has brought all entries.")


@scenario("Pipelining: a request overtakes another", "window=3")
def _pipelining(story: Story) -> None:
    story.elect(1, 1, "2")
    story.request(1)
    story.exchange(1, "2")
    story.request(1, 2)
    story.say(
        "two in flight",
        "S1 has sent entries 2 and 3 to S2 without waiting. What if entry 3 arrives first?",
        "S2 rejects it, since it lacks the entry before. That costs time, and no safety.",
    )
    story.exchange(1, "2")
    story.say("rejected", "S1 goes back to what S2 has acknowledged.")
    story.repair(1, "2")
    story.say("repaired", "S2 has all entries, in order.")


@scenario("An asynchronous disk: a vote is lost in a crash", "disk=async")
def _lost_vote(story: Story) -> None:
    for candidate in (1, 3):
        story.do("timeout", candidate)
        story.do("write", candidate)
    story.send(1, "2")
    story.say(
        "not durable",
        "S2 has voted for S1, and crashes before its disk has written that. May it vote for S3?",
        "Yes. Its reply waits for the write, so S1 never gets the first vote.",
    )
    story.do("restart", 2)
    story.send(3, "2")
    story.do("write", 2)
    story.send(2, "3")
    story.say("elected", "S3 is the only leader of term 1.")


@scenario("A no-op commits the entries of earlier terms", "noop=on&max_entries=4")
def _no_op(story: Story) -> None:
    story.elect(1, 1, "22")
    story.request(1)
    story.send(1, "2")
    story.do("restart", 1)
    story.elect(2, 2, "1")
    story.say(
        "elected",
        "A majority holds v1, an entry of term 1. No client asks again. Will S2 commit it?",
        "Yes, together with its no-op. By Figure 2 alone it would wait for the next request.",
    )
    story.exchange(2, "1")
    story.say("committed", "The no-op of term 2 is on a majority. That commits all before it.")


@scenario("Livelock: one dead link")
def _livelock(story: Story) -> None:
    story.elect(1, 1, "22")
    story.say(
        "dead link",
        "S1 leads, and the link between S1 and S3 is dead. S1 and S2 are a majority. Does S1 stay?",
        "No. S3 hears no leader and times out, and S2 votes for it. Then S1 hears no leader.",
    )
    for term, (new, old) in enumerate(((3, 1), (1, 3)), start=2):
        story.elect(new, term, "22")
        story.do("heartbeat", old)
        story.exchange(old, "2")
        story.say(f"term {term}", f"S{new} has deposed S{old}, which will time out next.")


@scenario("Pre-vote: the leader stays", "pre_vote=on")
def _pre_vote(story: Story) -> None:
    story.do("timeout", 1)
    story.exchange(1, "222")
    story.send(1, "3")
    story.do("timeout", 3)
    story.say(
        "asking",
        "S3 no longer hears S1, and asks for pre-votes. Its log is up-to-date. Does S2 grant one?",
        "Only once S2 has lost contact with the leader, too.",
    )
    other = story.fork()
    story.exchange(3, "2")
    story.say("refused", "No term has changed, and S1 still leads.")
    other.do("contact-lost", 2)
    other.exchange(3, "22")
    other.say("granted", "Instead, S2 has not heard from S1 either. S3 is elected.")


@scenario("Stickiness and check-quorum: a deaf leader", "sticky=on&check_quorum=on")
def _deaf_leader(story: Story) -> None:
    story.elect(1, 1, "2")
    story.send(1, "23")
    story.send(2, "1", "lose")
    story.send(3, "1", "lose")
    story.do("timeout", 3)
    story.say(
        "deaf",
        "The heartbeats of S1 arrive, and all answers are lost. Can S3 replace it?",
        "Not while S1 sends: S2 is in contact, and ignores candidates. S1 must step down.",
    )
    story.send(3, "2")
    story.do("quorum-check", 1)
    story.say("stepped down", "No quorum has answered S1, so it is a follower in its own term.")
    story.do("contact-lost", 2)
    story.elect(3, 3, "2")
    story.say("replaced", "Without heartbeats, S2 has lost contact, and has voted.")


@scenario("Leadership transfer", "pre_vote=on&sticky=on&transfer=on")
def _transfer(story: Story) -> None:
    story.do("timeout", 1)
    story.exchange(1, "22")
    story.request(1)
    story.exchange(1, "2")
    story.do("transfer", 1, 3)
    story.say(
        "asked",
        "S1 is to hand over to S3. Why has it not sent TimeoutNow?",
        "S3 lacks an entry, and would get no vote. S1 refuses clients until S3 has caught up.",
    )
    other = story.fork()
    story.exchange(1, "3")
    story.send(1, "3")
    story.exchange(3, "2")
    story.say("handed over", "S3 skipped the pre-vote, and S2 voted although it was in contact.")
    other.do("transfer-timeout", 1)
    other.request(1)
    other.say("abandoned", "Instead, S3 has not answered in time. S1 serves clients again.")


@scenario("A snapshot replaces a log", "snapshots=on")
def _snapshot(story: Story) -> None:
    story.elect(1, 1, "2")
    story.request(1, 3)
    story.elect(2, 2, "3")
    story.request(2, 2)
    story.repair(2, "3")
    story.do("compact", 2, 2)
    story.do("heartbeat", 2)
    story.say(
        "compacted",
        "S2 has discarded entries 1 and 2, so it sends S1 its snapshot. Does S1 keep entry 3?",
        "No. Its entry 2 is of another term than the snapshot's, so the whole log goes.",
    )
    story.exchange(2, "1")
    story.say("installed", "S1 has discarded its log, and loaded the snapshot.")


def _committed_entry(story: Story) -> None:
    story.elect(1, 1, "2")
    story.request(1)
    story.exchange(1, "2")


@scenario("A read at a deposed leader", "reads=index")
def _read(story: Story) -> None:
    _committed_entry(story)
    story.elect(2, 2, "3")
    story.request(2)
    story.repair(2, "3")
    story.do("read", 1, 1)
    story.say(
        "asked",
        "S2 has committed v2. S1 knows nothing of that, and gets a read. Will the client miss v2?",
        "No. S1 waits for a majority to answer a new round, and every majority has left term 1.",
    )
    story.exchange(1, "3")
    story.do("read", 2, 1)
    story.exchange(2, "3")
    story.say("answered", "S1 has dropped the read. S2 has answered it, without a new entry.")


@scenario("A lease delays an election", "reads=lease")
def _lease(story: Story) -> None:
    _committed_entry(story)
    story.do("heartbeat", 1)
    story.exchange(1, "3")
    story.do("timeout", 2)
    story.do("read", 1, 1)
    story.say(
        "leased",
        "S1 has answered a read at once, although S2 is a candidate. Could S2 have won by now?",
        "No. S3 answered round 1, and votes only after a timeout that is longer than the lease.",
    )
    story.do("lease-expired", 1, 1)
    story.do("contact-lost", 3)
    story.exchange(2, "3")
    story.say("expired", "S2 is elected. The next read at S1 needs a round, which will fail.")
