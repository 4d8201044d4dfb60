"""``raft-ref wire``: its files, its reading of fields, and its results."""

import json
import re

import pytest
from jsonschema import Draft202012Validator

from model_check.bench import installations
from model_check.bench.installations import TimedProcess
from model_check.cli.main import run
from model_check.support.stop_reason import StopReason
from model_check.wire.answer import wire_answer
from model_check.wire.report import WireVerdict, wire_report
from spec import formats
from tests.support.doc_examples import differences
from tests.support.file_variants import ENCODINGS, LOGGERS, text_of
from tests.support.markdown import FENCED
from tests.support.paths import ROOT
from tests.support.untested import UNTESTED
from tests.support.wire_scripts import Script, led

REPORTS = Draft202012Validator(formats.schema("wire_report"))
BLOCKS = dict(re.findall(r"```(\w+)\n(.*?)```", formats.page("wire_format"), re.DOTALL))
EXAMPLE = BLOCKS["json"]


@pytest.fixture
def wire(tmp_path, monkeypatch, capsys):
    """Runs the command on bytes or records, and returns its exit code, report and text."""
    monkeypatch.chdir(tmp_path)

    def check(content, *options, fields=None):
        if isinstance(content, list):
            content = text_of(map(json.dumps, content)).encode()
        (tmp_path / "run.ndjson").write_bytes(content)
        if fields is not None:
            (tmp_path / "fields.toml").write_text(fields)
            options += ("--fields", "fields.toml")
        code = run(["wire", "run.ndjson", UNTESTED, "--json", "report.json", *options])
        text, report = "".join(capsys.readouterr()), tmp_path / "report.json"
        if not report.exists():
            return code, None, text
        REPORTS.validate(data := json.loads(report.read_text()))
        return code, data["wires"][0], text

    return check


def test_the_documented_example(wire):
    schema = Draft202012Validator(formats.schema("wire"))
    for line in EXAMPLE.splitlines():
        schema.validate(json.loads(line))
    code, _, text = wire(EXAMPLE.encode())
    assert code == 1
    page = (ROOT / "docs/how-to/check-a-recorded-run.md").read_text("utf-8")
    (shown,) = (block for _, language, block in FENCED.findall(page) if language == "text")
    assert differences(tuple(filter(None, shown.splitlines())), text) == []
    assert "term = Term, success = VoteGranted" in text  # how the fields were read
    assert "not reached leaders, committed entries, applied commands, snapshots" in text


@pytest.mark.expensive
@pytest.mark.parametrize("variant", [*ENCODINGS, *LOGGERS])
def test_ordinary_variants_of_a_file(wire, variant):
    text = text_of(LOGGERS.get(variant, list)(EXAMPLE.splitlines()))
    code, report, _ = wire(ENCODINGS.get(variant, str.encode)(text))
    (finding,) = report["findings"]
    assert (code, finding["rule"], report["lines"]) == (1, "RESTART-VOTE", 12)
    assert [record["event"] for record in finding["messages"]] == [
        "send",
        "send",
        "handled",
        "up",
        "handled",
    ]


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ('{"e":"up","server":0,"life":1}', "life 1 begins twice"),
        ('{"e":"deliver","id":9,"call":9,"life":1}', "request 9 has not been sent"),
        ('{"e":"deliver","id":1,"call":9,"life":1}', "a request to 1 is delivered to 0"),
        ('{"e":"deliver","id":1,"call":9,"life":9}', 'life 9 has no line "up"'),
        ('{"e":"handled","call":1,"v":{}}', "call 1 is not being handled"),
        ('{"e":"return","call":9}', "call 9 has not been handled"),
        ('{"e":"return","call":9}', '"handled" and "return" of a call in this order'),
        ('{"e":"return"}', "missing required field `call`"),
        ('{"e":"sent","id":9}', "'sent'"),
        ('{"e":"return","call":}', "run.ndjson"),
        (EXAMPLE.splitlines()[3], "request 1 is sent twice"),
    ],
)
def test_a_malformed_line_is_named(wire, line, message):
    code, report, text = wire(f"{EXAMPLE}{line}\n".encode())
    assert (code, report["verdict"]) == (2, "malformed")
    assert "run.ndjson, line 13: " in text
    assert message in text


