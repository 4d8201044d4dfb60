"""``raft-ref wire`` on what production servers do. Each fault has a correct wire beside it."""

import pytest

from tests.support.wire_scripts import Script, led, outcome


def after_a_late_request(prev, entries=()):
    script = led()
    script.add("down", server=0)
    script.deliver(script.offer(0, 1, 1, prev, entries))
    script.restart(1)
    return script


def test_a_late_request_of_a_dead_leader_hides_no_loss():
    script = after_a_late_request((2, 1), [1])
    assert outcome(script) == "conforms"
    script.stand(1, 2, 2, (1, 1))
    assert outcome(script) == "RESTART-LOG"


def test_a_late_request_from_another_log_makes_a_loss_inconclusive():
    script = after_a_late_request((0, 0), [(1, "other")])
    script.stand(1, 2, 2, (1, 1))
    assert outcome(script) == "inconclusive"
    assert "may have replaced" in script.verdict().withheld[0]


def test_a_heartbeat_of_a_newer_leader_hides_no_loss():
    script = led()
    script.vote(0, 2, 2, (2, 1))
    script.deliver(script.send(0, 1, "Heartbeat", Term=2))
    script.stand(1, 2, 3)
    assert outcome(script) == "FOLLOWER-SPLICE-CONFLICT"


@pytest.mark.parametrize(
    ("last", "prev", "entries", "result"),
    [
        ((3, 1), (1, 1), [1], "conforms"),
        ((3, 1), (1, 1), [2], "LeaderCompleteness"),
        ((1, 1), (1, 1), [], "LeaderCompleteness"),
    ],
)
def test_a_leader_that_shows_less_than_is_committed(last, prev, entries, result):
    script = Script(5)
    for peer in (1, 2):
        script.vote(0, peer, 1)
    for peer in (1, 2):
        script.append(0, peer, 1, (0, 0), [1, 1, 1])
    script.apply(0, 3)
    script.vote(3, 4, 2, last)
    call = script.deliver(script.stand(3, 1, 2, last))
    script.add("handled", call=call, v={"VoteGranted": True}, uncertain=True)
    script.add("return", call=call)
    script.offer(3, 4, 2, prev, entries)
    assert outcome(script) == result


@pytest.mark.parametrize(
    ("votes", "acknowledges", "result"),
    [(1, 1, "conforms"), (3, 1, "ELECT-QUORUM"), (1, 3, "COMMIT-QUORUM")],
)
def test_a_learner_does_not_count(votes, acknowledges, result):
    script = Script()
    script.restart(3, voter=False)
    script.vote(0, votes, 1)
    script.append(0, acknowledges, 1, (0, 0), [1])
    script.apply(0, 1)
    assert outcome(script) == result


@pytest.mark.parametrize(
    ("others", "result"),
    [((1, 3), "conforms"), ((1, 2), "inconclusive"), ((3, 4), "COMMIT-QUORUM")],
)
def test_a_joint_configuration_needs_both_majorities(others, result):
    """The old voters suffice if the leader has rolled back the change, in an unsent entry."""
    script = Script(5, voters=[0, 1, 2], changes="on_append")
    script.vote(0, 1, 1)
    joint = {"Members": {"voters": [0, 3, 4], "outgoing": [0, 1, 2]}}
    for peer in others:
        script.append(0, peer, 1, (0, 0), [(1, joint), 1])
    script.apply(0, 2)
    assert outcome(script) == result


@pytest.mark.parametrize(
    ("sent", "result"),
    [((1, 2, 3), "ELECT-QUORUM"), ((1, 2), "conforms"), ((1, 3), "inconclusive")],
)
def test_half_of_the_votes_suffice_only_after_an_unsent_tail(sent, result):
    script = Script(4, voters=[0, 1, 2, 3], changes="on_append")
    for peer in (1, 2):
        script.vote(0, peer, 1)
    for index in sent:
        script.offer(0, 1, 1, (index - 1, int(index > 1)), [1])
    script.vote(0, 1, 2, (3, 1))
    script.offer(0, 1, 2, (3, 1), [2])
    assert outcome(script) == result


@pytest.mark.parametrize(("held", "result"), [(1, "conforms"), (2, "ELECT-QUORUM")])
def test_a_leader_that_sent_nothing_had_only_the_changes_in_its_own_log(held, result):
    script = Script(4, voters=[0, 1, 2], changes="on_append")
    script.vote(0, 1, 1)
    entries = [1, (1, {"Members": [0, 1, 2, 3]})]
    script.offer(0, 3, 1, (0, 0), entries)
    script.append(0, 1, 1, (0, 0), entries[:held])
    for peer in (2, 3):
        script.vote(1, peer, 2, (held, 1))
    script.restart(1)
    script.vote(1, 2, 3, (held + 1, 2))
    script.offer(1, 2, 3, (held, 1), [2, 3])
    assert outcome(script) == result


