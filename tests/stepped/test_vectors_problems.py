"""Each smallest corruption of a suite is reported with its place, and nothing else is."""

import cProfile
import json
import sys
from dataclasses import replace

import pytest
from msgspec.structs import replace as changed

from model_check.encoding.decoding import AdapterProtocolError
from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.raft.bounds import Bounds
from model_check.stepped.vectors import check
from model_check.stepped.vectors.bugs import BUGS, BugAnswers, bugs_within, remembers
from model_check.stepped.vectors.cases import CaseMaker, rules_within
from model_check.stepped.vectors.format import bounds_part, parse_file
from model_check.stepped.vectors.reading import NoSuite, Written, read_suite, read_traces
from model_check.stepped.vectors.taken_steps import event_of
from raft_ref import ElectionTimeout, RequestVote, Restart
from tests.stepped.test_vectors import with_bugs, write
from tests.stepped.test_vectors_files import suite  # noqa: F401
from tests.support.observed_steps import request_vote

# ruff: noqa: F811 - the fixture `suite`


def problems(suite, due):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(check, "make_suite", lambda *_: due)
        found = check.check_suite(Written(suite.files, suite.texts))
    return [(each.file, each.case, each.what) for each in found]


@pytest.mark.expensive
@pytest.mark.parametrize(("part", "file"), [("steps", "step.json"), ("traces", "trace.json")])
def test_every_case_that_is_missing_extra_or_other_is_reported(part, file, suite):
    def having(*cases):
        return replace(suite, **{part: changed(getattr(suite, part), cases=[*cases])})

    a, b, c, d, *_ = getattr(suite, part).cases
    other = changed(d, flags=["x"], rules=["y"])
    assert problems(having(b, c, other), having(a, d)) == [
        (file, a.id, "this case is missing"),
        (file, b.id, "this version would not write this case"),
        (file, c.id, "this version would not write this case"),
        (file, d.id, "rules is not what this version would write"),
        (file, d.id, "flags is not what this version would write"),
    ]
    assert problems(having(a, b, a), suite) == [(file, a.id, "2 cases have this id")]
    bytes_differ = (file, None, "these are not the bytes that this version would write")
    assert problems(having(b, a), having(a, b)) == [bytes_differ]


def test_a_trace_is_wrong_at_its_first_wrong_action(suite):
    case = suite.traces.cases[0]
    *earlier, last = case.actions

    def wrong(**fields):
        traces = changed(suite.traces, cases=[changed(case, **fields)])
        found = check.wrong_cases(Written(suite.files | {"trace.json": traces}, {}))
        return [
            each.what.partition(": the core says")[0] for each in found if each.case == case.id
        ][-1:]

    at = f"action {len(earlier)}"
    assert wrong() == []
    assert wrong(initial=case.initial[1:]) == ["there are 2 servers, but 1 initial states"]
    assert wrong(actions=[*earlier, changed(last, node=3)]) == [f"{at}: there is no server 3"]
    assert wrong(actions=[*earlier, changed(last, post=case.initial[0])]) == [f"{at}: post"]
    outputs = [*last.outputs, *earlier[0].outputs]
    assert wrong(actions=[*earlier, changed(last, outputs=outputs)]) == [f"{at}: outputs"]


def edited(directory, name, edit):
    data = json.loads((directory / name).read_text("utf-8"))
    edit(data)
    (directory / name).write_text(json.dumps(data), "utf-8")


def test_a_suite_with_impossible_bounds_is_refused(suite, tmp_path):
    edited(write(suite, tmp_path), "trace.json", lambda data: data["bounds"].update(voters=3))
    with pytest.raises(NoSuite, match=r"^trace.json: \$.bounds: voters must be at most"):
        read_suite(tmp_path)


def test_a_trace_with_an_impossible_event_is_refused(suite, tmp_path):
    twice = {"voters": [1, 1], "outgoing": [], "learners": []}
    event = {"type": "ChangeRequest", "members": twice}
    write(suite, tmp_path)
    edited(tmp_path, "trace.json", lambda data: data["cases"][0]["actions"][0].update(event=event))
    with pytest.raises(NoSuite, match=f"^trace.json: {suite.traces.cases[0].id}: "):
        read_traces(tmp_path, 2)


@pytest.mark.parametrize(
    ("text", "unknown"),
    [(b"[", ""), (b'{"features": ["noop"]}', ""), (b'{"features": ["noop", "a", "b"]}', "a, b")],
)
def test_only_unknown_features_are_named(text, unknown):
    with pytest.raises(AdapterProtocolError) as raised:
        parse_file(text)
    assert str(raised.value).partition("does not know: ")[1:] == (
        unknown and "does not know: ",
        unknown,
    )