def test_a_cut_line_is_noted_and_a_strange_one_is_not_passed_over(wire):
    clean = text_of(map(json.dumps, led().records))
    code, report, _ = wire(f'{clean}{{"e":"se'.encode())
    assert (code, len(report["notes"])) == (0, 1)
    assert wire(f'{clean}{{"E":"return","call":1}}\n'.encode())[0] == 2
    assert wire(f'{clean}{{"call":1,"v":null}}\n'.encode())[0] == 4
    assert wire(b"")[0] == 2


def renamed(records, **names):
    text = json.dumps(records)
    for old, new in names.items():
        text = text.replace(f'"{old}"', f'"{new}"')
    return json.loads(text)


@pytest.mark.parametrize(
    ("names", "reason"),
    [
        ({"PrevLogIndex": "Base"}, "is known as prev_log_index"),
        ({"Entries": "Stuff"}, "its field Stuff is not understood"),
        ({"Success": "Fine"}, "no field is known as success"),
        ({"LastLogIndex": "LastIdx", "LastLogTerm": "LogIdx"}, "each of LastIdx and LogIdx"),
        ({"Command": "Members"}, "its field Members is not understood"),
        ({"RequestVote": "Ask"}, "of no known kind"),
        ({"PrevLogIndex": "A", "LeaderCommit": "B"}, "is known as prev_log_index or commit"),
    ],
)
def test_it_does_not_guess(wire, names, reason):
    script = led()
    script.apply(1, 1)  # a breach, unless a message that is not understood allows it
    code, report, text = wire(renamed(script.records, **names))
    assert (code, report["findings"]) == (4, [])
    assert reason in text


def test_a_number_of_another_type_is_named(wire):
    script = led()
    script.records[6]["v"]["Term"] = 1.0
    code, _, text = wire(script.records)
    assert code == 4
    assert "its field Term is 1.0: record its numbers without" in text


def test_numbers_in_quotes_are_read(wire):
    quoted = re.sub(r'("\w*(?:Term|Index)"):(\d+)', r'\1:"\2"', EXAMPLE)
    assert '"Term":"1"' in quoted
    assert [finding["rule"] for finding in wire(quoted.encode())[1]["findings"]] == ["RESTART-VOTE"]


def test_the_limits_on_servers_and_numbers_hold(wire, monkeypatch):
    script = led()
    script.tell(1, 0, "MsgAppResp", 1, str(2**53))
    assert "is above 2⁵³ - 1" in wire(script.records)[2]
    monkeypatch.setattr("model_check.wire.roster.MAX_SERVERS", 2)
    code, _, text = wire(led().records)
    assert (code, "more than 2 servers" in text) == (2, True)


def test_missing_evidence_is_not_blamed_on_the_fields(wire):
    script = led()
    script.add("gap", reason="a frame was cut")
    code, report, text = wire(script.records)
    assert (code, report["withheld"]) == (4, report["reasons"])
    assert "a frame was cut" in text
    assert "--fields" not in text


def test_methods_without_any_known_name_are_listed(wire):
    script = Script()
    script.send(0, 1, "Canvass", Era=1)
    code, _, text = wire(script.records)
    assert code == 4
    assert "if any of Canvass is one, name its kind under [methods]" in text


@pytest.mark.parametrize(
    ("name", "trial", "real"), [("Kind", "trial", "real"), ("MsgType", 0, 1), ("Real", False, True)]
)
def test_pre_votes_with_an_unknown_mark_are_no_second_votes(wire, name, trial, real):
    def votes(*marks):
        script = Script()
        for source, mark in zip((0, 2, 2), marks, strict=True):
            fields = {"Term": 1, "LastLogIndex": 0, "LastLogTerm": 0, name: mark}
            script.reply(script.deliver(script.send(source, 1, "Vote", **fields)), Granted=True)
        return script.records

    code, _, text = wire(votes(trial, trial, real))
    assert code == 4
    assert f"its field {name} has several values, and may mark a pre-vote" in text
    assert wire(votes(trial, trial, trial))[0] == 1
    fields = f"[fields.vote]\npre_vote = '{name}={json.dumps(trial)}'"
    code, _, text = wire(votes(trial, trial, real), fields=fields)
    assert (code, "no leader was elected" in text) == (0, True)
    assert wire(votes(real, trial, real), fields=fields)[0] == 1


def test_a_misspelt_name_is_read(wire):
    script = led()
    script.apply(1, 1)
    code, _, text = wire(renamed(script.records, Term="Trem", Entries="Entires"))
    assert code == 1
    assert "term = Trem" in text
    assert "entries = Entires" in text


