"""The guided lessons on Raft's extensions with fixed members, for a reader to step through.

Each function scripts one run of the explorer on a `Story`, and gives some moments a caption or an
exercise with ``say``. Its decorator has the title, and turns the extension on. Servers are digits:
``"23"`` means S2 and S3.
"""

from model_check.explorer.scenarios.scenario import scenario
from model_check.explorer.stories import Story


@scenario("Conflict hints: back in one step", "conflict_hints=on&max_entries=4")
def _conflict_hints(story: Story) -> None:
    story.elect(1, term=1, voters="2")
    story.request(1, 4)
    story.send(1, "2")
    story.elect(2, term=2, voters="3")
    story.say(
        "behind",
        "S2 assumes that S3 has its four entries. How many rejections until it knows better?",
        "One: S3 says where its log ends. By Figure 2 alone it would take four.",
    )
    story.exchange(2, "33")
    story.say("repaired", "The second request has brought all entries.")


@scenario("Pipelining: a request overtakes another", "window=3")
def _pipelining(story: Story) -> None:
    story.elect(1, term=1, voters="2")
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
    story.elect(1, term=1, voters="22")
    story.request(1)
    story.send(1, "2")
    story.do("restart", 1)
    story.elect(2, term=2, voters="1")
    story.say(
        "elected",
        "A majority holds v1, an entry of term 1. No client asks again. Will S2 commit it?",
        "Yes, together with its no-op. By Figure 2 alone it would wait for the next request.",
    )
    story.exchange(2, "1")
    story.say("committed", "The no-op of term 2 is on a majority. That commits all before it.")


@scenario("Livelock: one dead link")
def _livelock(story: Story) -> None:
    story.elect(1, term=1, voters="22")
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
    story.elect(1, term=1, voters="2")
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
    story.elect(3, term=3, voters="2")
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
    story.elect(1, term=1, voters="2")
    story.request(1, 3)
    story.elect(2, term=2, voters="3")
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
    story.elect(1, term=1, voters="2")
    story.request(1)
    story.exchange(1, "2")


@scenario("A read at a deposed leader", "reads=index")
def _read(story: Story) -> None:
    _committed_entry(story)
    story.elect(2, term=2, voters="3")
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