@pytest.mark.parametrize("snapshots", [False, True])
def test_cases_can_exercise_all_rules_but_those_of_absent_disks_and_snapshots(snapshots):
    bounds = Bounds(snapshots=snapshots)
    absent = {each.group for each in {*bounds.checker.rules} - {*rules_within(bounds)}}
    assert absent == ({"disk"} if snapshots else {"disk", "snapshot"})


def test_a_message_that_was_not_sent_is_no_step_and_a_loss_is_no_event():
    timeout, request = Occur(2, ElectionTimeout()), Deliver(request_vote())
    with with_bugs():
        taken = CaseMaker(Bounds(servers=2)).taken([request, timeout, request, timeout, request])
    assert [each.sent_in and each.sent_in[0] for each in taken] == [None, 0, None, 0]
    with pytest.raises(AssertionError):
        event_of(Lose(request.message))


@pytest.mark.parametrize("profiler", [None, lambda *_: None], ids=["none", "one"])
def test_a_profiler_outlasts_the_making_of_a_case(profiler):
    with with_bugs():
        maker = CaseMaker(Bounds(servers=2))
    before = sys.getprofile()
    sys.setprofile(profiler)
    try:
        case, after = maker.trace(maker.taken([Occur(1, ElectionTimeout())])), sys.getprofile()
    finally:
        sys.setprofile(before)
    assert after is profiler
    assert "VOTE-SELF" in case.rules
    assert "RESTART-VOTE" not in case.rules


def test_a_vote_does_not_exercise_the_quorum_of_a_commit():
    request = RequestVote(source=1, destination=2, term=1, last_log_index=0, last_log_term=0)
    with with_bugs():
        maker = CaseMaker(Bounds(servers=2))
        case = maker.trace(maker.taken([Occur(1, ElectionTimeout()), Deliver(request)]))
    assert "VOTE-ONCE" in case.rules
    assert "COMMIT-QUORUM" not in case.rules


def test_a_case_can_be_made_under_a_profiler_in_c():
    with with_bugs(), cProfile.Profile():
        maker = CaseMaker(Bounds(servers=2))
        assert maker.trace(maker.taken([Occur(1, ElectionTimeout())])).rules


@pytest.mark.parametrize("effective", ["append", "apply"])
def test_a_bug_of_membership_belongs_to_its_own_protocol(effective):
    with with_bugs(*BUGS, "not for vectors"):
        left_out = BUGS.keys() - bugs_within(Bounds(membership="both", effective=effective))
    protocols = {
        name: bug.bounds.effective for name, bug in BUGS.items() if bug.bounds.membership != "none"
    }
    assert left_out == {name for name, own in protocols.items() if own != effective}


def test_a_bug_that_remembers_shows_only_once_its_memory_matters():
    bugs = [name for name, bug in BUGS.items() if remembers(bug) and not bug.bounds.features]
    with with_bugs(*bugs):
        maker, answers = CaseMaker(Bounds()), BugAnswers(Bounds())
    taken = maker.taken([Occur(1, Restart()), Occur(1, ElectionTimeout()), Occur(1, Restart())])
    assert answers.showing_in(taken[:2]) == set() < answers.showing_in(taken) < {*bugs}
    assert not any(answers.answers(each.local) for each in taken)


@pytest.mark.parametrize(("text", "words"), [("", "it is empty"), ("{} {}", "more follows")])
def test_a_file_that_is_no_json_is_refused_with_the_reason(text, words, suite, tmp_path):
    (write(suite, tmp_path) / "step.json").write_text(text)
    with pytest.raises(NoSuite, match=words):
        read_suite(tmp_path)


def test_only_json_files_are_refused_for_their_nesting(suite, tmp_path):
    nested = b"[" * 5000 + b"]" * 5000
    (write(suite, tmp_path) / "README.md").write_bytes(nested)
    assert read_suite(tmp_path).texts["README.md"] == nested
    (tmp_path / "step.json").write_bytes(nested)
    with pytest.raises(NoSuite, match=r"step\.json.*nested"):
        read_suite(tmp_path)


def test_the_envelope_keeps_the_bounds_of_features():
    features = {"reads": "lease", "max_rounds": 2, "snapshots": True, "membership": "joint"}
    bounds = Bounds(voters=2, learners=True, pre_vote=True, **features)
    assert bounds_part(bounds).as_bounds() == bounds