def test_a_wire_that_contradicts_itself_at_once_is_inconclusive():
    script = led()
    script.offer(0, 1, 1, (0, 0), [(1, "y")])
    assert script.verdict().verdict == "inconclusive"


def test_the_documented_corrections_are_followed(wire):
    script = Script()
    fields = {"Term": 1, "LastLogIndex": 0, "LastLogTerm": 0, "Urgent": True}
    script.reply(script.deliver(script.send(0, 1, "Vote", **fields)), VoteGranted=True)
    for status in (1, 0):
        fields = {"Term": 1, "Base": {"At": 0}, "PrevTerm": 0, "Log": [{"Term": 1}], "Commit": 0}
        script.reply(script.deliver(script.send(0, 1, "Raft.Push", **fields)), Status=status)
        script.apply(0, 1)
    assert wire(script.records)[0] == 4
    _, report, _ = wire(script.records, fields=BLOCKS["toml"])
    assert [finding["rule"] for finding in report["findings"]] == ["COMMIT-QUORUM"]
    del script.records[report["findings"][0]["line"] - 1]
    assert wire(script.records, fields=BLOCKS["toml"])[0] == 0


@pytest.mark.parametrize("fields", ["[fields.append]\nx='y'", "[fields.x]", "[origins]\nx=1", "["])
def test_wrong_corrections_are_refused(wire, fields):
    code, report, text = wire(EXAMPLE.encode(), fields=fields)
    assert (code, report) == (2, None)
    assert "fields.toml" in text


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ('Ask = "Vote"', "'Ask' has the unknown kind 'Vote'; use one of vote, pre-vote"),
        ('Raft.Ask = "vote"', 'in quotes, as in "Raft.Ask"'),
    ],
)
def test_a_wrong_method_in_the_corrections_is_named(wire, line, message):
    code, _, text = wire(EXAMPLE.encode(), fields=f"[methods]\n{line}")
    assert code == 2
    assert message in text


def test_an_origin_that_may_be_either_is_lenient_until_it_is_given(wire):
    script = led()
    script.stand(1, 2, 2, (2, 1))
    script.records[6]["v"]["LastLogIndex"] = 1
    code, report, _ = wire(script.records)
    assert (code, report["origins"]["last"]) == (0, [0, 1])
    assert wire(script.records, fields="[origins]\nlast = 1")[0] == 1


def test_the_text_of_users_stays_text(wire, tmp_path):
    odd = "<script>\x1b[2J\n::error::\ud800"
    content = EXAMPLE.replace('"Term":1,', f'"Term":1,{json.dumps(odd)}:{json.dumps(odd)},')
    content = re.sub(r'("server"|"to"):1', lambda found: f"{found[1]}:{json.dumps(odd)}", content)
    code, _, text = wire(content.encode(), "--html", "page.html")
    page = (tmp_path / "page.html").read_text()
    assert code == 1
    assert "&lt;script&gt;" in page
    assert not re.search("<script>|\x1b", page)
    assert not re.search("\x1b|^::", text, re.MULTILINE)


def test_several_runs_have_the_worst_verdict(wire, tmp_path):
    (tmp_path / "other").write_text(EXAMPLE)
    code, first, text = wire(led().records, "other")
    assert (code, first["verdict"]) == (1, "conforms")
    assert text.startswith("violated: of 2 runs")


@pytest.mark.parametrize(("lines", "advice"), [(0, "--budget"), (9, "--fields")])
def test_only_a_wire_that_was_not_read_gets_the_advice_for_a_stop(lines, advice):
    verdict = WireVerdict(file="run", verdict="inconclusive", reasons=["any words"], lines=lines)
    assert advice in wire_answer(wire_report([verdict]), None, StopReason("time", "words")).advice


@pytest.mark.expensive
def test_the_benchmark_checks_wires_that_conform(monkeypatch, capsys):
    def in_process(words):
        code = run(words[-2:])
        return TimedProcess(code, f"{capsys.readouterr().out}2048\n".encode(), "", 1, 0.5)

    monkeypatch.setattr(installations, "timed", in_process)
    assert run(["bench", "wire", "--lines", "2000", "--json", "-"]) == 0
    report = json.loads(capsys.readouterr().out)
    Draft202012Validator(formats.schema("bench_wire_report")).validate(report)
    assert [measured["lines"] for measured in report["wires"]] == [200, 2000]
