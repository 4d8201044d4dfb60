"""``raft-ref wire`` on quorums of stale pre-votes, and of voters that were replaced."""

import pytest

from tests.support.wire_scripts import Script, led, outcome

LAST = 2, 1


def noted_outcome(script):
    return outcome(script) + ", noted" * bool(script.verdict().notes)


@pytest.mark.parametrize("is_one_way", [False, True])
@pytest.mark.parametrize(
    ("term", "result"), [(2, "conforms"), (3, "conforms, noted"), (4, "PREVOTE-QUORUM")]
)
def test_a_delayed_grant_counts_for_at_most_one_more_term(term, result, is_one_way):
    if is_one_way:
        script = Script(bootstrap=2)
        for asked in (2, term):
            script.tell(1, 2, "MsgPreVote", asked, *LAST)
        script.tell(2, 1, "MsgPreVoteResp", 2)
        script.tell(1, 2, "MsgVote", term, *LAST)
    else:
        script = led()
        call = script.deliver(script.stand(1, 2, 2, LAST, "PreVote"))
        script.pre_vote(1, 0, term, LAST, granted=False)
        script.reply(call, Granted=True)
        script.stand(1, 2, term, LAST)
    assert noted_outcome(script) == result
    assert all("stale grant" in it.messages[-2].remark for it in script.verdict().findings)


@pytest.mark.parametrize(
    ("arrives_first", "keeps_role", "result"),
    [(True, None, "PREVOTE-QUORUM"), (False, None, "conforms"), (True, True, "conforms")],
)
def test_a_grant_does_not_outlast_a_restart(arrives_first, keeps_role, result):
    script = led()
    call = script.deliver(script.stand(1, 2, 2, LAST, "PreVote"))
    script.reply(call, returns=arrives_first, Granted=True)
    script.restart(1, keeps_role=keeps_role)
    script.pre_vote(1, 0, 2, LAST, granted=False)
    if not arrives_first:
        script.add("return", call=call)
    script.stand(1, 2, 2, LAST)
    assert outcome(script) == result


@pytest.mark.parametrize(
    ("then", "result"),
    [
        (lambda s: s.pre_vote(0, 1, 1, granted=False), "inconclusive"),
        (lambda s: [s.stand(0, peer, 1, method="PreVote") for peer in (1, 2)], "inconclusive"),
        (lambda s: s.pre_vote(0, 1, 1), "conforms"),
        (lambda s: s.stand(0, 1, 1, method="PreVote"), "conforms"),
        (lambda s: s.pre_vote(0, 2, 1, granted=False), "conforms"),
    ],
)
def test_a_grant_may_be_of_an_earlier_attempt_at_the_same_term(then, result):
    script = Script(5)
    script.pre_vote(0, 1, 1)
    then(script)
    script.pre_vote(0, 2, 1)
    script.stand(0, 1, 1)
    assert outcome(script) == result


@pytest.mark.parametrize(
    ("then", "term", "result"),
    [
        (lambda s: None, 3, "conforms"),  # its pre-votes have its current term
        (lambda s: s.pre_vote(1, 2, 3, LAST, granted=False), 3, "inconclusive"),
        (lambda s: None, 4, "inconclusive"),
        (lambda s: s.deliver(s.send(0, 1, "TimeoutNow")), 4, "conforms"),
        (lambda s: (s.stand(1, 2, 2, LAST), s.pre_vote(1, 0, 2, LAST)), 3, "conforms"),
    ],
)
def test_an_election_may_rest_on_the_grants_for_an_earlier_term(then, term, result):
    script = led()
    script.pre_vote(1, 2, 2, LAST)
    then(script)
    script.stand(1, 2, term, LAST)
    assert outcome(script) == result


def changed(changes="on_apply", voters=None):
    """Server 1 has acknowledged entry 1, which replaces the voters 0, 1 and 2. On apply, all have
    acknowledged entry 2."""
    script = Script(4, voters=[0, 1, 2], changes=changes)
    script.vote(0, 1, 1)
    for peer in (1, 2, 3) if changes == "on_apply" else (1,):
        script.append(0, peer, 1, (0, 0), [(1, {"Members": voters or [0, 1, 2, 3]}), 1])
    return script


def commit_entry_3(script, *followers):
    for peer in followers:
        script.append(0, peer, 1, LAST, [1])
    script.offer(0, 1, 1, (3, 1), [], 3)


@pytest.mark.parametrize(
    "voters", [[0, 1, 2, 3], [0, 2], [1, 2], {"voters": [0, 2, 3], "outgoing": [0, 1, 2]}]
)
@pytest.mark.parametrize(
    ("sign", "result"),
    [
        (lambda s: s.apply(0, 2), "COMMIT-QUORUM"),
        (lambda s: s.snapshot(0, 3, 1, (1, 1)), "COMMIT-QUORUM"),
        (lambda s: s.apply(0, 1), "inconclusive"),
        (lambda s: s.offer(0, 1, 1, LAST, [], 1), "inconclusive"),
        (lambda s: (s.apply(0, 2), s.add("gap")), "inconclusive"),
        (lambda s: None, "conforms"),
        (lambda s: (s.append(0, 1, 1, LAST, [1]), s.apply(0, 2)), "conforms"),
        (lambda s: (s.apply(0, 2), s.append(0, 2, 1, LAST, [1])), "conforms"),
        (lambda s: (s.apply(0, 2), s.restart(0, keeps_role=True)), "conforms"),
    ],
)
def test_old_voters_commit_only_until_the_leader_applies_the_change(sign, voters, result):
    sign(script := changed(voters=voters))
    commit_entry_3(script, 1)
    assert outcome(script) == result


def test_a_leader_may_have_applied_the_change_as_a_follower():
    script = changed()
    script.append(0, 1, 1, LAST, [], 2)
    script.apply(1, 2)
    for peer in (0, 2):
        script.vote(1, peer, 2, LAST)
    script.append(1, 2, 2, LAST, [2])
    script.apply(1, 3)
    assert [finding.key for finding in script.verdict().findings] == ["replaced-voters"]


@pytest.mark.parametrize("has_new_leader", [False, True])
def test_a_late_switch_is_only_noted_if_the_new_voters_catch_up(has_new_leader):
    script = changed(voters=[1, 2])
    script.offer(0, 1, 1, LAST, [], 2)
    commit_entry_3(script, 1)
    if has_new_leader:
        script.vote(1, 2, 2, (3, 1))
        script.append(1, 2, 2, LAST, [1, 2])
        script.apply(1, 4)
    else:
        script.append(0, 2, 1, LAST, [1])
    assert noted_outcome(script) == "conforms, noted"


def test_on_append_the_old_voters_may_commit_the_change_before_the_leader_switches():
    script = changed("on_append")
    script.apply(0, 1)
    assert "by the voters before entry 1" in script.verdict().hidden_changes[0]
    script.append(0, 2, 1, (0, 0), [(1, {"Members": [0, 1, 2, 3]})])
    assert noted_outcome(script) == "conforms, noted"


@pytest.mark.parametrize("changes", ["on_append", "on_apply"])
def test_a_sole_voter_commits_alone_the_entry_that_adds_a_second(changes):
    script = Script(2, voters=[0], changes=changes, bootstrap=0)
    for commit in (0, 1):
        script.offer(0, 1, 1, (0, 0), [(1, {"Members": [0, 1]})], commit)
    assert noted_outcome(script) == "conforms"
    script.offer(0, 1, 1, (1, 1), [1], 2)
    assert outcome(script) == "inconclusive"