@pytest.mark.parametrize(("has_learner", "result"), [(False, "conforms"), (True, "COMMIT-QUORUM")])
def test_half_of_the_voters_may_commit_only_in_a_cluster_without_changes(has_learner, result):
    script = Script(4)
    if has_learner:
        script.restart(4, voter=False)
    for peer in (1, 2):
        script.vote(0, peer, 1)
    script.append(0, 1, 1, (0, 0), [1])
    script.apply(0, 1)
    assert outcome(script) == result
    assert any("half of the voters" in note for note in script.verdict().notes) != has_learner


@pytest.mark.parametrize(("commit", "result"), [(100, "COMMIT-QUORUM"), (99, "inconclusive")])
def test_an_entry_that_no_request_carries_may_change_the_members(commit, result):
    script = Script(voters=[0, 1, 2], changes="on_apply")
    script.append(0, 1, 7, (100, 7), [], commit)
    script.vote(1, 0, 8, (100, 7))
    script.offer(1, 0, 8, (100, 7), [8])
    script.apply(1, 101)
    assert outcome(script) == result


@pytest.mark.parametrize(("voters", "result"), [([0, 2], "conforms"), ([0, 1], "VOTE-ONCE")])
def test_a_removed_candidate_has_not_voted_for_itself(voters, result):
    script = Script(voters=[0, 1, 2], changes="on_append")
    script.vote(0, 1, 1)
    script.append(0, 1, 1, (0, 0), [(1, {"Members": voters})])
    script.stand(1, 2, 2, (1, 1))
    script.vote(0, 1, 2, (1, 1))
    assert outcome(script) == result


def votes_after_asking(last, **cluster):
    """Server 0 sends entry 1 of term 1. In term 3, it asks for votes, and votes for server 1."""
    script = Script(voters=[0, 1, 2], **cluster)
    script.vote(0, 1, 1)
    script.append(0, 1, 1, (0, 0), [(1, "x")])
    script.vote(1, 2, 2, (1, 1))
    script.append(1, 2, 2, (0, 0), [(1, "x")])
    script.stand(0, 2, 3, (last, 1))
    script.vote(1, 0, 3, (2, 2))
    return script


@pytest.mark.parametrize(
    ("last", "cluster", "result"),
    [
        (2, {"changes": "on_append"}, "conforms"),
        (1, {"changes": "on_append"}, "VOTE-ONCE"),
        (2, {"changes": "on_apply"}, "VOTE-ONCE"),
        (2, {}, "VOTE-ONCE"),
    ],
)
def test_an_unsent_entry_may_have_removed_a_candidate(last, cluster, result):
    assert outcome(votes_after_asking(last, **cluster)) == result


def test_a_leader_that_has_needed_its_own_vote_has_cast_it():
    script = votes_after_asking(2, changes="on_append")
    script.vote(0, 2, 3, (2, 1))
    script.append(0, 2, 3, (0, 0), [])
    assert outcome(script) == "VOTE-ONCE"


def test_a_candidate_that_never_was_a_voter_has_not_voted_for_itself():
    script = Script(voters=[0, 1])
    script.stand(2, 1, 1)
    script.vote(0, 2, 1)
    assert outcome(script) == "conforms"


def test_quorums_are_withheld_while_the_first_voters_are_unknown():
    script = led()
    script.append(0, 1, 1, (2, 1), [(1, {"Members": [0, 1]})])
    assert outcome(script) == "inconclusive"
    script.stand(1, 2, 2)
    assert outcome(script) == "FOLLOWER-SPLICE-CONFLICT"


def etcd():
    """Server 0 leads term 2 of a new etcd cluster, and has committed entry 4 with server 1."""
    script = Script(bootstrap=3)
    script.tell(0, 1, "MsgVote", 2, 3, 1)
    script.tell(1, 0, "MsgVoteResp", 2)
    replicate(script, 4, {"Data": "x"}, 1)
    return script


def replicate(script, index, entry, *followers):
    entries, before = [{"Term": 2, "Index": index} | entry], 1 if index == 4 else 2
    for peer in followers:
        script.tell(0, peer, "MsgApp", 2, index - 1, before, Entries=entries, Commit=index - 1)
        script.tell(peer, 0, "MsgAppResp", 2, index)
    script.tell(0, followers[0], "MsgHeartbeat", 2, Commit=index)


