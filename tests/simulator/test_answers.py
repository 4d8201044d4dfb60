"""What clients are told about their writes."""

from dataclasses import replace
from functools import reduce

import msgspec
import pytest

from model_check.cli.main import run as command
from model_check.explain.causes import ExplainedRun
from model_check.explain.story import story
from model_check.kernel.counterexample import replay
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.consequences.dependence import BlamedBreaches
from model_check.simulator.healing.healed import Healed, RunHealer
from model_check.simulator.run import NEW_COMMAND, Run, RunMove
from model_check.stateful.machines import step_machine
from model_check.stepped.protocol.replies import AnswerPart
from model_check.stepped.servers.confirmation import confirmed
from raft_ref import (
    Appended,
    Apply,
    ChangeRequest,
    ClientRequest,
    ElectionTimeout,
    Entry,
    HeartbeatTimeout,
    Log,
    Members,
    NodeState,
    NotLeader,
    ReadRequest,
    Restart,
)
from raft_ref.disk import AsyncDisk
from spec.observation.answers import ClientAnswer
from spec.observation.extensions.disk import ReportedState
from spec.properties import ClientAnswers
from spec.properties.answers.shared_map import SharedMap
from spec.property_forms import Step
from tests.simulator.test_healing import adapter  # noqa: F401
from tests.support import answering
from tests.support.healing_runs import change, opaque
from tests.support.simulated_servers import core

ALL = {(one, other) for one in (1, 2, 3) for other in (1, 2, 3)}
BEAT, TIMEOUT, NEW = HeartbeatTimeout(), ElectionTimeout(), NEW_COMMAND
RUNS = {
    "kept": [(1, NEW, {(1, 2)}), (2, TIMEOUT, ALL), (2, NEW, ALL)],
    "open": [(1, NEW, {(1, 2), (1, 3)}), (2, TIMEOUT, ALL)],
    "lost": [
        *[(1, NEW, ()), (2, TIMEOUT, {(2, 3), (3, 2)}), (2, NEW, {(2, 3), (3, 2)})],
        *[(2, BEAT, ALL), (1, ReadRequest(1), ())],
    ],
    "busy": [(1, NEW, ()), (1, ClientRequest("v2"), ()), (1, BEAT, ALL)],
    "change": [(1, NEW, ()), (1, change([1, 2]), ()), (1, change([1, 3]), ()), (1, BEAT, ALL)],
}


def played(servers, name):
    """Each step is a server, an event, and the links that then deliver."""
    run = Run(servers).resume()
    for node, event, links in [(1, TIMEOUT, ALL), (1, NEW, ALL), *RUNS[name]]:
        run.links.discard(run.pending)
        move = next(run.moves_for(node, event))
        while move and run.violated is None:
            run.take(move)
            move = next(
                (RunMove(it.link[1], None, it) for it in run.pending if it.link in links), 0
            )
    return run


def on_core(name, run):
    features = ["single_server_changes", "read_index"]
    return played(core(features, required=True, core=f"{answering.__name__}:{name}"), run)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "steps", "words"),
    [
        ("refuses_when_deposed", "kept", "later refused it, but 'v2' of term 1 at index 2 is"),
        ("names_the_index_after_its_commits", "change", "at index 2 in term 1, but appended"),
        ("names_the_term_of_its_log", "kept", "in term 1, but appended 'v3' of term 2"),
        ("merges_equal_commands", "busy", "two writes share an entry"),
        ("refuses_too_late_when_busy", "busy", "S1 refused 'v2', but 'v2' of term 1 at index 3"),
        ("refuses_too_late_when_busy", "change", "S1 refused the change to (voters S1, S2), but"),
        ("accepts_a_change_that_it_drops", "change", "(voters S1, S3) is accepted at index 3"),
    ],
)
def test_a_wrong_answer_is_found_and_confirmed(name, steps, words):
    run = on_core(name, steps)
    again = replay(run.servers.setup.system(), [each.action for each in run.moves])
    assert run.violated == again.violation.property == "ClientAnswers"
    assert words in again.violation.explanation
    assert any("answers that a write is" in each.text for each in story(again, None, {}))


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "steps", "harm"),
    [
        ("refuses_when_deposed", "kept", "a refused write takes effect"),
        ("refuses_too_late_when_busy", "busy", "a refused write takes effect"),
        ("names_the_term_of_its_log", "kept", "tells a client the wrong outcome of its write"),
    ],
)
def test_the_headline_is_the_harm_to_the_client(name, steps, harm):
    run = on_core(name, steps)
    again = replay(run.servers.setup.system(), [each.action for each in run.moves])
    assert ExplainedRun(again, BlamedBreaches(None)).headline.endswith(f": {harm}")


@pytest.mark.expensive
@pytest.mark.parametrize(
    "name", ["step", "refuses_what_is_lost", "accepts_once_committed", "redirects_readers"]
)
def test_right_answers_may_be_odd(name):
    assert {on_core(name, each).violated for each in RUNS} == {None}


def test_a_healing_phase_may_commit_the_refused_write():
    run, healer = on_core("refuses_when_deposed", "open"), RunHealer("0", Healed(), lambda: None)
    healer.offer(run, 100)
    assert (run.violated, healer.finding.violated) == (None, "ClientAnswers")


def test_an_adapter_reports_answers(adapter):  # noqa: F811
    setup = adapter(mutant=f"{answering.__file__}:adopt_term")
    with opaque(setup) as servers:
        run = played(servers, "kept")
    assert confirmed(setup, run).violation.property == "ClientAnswers"


