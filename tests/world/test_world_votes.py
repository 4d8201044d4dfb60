"""Decoded messages show whether a rival has asked a voter, and which votes a server must keep."""

import pytest

from tests.support.wire_scripts import Script
from tests.support.world_runs import WorldNotes

BOTH = ["rivals", "restarted-voter"]


class Election(WorldNotes):
    """A run in which server 1 has granted its vote to server 0 in term 2."""

    def __init__(self, *, is_one_way=False):
        super().__init__(Script())
        for server in range(3):
            self.state(server, term=0)
        if is_one_way:
            self.script.tell(0, 1, "MsgVote", 2)
            self.script.tell(1, 0, "MsgVoteResp", 2, Reject=False)
        else:
            self.script.vote(0, 1, 2)

    def note(self, kind, /, **fields):
        return super().note(kind, line=len(self.script.records), **fields)

    def crash(self, kind="power"):
        self.script.add("down", server=1)
        self._of_life("life", 1, event=kind)
        self.script.restart(1)
        self._lives[1] = 2
        return self._of_life("life", 1, event="start")


def goals(run, directory, **world):
    return run.judged(directory, goals=BOTH, **world).world.goals


@pytest.mark.parametrize(("crash", "shown"), [("", BOTH[:1]), ("kill", BOTH[:1]), ("power", BOTH)])
def test_a_rival_in_the_term_of_the_vote_reaches_the_goal(tmp_path, crash, shown):
    run = Election().crash(crash) if crash else Election()
    run.script.vote(2, 1, 2, granted=False)
    assert run.judged(tmp_path).world.goals == shown


def test_a_kill_counts_if_the_adapter_rules_out_power_losses(tmp_path):
    run = Election().crash("kill")
    run.script.vote(2, 1, 2, granted=False)
    left_out = [{"what": "power losses", "advice": {"key": "allow-power-losses"}}]
    assert goals(run, tmp_path, left_out=left_out) == BOTH


def test_the_one_way_messages_of_etcd_show_the_goal(tmp_path):
    run = Election(is_one_way=True).crash()
    run.script.tell(2, 1, "MsgVote", 2)
    assert run.judged(tmp_path).world.goals == BOTH


@pytest.mark.parametrize(
    "meanwhile",
    [
        lambda script: script.stand(2, 1, 2),
        lambda script: script.vote(2, 1, 3),
        lambda script: script.vote(0, 1, 2),
        lambda script: (script.stand(1, 0, 3), script.vote(2, 1, 2, granted=False)),
        lambda script: (script.append(0, 1, 2, (0, 0), [2]), script.vote(2, 1, 2, granted=False)),
    ],
    ids=["lost", "next-term", "same-candidate", "voter-has-stood", "voter-has-a-leader"],
)
def test_any_other_message_does_not_count_whatever_the_world_has_inferred(tmp_path, meanwhile):
    run = Election().crash()
    meanwhile(run.script)
    assert goals(run, tmp_path) == []


def test_without_decoded_messages_the_world_decides(tmp_path):
    assert goals(WorldNotes(), tmp_path) == BOTH


def summaries(run, directory):
    return [f"{it.rule}: {it.summary}" for it in run.judged(directory).found]


def test_a_term_below_that_of_a_granted_vote_is_a_finding_at_once(tmp_path):
    assert summaries(Election().crash().state(1, term=1), tmp_path) == [
        (
            "RESTART-VOTE: server 1 has granted its vote to 0 in term 2 before its restart, and "
            "now is in term 1"
        )
    ]


def test_so_is_that_term_without_the_vote(tmp_path):
    run = Election().state(1, term=2, vote=0).crash().state(1, term=2).state(1, term=3)
    assert summaries(run, tmp_path)[0].endswith("has no vote in that term")


def test_a_server_may_load_its_vote_late_or_hide_it_or_drop_it_for_a_leader(tmp_path):
    late = Election().state(1, term=2, vote=0).crash().state(1, term=0).state(1, term=2)
    hidden = Election().state(1, term=2).crash().state(1, term=2).state(1, term=3)
    dropped = Election().state(1, term=2, vote=0)
    dropped.script.append(0, 1, 2)
    dropped.crash().state(1, term=2, vote=None).state(1, term=3)
    for run in late.state(1, vote=0), hidden, dropped:
        assert summaries(run, tmp_path) == []


def test_a_story_has_each_election_when_the_messages_show_it_although_a_poll_is_late(tmp_path):
    run = Election().crash()
    run.script.append(0, 1, 2)
    run.script.vote(2, 1, 2)
    run.script.append(2, 1, 2)
    run.state(0, term=2, role="leader", t=9000)
    events = run.judged(tmp_path, polls_states=True).world.events
    elections = [it for it in events if it.kind == "election"]
    assert [it.text for it in elections] == [
        "server 0 becomes leader of term 2",
        "server 2 becomes leader of term 2",
    ]
    assert elections[0].time < elections[1].time < 9000
