"""The guided lessons on basic Raft (Figure 2) that a reader can step through in the explorer.

Each function scripts one run on a `Story`: it elects leaders, delivers messages, and gives some
moments a caption or an exercise with ``say``. The real Raft takes the steps. Servers are digits:
``story.send(1, "23")`` delivers the latest message of S1 to S2 and to S3.
"""

from model_check.explorer.scenarios.scenario import scenario
from model_check.explorer.stories import Story


@scenario("An entry is committed")
def _first_commit(story: Story) -> None:
    story.say("start", "Three followers. Go forward, or choose for yourself what happens.")
    story.elect(1, term=1, voters="2")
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
    story.elect(4, term=2, voters="23")
    story.say("next term", "S4 timed out alone, and won. Random timeouts make that likely.")


@scenario("An acknowledgement is lost")
def _lost_acknowledgement(story: Story) -> None:
    story.elect(1, term=1, voters="2")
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
    story.elect(1, term=1, voters="2")
    story.elect(2, term=2, voters="3")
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


def _until_term_2(story: Story) -> None:
    """All five servers store an entry of term 1, and S1 leads term 2."""
    story.elect(2, term=1, voters="13")
    story.request(2)
    story.send(2, "1345")
    story.elect(1, term=2, voters="23")


@scenario("Why Raft is safe: a commit after the next election", "servers=5")
def _late_commit(story: Story) -> None:
    _until_term_2(story)
    story.elect(5, term=2, voters="43")
    story.say("one leader", "S1 and S5 both needed S3 in term 2, and S3 votes once.")
    story.request(1)
    story.exchange(1, "3")
    story.say("choosable", "S1 and S3 store entry 2. S2 is still in term 2, and may yet accept it.")
    other = story.fork()
    story.elect(5, term=3, voters="43")
    story.say("refused", "S5 lacks entry 2, so S3 refuses it the third vote.")
    story.elect(3, term=4, voters="45")
    story.say(
        "elected",
        "S3 leads term 4, and entry 2 is not committed. Can S1, of term 2, still commit it?",
        "Yes. S2 has heard of no later term, and S1 already has the acknowledgement of S3.",
    )
    story.exchange(1, "2")
    story.say("committed", "S1 has committed entry 2. S3 was elected before that, and has it.")
    other.elect(5, term=3, voters="24")
    other.say(
        "too late",
        "Instead, S2 and S4 elect S5, which lacks entry 2. Now they and S5 reject term 2, so S1 "
        "cannot commit the entry.",
    )


def _figure_8_until_c(story: Story) -> None:
    _until_term_2(story)
    story.request(1)
    story.send(1, "2")
    story.say("(a)", "S1 leads term 2, and has replicated entry 2 to S2 alone.")
    story.do("restart", 1)
    story.elect(5, term=3, voters="34")
    story.request(5)
    story.say("(b)", "S1 has crashed. S5 is elected by S3 and S4, and takes another entry 2.")
    story.do("restart", 5)
    story.elect(1, term=4, voters="23")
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
    story.elect(5, term=5, voters="23")
    story.repair(5, "1234")
    story.say("(d)", "S5 has overwritten entry 2 everywhere. S1 was right not to commit it.")
    other.exchange(1, "23")
    other.elect(5, term=5, voters="234")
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
    story.elect(5, term=5, voters="23")
    story.say("(d)", "S5 is elected, and lacks an entry that was committed.")