@pytest.mark.parametrize(("voters", "result"), [((1, 3), "conforms"), ((3,), "ELECT-QUORUM")])
def test_the_changes_of_etcd_take_effect(voters, result):
    script = etcd()
    script.restart(3, voter=False)
    replicate(script, 4, {"Data": "x"}, 3)
    for index, change in enumerate(("AddLearnerNode", "AddNode", "UpdateNode"), 5):
        replicate(script, index, {"Type": "EntryConfChange", "Change": change, "Node": "id3"}, 1, 3)
    for peer in voters:
        script.tell(0, peer, "MsgVote", 3, 7, 2)
        script.tell(peer, 0, "MsgVoteResp", 3)
    script.tell(0, 1, "MsgHeartbeat", 3)
    assert outcome(script) == result


@pytest.mark.parametrize(("name", "result"), [("new", "conforms"), ("id1", "RESTART-LOG")])
def test_a_member_that_is_replaced_has_acknowledged_nothing(name, result):
    script = etcd()
    script.restart(1)
    script.tell(0, 1, "MsgApp", 2, 4, 2)
    script.send(1, 0, "MsgAppResp", From=name, Term=2, Index=4, Reject=True)
    assert outcome(script) == result


@pytest.mark.parametrize(("servers", "result"), [(4, "inconclusive"), (5, "ELECT-QUORUM")])
def test_a_change_may_be_under_way_at_a_late_start(servers, result):
    script = Script(servers, changes="on_apply")
    script.append(0, 1, 7, (100, 7), [], 100)
    script.vote(1, 0, 8, (100, 7))
    script.offer(1, 0, 8, (100, 7))
    assert outcome(script) == result


def test_a_change_that_is_not_decoded_withholds_the_quorums():
    script = etcd()
    replicate(script, 5, {"Type": 1, "Data": "CAAQABgE"}, 1)
    assert "does not say how" in script.verdict().reasons[0]


@pytest.mark.parametrize(
    ("index", "hint", "result"),
    [
        (5, {"RejectHint": 4}, "conforms"),
        (5, {"RejectHint": 3}, "RESTART-LOG"),
        (5, {}, "conforms"),
        (4, {}, "RESTART-LOG"),
    ],
)
def test_a_one_way_rejection_shows_a_loss(index, hint, result):
    script = etcd()
    script.restart(1)
    script.tell(0, 1, "MsgApp", 2, index, 2)
    script.tell(1, 0, "MsgAppResp", 2, index, Reject=True, **hint)
    assert outcome(script) == result


@pytest.mark.parametrize(
    ("arrives_first", "result"), [(True, "conforms"), (False, "FOLLOWER-CURRENT-TERM")]
)
def test_a_one_way_acknowledgement_of_a_past_term_may_only_be_late(arrives_first, result):
    script = etcd()
    steps = [
        lambda: script.tell(2, 1, "MsgVote", 3, 3, 1),
        lambda: script.tell(0, 2, "MsgApp", 2, 3, 1, Entries=[{"Term": 2}]),
    ]
    for step in reversed(steps) if arrives_first else steps:
        step()
    if arrives_first:  # its campaign then has the entry
        script.records[-2]["v"] |= {"Index": 4, "LogTerm": 2}
    script.tell(2, 0, "MsgAppResp", 2, 4)
    assert outcome(script) == result


def test_a_one_way_acknowledgement_needs_the_previous_entry():
    script = etcd()
    replicate(script, 5, {}, 2)
    assert outcome(script) == "FOLLOWER-PREV-MATCH"


@pytest.mark.parametrize(("server", "result"), [(1, "conforms"), (2, "COMMIT-CONFIRMED")])
def test_a_one_way_heartbeat_confirms_no_entry(server, result):
    script = etcd()
    script.tell(0, server, "MsgHeartbeat", 2, Commit=4)
    script.apply(server, 4)
    assert outcome(script) == result


@pytest.mark.parametrize(("last", "result"), [(103, "conforms"), (102, "RESTART-LOG")])
def test_an_acknowledgement_of_an_unknown_entry_is_binding(last, result):
    script = Script()
    script.tell(1, 0, "MsgAppResp", 7, 103)
    script.restart(1)
    script.tell(1, 2, "MsgVote", 8, last, 7)
    assert outcome(script) == result


