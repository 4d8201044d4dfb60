"""The pipes of an adapter's process, its identity, its files, and the advice on its shortfalls."""

import pickle
from collections import Counter
from contextlib import closing
from dataclasses import replace

import pytest
from msgspec.structs import replace as changed

from model_check.encoding.cache import BoundedCache
from model_check.encoding.decoding import AdapterProtocolError
from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.raft.bounds import Bounds
from model_check.stepped import coverage
from model_check.stepped.coverage import Coverage
from model_check.stepped.protocol import core, process
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.observed import AdapterMessage
from model_check.stepped.protocol.process import AdapterFailed, AdapterProcess, Unanswered
from model_check.stepped.protocol.requests import CrashRequest, DeliverRequest
from model_check.stepped.protocol.schedule import (
    NetworkPart,
    Schedule,
    parse_schedule,
    write_schedule,
)
from model_check.stepped.protocol.step_failure import StepFailed
from model_check.stepped.self_test import checks
from raft_ref import ChangeRequest, Members, TransferRequest
from tests.support.conversations import setup_of

# --- the process ---------------------------------------------------------------------------------

CRASH = CrashRequest(msg_id=1, node=1)
REPLY = '{"type": "crash_ok", "in_reply_to": 1}'


def shell(script, timeout=60):
    return closing(AdapterProcess(["sh", "-c", script], timeout))


def test_requests_may_be_larger_than_the_pipe():
    """A process that echoes them reads more only when its own output is read."""
    request = DeliverRequest(msg_id=1, node=1, source=2, payload="x" * 300_000)
    with shell("cat") as echo:
        for _ in range(2):
            with pytest.raises(AdapterFailed) as raised:
                echo.exchange([request])
            assert raised.value.reply == raised.value.request
        assert raised.value.reply[process.LONGEST_SHOWN - 1 :] == "x... (298,060 more characters)"


def test_a_line_may_not_be_endless(monkeypatch):
    monkeypatch.setattr(process, "LONGEST_LINE", 1000)
    with shell("cat /dev/zero") as endless, pytest.raises(AdapterFailed) as raised:
        endless.exchange([CRASH])
    assert (raised.value.reason, len(raised.value.reply)) == (
        "a line is longer than 1,000 bytes",
        200,
    )


@pytest.mark.parametrize(
    ("end", "how"),
    [("exit 0", "ended with exit code 0"), ("kill -USR1 $$", "was killed by SIGUSR1")],
)
def test_the_end_of_a_process_is_told_with_the_end_of_its_standard_error(end, how):
    script = f"read a; read b; echo '{REPLY}'; seq 30 >&2; printf '%01500d' 7 >&2; {end}"
    with shell(script) as ending, pytest.raises(Unanswered) as raised:
        ending.exchange([CRASH, changed(CRASH, node=2)])
    stderr = (*map(str, range(12, 31)), "7".zfill(1000))
    request = '{"type":"crash","msg_id":1,"node":2}'
    assert raised.value.args == (1, request, f"the process {how}", stderr)


def test_a_process_may_answer_after_closing_its_input_and_its_standard_error():
    with shell(f"exec 0<&- 2>&-; echo '{REPLY}'; echo '{REPLY}'; sleep 60") as deaf:
        assert deaf.exchange([CRASH]) == deaf.exchange([CRASH])


@pytest.mark.parametrize("words", [["no such"], ["no such", "x"], ["nosuch"], ["/a b"]])
def test_quotes_are_blamed_only_for_a_single_word_with_spaces(words):
    with pytest.raises(AdapterFailed, match="cannot start") as raised:
        AdapterProcess(words)
    assert ("without the quotes" in str(raised.value)) == (len(words) == 1 and " " in words[0])


def test_a_failure_keeps_its_evidence_between_processes():
    failed = StepFailed(2, 1, "how", True, False, "request", tuple("abcdefg"))
    copy = pickle.loads(pickle.dumps(failed))  # noqa: S301
    assert (vars(copy), copy.description.split()) == (vars(failed), ["how", *"cdefg"])
    fault = pickle.loads(pickle.dumps(failed.as_adapters_fault()))  # noqa: S301
    assert (fault.request, fault.reply, fault.stderr) == ("request", "", failed.stderr)


def test_the_identity_depends_on_each_file_and_setting_but_not_on_their_order(tmp_path):
    program, init = tmp_path / "program", type("Init", (), {"name": "a"})
    options = ("a", "1"), ("b", "2")
    one = Adapter(command=("sh", str(program)), servers=3, options=options, step_timeout=1)
    identities = [one.identity(init)]
    program.write_text("a")
    others = replace(one, servers=4, voters=3), replace(one, voters=2), replace(one, options=())
    identities += [each.identity(init) for each in (one, *others)]
    assert len({tuple(each.items()) for each in identities}) == 5
    assert [len(each["contents"].split()) for each in identities[:2]] == [1, 2]
    assert replace(one, options=options[::-1], voters=3).identity(init) == one.identity(init)


@pytest.mark.parametrize(
    ("options", "voters", "words"),
    [
        ({"colour": "red"}, None, "no option 'colour'"),
        ({"noop": "perhaps"}, None, "option noop: "),
        ({}, 2, "needs the option membership"),
    ],
)
def test_the_core_refuses_options_that_it_cannot_keep(options, voters, words):
    with pytest.raises(ValueError, match=words):
        core.configured(3, options, voters)
    assert core.configured(3, {"max_entries": "2"}, 3)[1].max_entries == 2