def test_the_stateful_tests_check_answers():
    state = step_machine(answering.merges_equal_commands, only=["ClientAnswers"])()
    state.start(servers=1, spare=0, batch=1, features=())
    for event in (TIMEOUT, NEW):
        state.cluster.occur(1, event)
    with pytest.raises(AssertionError, match="two writes share an entry"):
        state.cluster.occur(1, ClientRequest("v1"))


def test_explorations_leave_it_out(capsys):
    for words in ("check --max-term 1 {}", "conform explore {} -- true"):
        assert command(words.format("--property ClientAnswers").split()) == 2
        assert "an exploration cannot check it" in capsys.readouterr().err
    setup = Setup(bounds=Bounds())
    assert [it.name for it in {*setup.run_properties} - {*setup.chosen_properties}] == [
        "ClientAnswers"
    ]


def step_in(line):
    """The server, and then ``asks C``, ``applies C I T``, ``OUTCOME C [I [T]]`` or another word."""
    node, *parts = line.replace(" ", ",", 1).split(",")
    event, outputs = BEAT, []
    for word, *rest in map(str.split, parts):
        numbers = [*map(int, rest[1:])]
        if word in ("asks", "crashes"):
            event = ClientRequest(*rest) if rest else Restart()
        elif word == "applies":
            outputs.append(Apply(numbers[0], Entry(numbers[1], rest[0])))
        else:
            outputs.append(ClientAnswer(word, rest[0], None, *numbers) if rest else NotLeader(2))
    state = ReportedState(disk=AsyncDisk())
    return Step(int(node), state, event, state, tuple(outputs))


@pytest.mark.parametrize(
    ("lines", "words"),
    [
        ("1 asks a, refused a; 2 applies a 1 1", "was refused"),
        ("1 asks a; 2 applies a 1 1; 1 refused a", "was refused"),
        ("1 asks a; 1 committed a 1; 1 crashes; 2 applies b 1 2", "but 'b' of term 2"),
        ("1 asks a; 1 applies b 1 1; 1 committed a 1", "but 'b' of term 1"),
        ("1 asks a, accepted a 1 1; 1 applies a 1 2", "told another index or term"),
        ("1 asks a; 1 asks b; 1 committed a 1, committed b 1", "share an entry"),
        ("1 refused a", "no client has asked"),
        ("1 asks a, unknown a; 2 applies a 1 1", None),
        ("1 asks a, redirects; 2 applies a 1 1", None),
        ("1 asks a, refused a; 2 asks a; 2 applies a 1 1; 1 asks a, refused a", None),
        ("1 asks a; 2 refused a; 1 accepted a 2 1; 2 applies a 1 1, applies a 2 1", None),
        ("1 asks a, accepted a 1 1; 2 applies b 1 2; 1 refused a", None),
        ("1 asks a, accepted a 1 1; 1 crashes; 1 asks b, accepted b 1 1, applies b 1 1", None),
        ("1 asks a, accepted a 1 1; 1 asks a, committed a 1 1, applies a 1 1", None),
    ],
)
def test_answers_that_name_their_write(lines, words):
    item = ClientAnswers()
    memory = item.initial()
    for step in map(step_in, lines.split("; ")):
        assert item.violation(memory) is None
        item.remember(memory, step)  # another continuation must leave no trace
        memory = item.remember(memory, item.fact(step))
    assert item.violation(memory) is None if words is None else words in item.violation(memory)


@pytest.mark.parametrize(
    ("lines", "harm"),
    [
        (
            "1 asks a; 1 applies b 1 1; 1 committed a 1",
            "another entry replaces an acknowledged write",
        ),
        ("1 asks a, accepted a 1 1; 1 applies b 1 1", ""),
    ],
)
def test_only_a_harm_that_the_answers_show_is_named(lines, harm):
    item = ClientAnswers()
    memory = reduce(item.remember, map(step_in, lines.split("; ")), item.initial())
    assert item.violation(memory)
    assert item.harm(memory) == harm


@pytest.mark.parametrize(
    ("answer", "words"),
    [
        ({"outcome": "accepted", "index": 1}, "lacks 'term'"),
        ({"outcome": "committed"}, "lacks 'index'"),
        ({"outcome": "refused", "command": "a", "members": {"voters": [1]}}, "both command and"),
    ],
)
def test_an_answer_must_have_the_fields_of_its_outcome(answer, words):
    with pytest.raises(msgspec.ValidationError, match=words):
        msgspec.convert(answer, AnswerPart)


def test_each_version_of_a_shared_map_keeps_its_values():
    versions = [SharedMap()]
    for number in range(1500):
        versions.append(versions[-1].put(f"v{number}", number))
    for size in (33, 1400):
        found = [versions[size].get(f"v{number}") for number in range(1500)]
        assert found == [*range(size), *[None] * (1500 - size)]


def test_a_change_may_be_compacted_and_left_in_the_step_that_accepts_it():
    new = Members.all_voting({2, 3})
    joint = replace(new, outgoing=frozenset({1}))
    after = NodeState().with_log(
        Log((Entry(1, None, new),), snapshot_index=1, snapshot_term=1, snapshot_members=joint)
    )
    outputs = Appended(index=1, term=1), Apply(1, Entry(1, None, joint))
    step = Step(1, NodeState(), ChangeRequest(joint), after, outputs)
    assert ClientAnswers().initial().after(step).broken is None