def test_a_one_way_rejection_acknowledges_nothing():
    script = etcd()
    script.tell(0, 2, "MsgApp", 2, 4, 2, Entries=[{"Term": 2}])
    script.tell(2, 0, "MsgAppResp", 2, 5, Reject=True)
    script.tell(0, 1, "MsgHeartbeat", 2, Commit=5)
    assert outcome(script) == "COMMIT-QUORUM"


@pytest.mark.parametrize(("is_async", "result"), [(True, "conforms"), (False, "RESTART-VOTE")])
def test_etcd_may_ask_for_votes_before_it_has_stored_its_own(is_async, result):
    script = etcd()
    script.restart(2, async_disk=is_async)
    script.tell(2, 0, "MsgVote", 3, 3, 1)
    script.restart(2)
    script.tell(1, 2, "MsgVote", 3, 4, 2)
    script.tell(2, 1, "MsgVoteResp", 3)
    assert outcome(script) == result


def begun_late():
    script = Script()
    script.append(0, 1, 7, (100, 7), [7, 7], 100)
    script.append(0, 1, 7, (102, 7), [], 102)
    return script


def test_a_late_start_says_what_is_not_checked():
    found = begun_late().verdict()
    assert (found.verdict, found.reached["committed entries"]) == ("conforms", 2)
    assert "the election of term 7, and how entries up to index 102" in found.notes[0]


@pytest.mark.parametrize(
    ("then", "result"),
    [
        (lambda s: (s.restart(1), s.stand(1, 2, 8, (101, 7))), "RESTART-LOG"),
        (lambda s: s.offer(1, 2, 8, (102, 7)), "APPEND-LEADER"),
        (
            lambda s: (s.offer(0, 1, 7, (102, 7), [7], 102), s.offer(0, 1, 7, (103, 7), [], 103)),
            "inconclusive",
        ),
    ],
)
def test_what_follows_a_late_start_is_checked(then, result):
    then(script := begun_late())
    assert outcome(script) == result


def test_a_commit_after_a_late_start_is_checked_once_all_followers_have_answered():
    script = begun_late()
    for _ in range(2):
        script.append(0, 2, 7, (102, 7), [], 102)
    script.offer(0, 1, 7, (102, 7), [7], 102)
    script.offer(0, 1, 7, (103, 7), [], 103)
    assert outcome(script) == "COMMIT-QUORUM"


@pytest.mark.parametrize(("prev", "entries"), [((100, 6), [7, 7]), ((102, 7), [])])
def test_a_vote_at_a_late_start_may_reach_a_server_that_already_leads(prev, entries):
    """Server 2 has elected it, and has acknowledged its entries, before the wire began."""
    script = Script()
    script.records[1]["running"] = bool(entries)
    script.vote(0, 1, 7, (100, 6))
    script.append(0, 1, 7, prev, entries, 100)
    script.offer(0, 2, 7, (105, 7), [], 105)
    assert not script.verdict().findings


def test_a_late_start_needs_the_origins_if_they_are_unusual():
    script = Script()
    script.append(0, 1, 0, (5, 0), [0], 5)
    assert "value for an empty log under [origins]" in script.verdict().reasons[0]


@pytest.mark.parametrize(("restarts", "result"), [(True, "RESTART-LOG"), (False, "conforms")])
def test_a_pre_vote_shows_a_loss_unless_it_may_be_older_than_the_ack(restarts, result):
    script = led()
    if restarts:
        script.restart(1)
    script.pre_vote(1, 2, 2)
    assert outcome(script) == result


@pytest.mark.parametrize(("server", "result"), [(1, "PREVOTE-QUORUM"), (2, "inconclusive")])
def test_after_a_late_start_only_new_elections_need_pre_votes(server, result):
    script = begun_late()
    script.records[1]["running"] = True
    for peer in {0, 1, 2} - {server}:
        script.pre_vote(server, peer, 8, (102, 7), granted=False)
    script.stand(server, 0, 8, (102, 7))
    assert outcome(script) == result


def test_a_transfer_needs_no_pre_votes():
    script = led()
    script.pre_vote(1, 2, 2, (2, 1), granted=False)
    script.deliver(script.send(0, 1, "TimeoutNow", Term=1))
    script.stand(1, 2, 2, (2, 1))
    assert outcome(script) == "conforms"


def test_a_gap_leaves_the_findings_that_no_message_could_explain():
    script = led()
    script.apply(2, 1)
    script.add("gap")
    script.stand(1, 2, 2)
    script.offer(2, 1, 1)
    assert outcome(script) == "APPLY-COMMITTED ElectionSafety"