def test_a_full_cache_begins_again():
    cache, kept = BoundedCache(most=5), []
    for key, size in enumerate([2, 3, 1, 4, 1]):
        cache.add(key, "value", size)
        kept.append([each for each in range(5) if cache.get(each)])
    assert kept == [[0], [0, 1], [2], [2, 3], [4]]


# --- schedules -----------------------------------------------------------------------------------


def naming(server):
    """An action for each place in which a schedule names a server."""
    inward, outward = (AdapterMessage(*it, "Hello", "{}", "x") for it in ((server, 1), (1, server)))
    members = Members(frozenset({1}), learners=frozenset({server}))
    events = TransferRequest(server), ChangeRequest(members)
    messages = (verb(each) for verb in (Deliver, Lose) for each in (inward, outward))
    return Occur(server, TransferRequest(1)), *(Occur(1, each) for each in events), *messages


def test_a_schedule_is_read_as_written_unless_it_names_a_server_too_many():
    schedule = Schedule(3, {"a": "b"}, NetworkPart(name="fifo"), "x", naming(3), voters=3)
    assert parse_schedule(write_schedule(schedule).encode()) == schedule
    wrong = [{"actions": (each,)} for each in naming(4)] + [{"voters": 4}, {"actions": ()}]
    for fields in wrong:
        with pytest.raises(AdapterProtocolError, match=r"no server 4|empty"):
            parse_schedule(write_schedule(replace(schedule, **fields)).encode())


# --- shortfalls ----------------------------------------------------------------------------------

VOTES, ALL = ["RequestVote", "RequestVoteReply"], ["AppendEntries", "AppendEntriesReply"]
LED = {"election": 1, "append": 1}


@pytest.mark.parametrize(
    ("reached", "sent", "unsupported", "advice"),
    [
        ({}, [], ["election_timeout"], "lists election_timeout"),
        ({}, [], [], "no server sent a message:"),
        ({}, ["AppendEntries"], [], "kind RequestVote; play more"),
        ({}, ["Ballot"], [], "kind RequestVote, but of the kinds Ballot"),
        ({}, VOTES[:1], [], "no server answered"),
        ({}, [VOTES[0], "Slip"], [], "kind RequestVoteReply, but"),
        ({}, VOTES, [], "no candidate received"),
        (LED, VOTES, ["propose"], "lists propose"),
        ({"election": 1}, VOTES, [], "no leader appended"),
        (LED, VOTES, [], "kind AppendEntries;"),
        (LED, ALL[:1], [], "kind AppendEntriesReply;"),
        (LED, ALL, [], "no entry was acknowledged"),
        (LED, [], [], "no entry was acknowledged"),
        (LED | {"commit": 1}, ALL, ["election_timeout"], "lists election_timeout"),
        (LED | {"commit": 1}, ALL[:1], [], "no server answered"),
        (LED | {"commit": 1}, ["Pong"], [], "of the kinds Pong"),
        (LED | {"follower_commit": 1}, ALL, [], "a message matches if"),
    ],
)
def test_the_advice_of_a_campaign_is_about_the_first_thing_missing(
    reached, sent, unsupported, advice
):
    counts = {"sent": Counter(sent), "unsupported": Counter(unsupported), "reached": reached}
    cover = Coverage(steps=1, deliveries=3, deliveries_left_out=3, deliveries_gone=1, **counts)
    assert advice in coverage.shortfalls(cover, frozenset())[0].advice


@pytest.fixture(scope="module")
def passed():
    words = "core pre_vote=true transfer=true snapshots=true reads=index membership=single"
    return checks.self_test(setup_of(words, Bounds(servers=2)).adapter)


def without_kind(kind):
    return lambda it: replace(it, messages=[each for each in it.messages if each.kind != kind])


def without_members(step):
    applied = [replace(each, entry=replace(each.entry, members=None)) for each in step.applied]
    return replace(step, applied=applied)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("spoiled", "words"),
    [
        (lambda it: it, None),
        (lambda it: replace(it, messages=()), "no server sent a message"),
        (without_kind("raft.PreVote"), "declares pre_vote"),
        (without_kind("raft.TimeoutNow"), "declares transfer"),
        (without_kind("AppendEntries"), None),
        (without_kind("AppendEntriesReply"), "no AppendEntriesReply had a round"),
        (lambda it: replace(it, answers=()), "no server answered one"),
        (lambda it: replace(it, applied=()), None),
        (without_members, "no entry in applied had members"),
    ],
)
def test_a_self_test_misses_each_effect_that_no_reply_shows(spoiled, words, passed):
    steps = tuple(each._replace(result=spoiled(each.result)) for each in passed.steps)
    found = [*checks._shortfalls(replace(passed, steps=steps))]
    assert [words in each for each in found] == [True] * bool(words), found


def test_a_self_test_misses_changes_and_compactions_that_no_log_shows(passed):
    steps = (
        it._replace(before=replace(it.before, persistent=it.result.state.persistent))
        for it in passed.steps
    )
    found = checks._shortfalls(replace(passed, steps=tuple(steps)))
    assert [each.partition(",")[0].split()[-1] for each in found] == ["compact", "change"]
