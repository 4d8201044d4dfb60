"""Exit code 0 means that the main properties were tested, and that no line was passed over."""

import json
from types import SimpleNamespace

import pytest

from model_check.adequacy import OF_RECORDING, OF_SEARCH, adequacy
from model_check.cli.main import run
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.vacuity import exploration_adequacy, search_adequacy
from model_check.world.harness import Harness
from model_check.world.search import ThreadedResult
from spec.properties import ALL_PROPERTIES
from tests.cli.test_linearizable_files import columns, maps, objects
from tests.support.campaigns import TOY
from tests.support.maelstrom_runs import judged_nodes
from tests.support.wire_scripts import led
from tests.support.world_runs import healthy

ES, LM, LC = OF_SEARCH
ALL = {milestone for milestones in OF_SEARCH.values() for milestone in milestones}
ONE_TERM = ALL - {"election_with_entries"}


@pytest.fixture
def judge(tmp_path, capsys):
    """Runs a command on files with these texts. Returns the exit code, and the output as a line."""

    def judged(command, *texts, options=()):
        paths = [tmp_path / f"{number}.txt" for number in range(len(texts))]
        for path, text in zip(paths, texts, strict=True):
            path.write_text(text)
        code = run([*command.split(), *map(str, paths), *options])
        return code, " ".join("".join(capsys.readouterr()).split())

    return judged


def ndjson(records):
    return "".join(json.dumps(record) + "\n" for record in records)


def assert_untested(judge, command, text, names):
    """The advice names just these properties, and following it gives a pass that admits them."""
    code, said = judge(command, text)
    assert code == (4 if names else 0), said
    if names:
        assert f"--allow-untested {names} " in f"{said} "
        code, said = judge(command, text, options=["--allow-untested", names])
        assert (code, "not tested" in said) == (0, True), said


# --- the decision --------------------------------------------------------------------------------


def test_a_search_needs_what_the_specification_says():
    for each in (each for each in ALL_PROPERTIES if each.name in OF_SEARCH):
        assert all(not any_of.isdisjoint(OF_SEARCH[each.name]) for any_of in each.exercised_by)


def test_only_names_excuse_a_check_that_has_tested_nothing():
    assert [*adequacy(OF_SEARCH, (), "", bounded=OF_SEARCH).untested] == [ES, LM, LC]
    assert [*adequacy(OF_SEARCH, (), "", allowed=[ES, LC]).untested] == [LM]


@pytest.mark.parametrize(
    ("bounds", "reached", "has_default_terms", "untested"),
    [
        (Bounds(max_term=1), ONE_TERM, False, []),
        (Bounds(max_term=1), ONE_TERM, True, [LC]),
        (Bounds(max_term=1), ALL, True, [LC]),
        (Bounds(max_term=2), ONE_TERM, False, [LC]),
        (Bounds(max_term=2), ALL, False, []),
        (Bounds(max_log=0), {"election", "contested_election"}, True, []),
        (Bounds(max_term=2, only_timeout=(1,)), ONE_TERM - {"contested_election"}, False, []),
        (Bounds(max_term=0), set(), False, [ES, LM, LC]),
        (Bounds(servers=1), {"election", "commit"}, False, [ES, LM, LC]),
    ],
)
def test_only_a_chosen_bound_excuses_a_property(bounds, reached, has_default_terms, untested):
    found = exploration_adequacy(Setup(bounds=bounds), reached, has_default_terms=has_default_terms)
    assert [*found.untested] == untested


@pytest.mark.parametrize(
    ("names", "untested"),
    [
        ((ES,), []),
        ((LC,), [LC]),
        (("StateMachineSafety", "LinearizableReads"), []),
        (("LinearizableReads",), ["LinearizableReads"]),
    ],
)
def test_some_chosen_property_must_be_tested(names, untested):
    found = exploration_adequacy(Setup(bounds=Bounds(), properties=names), ONE_TERM)
    assert [*found.untested] == untested


def test_a_hidden_field_leaves_its_properties_untested():
    found = search_adequacy(Setup(bounds=Bounds()), ALL, "", unjudged={LM: ["log"], LC: ["log"]})
    assert ([*found.untested], found.remedy) == ([LM, LC], "let the adapter give log")


# --- searches ------------------------------------------------------------------------------------


@pytest.mark.expensive
def test_a_core_that_elects_nobody_does_not_hold(judge, tmp_path):
    (mutant := tmp_path / "refusing.py").write_text("def is_up_to_date(*_): return False\n")
    command = "check --servers 2 --max-term 1 --engine reference"
    assert judge(command)[0] == 0
    code, said = judge(command, options=["--mutant", f"{mutant}:is_up_to_date"])
    assert (code, "no leader was elected" in said) == (4, True), said


@pytest.mark.expensive
def test_the_default_bound_on_terms_is_no_choice(judge):
    command = "conform explore --servers 2 --values 1 --engine reference"
    code, said = judge(command, options=["--", *TOY])
    assert (code, "terms up to 2" in said) == (0, True), said
    assert judge(f"{command} --max-term 1", options=["--", *TOY])[0] == 0
    assert judge(f"{command} --allow-untested {LC}", options=["--", *TOY])[0] == 0


@pytest.mark.expensive
def test_a_short_simulation_does_not_hold(judge):
    code, said = judge("cluster simulate --runs 1 --seconds 0.3 --jobs 1")
    assert (code, "raise --runs or --seconds" in said) == (4, True), said


@pytest.mark.expensive
def test_nodes_without_faults_pass_with_a_note(tmp_path):
    report = judged_nodes(tmp_path, settings={"runs": 1, "seconds": 3, "has_faults": False})
    assert report.verdict == "conforms"
    assert any(LC in note for note in report.runs[0].notes)


def test_a_run_of_the_world_needs_a_second_leader(tmp_path):
    def untested(notes):
        reached = notes.judged(tmp_path).world.milestones
        search = SimpleNamespace(harness=Harness(()), scenes={})
        empty = {"runs": 1, "causes": (), "seen": frozenset(), "inconclusive_reasons": ()}
        result = ThreadedResult(search=search, planned=1, reached={}, milestones=reached, **empty)
        return [*result.adequacy(()).untested]

    assert untested(healthy()) == [ES, LC]
    assert untested(healthy().state(2, term=2, role="leader")) == []


# --- traces and wires ----------------------------------------------------------------------------


def message_trace(*, commit=1, entries=({"term": 1, "command": "x"},), rival=2):
    """Server 3 hears from the leaders of terms 1 and 2, whose own lines are missing."""

    def request(source, term, prev, entries, commit):
        fields = {"term": term, "prev_log_index": prev, "prev_log_term": prev}
        fields |= {"entries": [*entries], "leader_commit": commit}
        message = {"kind": "AppendEntries", "fields": fields}
        return {"event": "receive", "server": 3, "message": {"from": source, "to": 3, **message}}

    lines = [
        {"format": "raft-ref", "version": 1, "servers": [1, 2, 3]},
        {"event": "start", "server": 3},
        request(1, 1, 0, entries, commit),
    ]
    return ndjson(lines + [request(rival, 2, len(entries), (), commit)] * bool(rival))


NO_STATE = ndjson(
    [
        {"format": "raft-ref", "version": 1, "servers": [1, 2, 3]},
        {"event": "start", "server": 1, "state": {}},
        {"event": "election_timeout", "server": 1},
    ]
)


@pytest.mark.parametrize(
    ("text", "names"),
    [
        (message_trace(), ""),
        (message_trace(rival=None), f"{ES},{LC}"),
        (message_trace(rival=1), ES),
        (message_trace(commit=0), LC),
        (message_trace(commit=0, entries=()), f"{LM},{LC}"),
        (NO_STATE, ",".join(OF_RECORDING)),
    ],
    ids=["all", "calm", "one-candidate", "no-commit", "no-entry", "no-state"],
)
def test_a_trace_passes_only_if_it_could_have_failed(text, names, judge):
    assert_untested(judge, "trace", text, names)


def wire(*, commit=2, is_calm=False):
    script = led()
    script.append(0, 1, 1, (2, 1), commit=commit)
    if not is_calm:
        script.vote(1, 2, 2, (2, 1))
        script.append(1, 0, 2, (2, 1))
    return ndjson(script.records)


@pytest.mark.parametrize(
    ("text", "names"),
    [(wire(), ""), (wire(commit=0), LC), (wire(is_calm=True), f"{ES},{LC}")],
    ids=["all", "no-commit", "calm"],
)
def test_a_wire_passes_only_if_it_could_have_failed(text, names, judge):
    assert_untested(judge, "wire", text, names)


def test_wires_count_together_but_a_leader_must_follow_the_commit_of_its_own_run(judge):
    assert judge("wire", wire(is_calm=True), wire())[0] == 0
    assert judge("wire", wire(is_calm=True), wire(commit=0))[0] == 4


def test_an_unknown_name_is_refused(judge):
    code, said = judge("wire", wire(), options=["--allow-untested", "Liveness"])
    assert (code, "is not one of" in said) == (2, True)


# --- histories -----------------------------------------------------------------------------------

BOTH = "lost-write,stale-read"


def native(key="x", invoked=3):
    write = {"operation": "set", "client": "a", "key": "x", "value": "1", "result": "OK"}
    read = {"operation": "get", "client": "b", "key": key, "result": "1" if key == "x" else None}
    return ndjson(
        [write | {"invoked": 1, "responded": 2}, read | {"invoked": invoked, "responded": 4}]
    )


@pytest.mark.parametrize(
    ("calls", "names"),
    [
        ("write 1; read nil -> ok 1", ""),
        ("acquire nil; release nil", ""),
        ("txn [[:w :x 1]]; txn [[:r :x nil]] -> ok [[:r :x 1]]", ""),
        ("write 1 -> info 1; read nil -> info nil", BOTH),
        ("write 1; write 2; read nil -> fail nil", BOTH),
        ("write 1 -> fail 1; read nil -> ok nil", BOTH),
        ("read nil -> ok nil; write 1", BOTH),
        ("write 1 -> info 1; read nil -> ok 1", BOTH),
        ("write 1 -> info 1; read nil -> ok 1; read nil -> ok 1", "lost-write"),
        ("write 1; cas [1 2]", "stale-read"),
        ("txn [[:w :x 1]]; txn [[:r :y nil]]", BOTH),
        ("txn [[:w :x 1]]; txn [[:w :x 2] [:r :x 2]]", BOTH),
    ],
)
def test_a_history_passes_only_if_it_could_have_failed(calls, names, judge):
    assert_untested(judge, "linearizable", columns(*calls.split("; ")), names)


@pytest.mark.parametrize(
    ("text", "names"),
    [(native(), ""), (native(key="/x"), BOTH), (native(invoked=2), BOTH)],
    ids=["later", "other-key", "concurrent"],
)
def test_a_read_must_follow_a_write_of_its_key(text, names, judge):
    assert_untested(judge, "linearizable", text, names)


# --- lines that cannot be read -------------------------------------------------------------------

SOUND = columns("write 1", "write 2", "read nil -> ok 2")
ASKED = SOUND + "7\t:invoke\t:read\tnil\n"
LOGGED = "INFO  jepsen.util - {{:type {1}, :process {0}, :f {2}, :value {3}}}\n"


@pytest.mark.parametrize(
    ("text", "line"),
    [
        (ASKED, "7\tok\t:read\t1"),
        (ASKED, "7 OK read 1"),
        (ASKED, "7\tk"),
        (ASKED, "k\t:read\t1"),
        (ASKED, "INFO  jepsen.util - 7\tokay\tread\t1"),
        (SOUND, "7\tinvoke\tread\tnil"),
        (maps(ASKED), "ue 1}"),
        (maps(ASKED, LOGGED), "INFO  jepsen.util - {:type ok, :process 7, :f :read, :value 1}"),
        (maps(SOUND, LOGGED), "INFO  jepsen.util - {:type invoke, :process 7, :f :read}"),
        (ndjson(objects(ASKED)), 'ad", "value": 1}'),
        (native(), 'ed": 5, "responded": 6, "result": null}'),
        (native(), 'INFO {"client": "b", "key": "x", "oper'),
        (native(), "operation=get client=b key=x invoked=5 responded=6 result=nil"),
    ],
    ids=range(13),
)
def test_a_line_that_may_be_an_operation_is_an_error(text, line, judge):
    assert judge("linearizable", text)[0] == 0
    code, said = judge("linearizable", f"{text}{line}\n")
    assert (code, f"line {len(text.splitlines()) + 1}" in said) == (2, True), said


@pytest.mark.parametrize(
    ("text", "line"),
    [
        (ASKED, "WARN  jepsen.core - a read is slow; 3 nodes are ok"),
        (SOUND, "INFO  jepsen.core - :valid? true, :op {:type :ok}"),
        (native(), 'INFO handler invoked: the config is {"port": 1,'),
        (native(), 'INFO {"level": "info", "key": "a { in a text"}'),
    ],
    ids=range(4),
)
def test_other_lines_of_a_log_are_skipped(text, line, judge):
    assert judge("linearizable", f"{text}{line}\n")[0] == 0


@pytest.mark.parametrize(
    ("command", "text", "line"),
    [
        ("trace", message_trace(), 'eout", "server": 3}'),
        ("wire", wire(), 'dled", "call": 99, "v": {"Term": 1}}'),
    ],
    ids=["trace", "wire"],
)
def test_a_record_without_its_beginning_is_an_error(command, text, line, judge):
    code, said = judge(command, f"{text}{line}\n")
    assert (code, "only a part of an object" in said) == (2, True), said
