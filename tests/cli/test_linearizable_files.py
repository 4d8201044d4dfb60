"""``raft-ref linearizable`` on files as people bring them."""

import gzip
import io
import json
import random
import re
import sys

import pytest
from jsonschema import Draft202012Validator

from model_check.cli import linearizable
from model_check.cli.main import run
from model_check.histories.answer import linearizable_answer
from model_check.inputs import sources
from model_check.linearizability.files import find_runs, read_history
from model_check.linearizability.jepsen.edn import first_form
from model_check.linearizability.jepsen.edn_values import as_text
from model_check.linearizability.judging import judge_history
from raft_ref.support.errors import InputError
from spec import formats
from tests.support.answers import verbose_text
from tests.support.untested import UNTESTED_HISTORY

REPORTS = Draft202012Validator(formats.schema("linearizable_report"))


@pytest.fixture
def judge(tmp_path, capsys):
    """Judges files with these contents. Returns the exit code, and all that was printed."""

    def judged(*contents, options=()):
        paths = [tmp_path / f"{name}.log" for name in "abcdef"[: len(contents)]]
        for path, content in zip(paths, contents, strict=True):
            path.write_bytes(content if isinstance(content, bytes) else content.encode())
        code = run(["linearizable", *map(str, paths), *map(str, options)])
        return code, "".join(capsys.readouterr())

    return judged


def columns(*calls):
    """``history.txt`` with one call after another: ``f value``, or ``f value -> type value``."""
    lines = []
    for process, call in enumerate(calls):
        request, _, answer = call.partition(" -> ")
        f, _, value = request.partition(" ")
        kind, _, result = (answer or f"ok {value}").partition(" ")
        lines += [f"{process}\t:invoke\t:{f}\t{value}\n", f"{process}\t:{kind}\t:{f}\t{result}\n"]
    return "".join(lines)


def maps(text, form="{{:index {index}, :type {1}, :process {0}, :f {2}, :value {3}}}\n"):
    events = (line.split("\t") for line in text.splitlines())
    return "".join(form.format(*event, index=index) for index, event in enumerate(events))


def objects(text):
    names = ("process", "type", "f", "value")
    events = ([first_form(each) for each in line.split("\t")] for line in text.splitlines())
    plain = ([each.strip(":") if isinstance(each, str) else each for each in e] for e in events)
    return [dict(zip(names, each, strict=True)) for each in plain]


def each_line(text, change):
    return "".join(f"{change(line)}\n" for line in text.splitlines())


def keyed(last):
    """Enough events for the fast way through EDN, and every kind of completion."""
    calls = ["read [1 nil] -> ok [1 nil]", "write [1 3]", "write [2 4]", "cas [1 [3 0]]"]
    calls += ["write [1 7] -> fail [1 7]", "cas [1 [0 5]] -> info :timed-out"]
    return ":nemesis\t:info\t:start\tnil\n" + columns(*calls, f"read [1 nil] -> ok [1 {last}]")


STAMP = "2021-02-26 23:39:01,303{GMT}\tINFO\t[jepsen worker 1] jepsen.util: "
SETUP = "INFO jepsen.core - Running test:\n{:generator ({:type :invoke, :f :read})}\n"
ERROR = ':error {:via [#object[Foo 0x1f "a}\\"\nb"]], :at #inst "2020", :set #{\\) ##Inf}} #_ :no'
FORMS = {
    "history.txt": lambda text: text,
    "errors": lambda text: each_line(text, lambda line: f"{line}\tindeterminate: [it closed"),
    "spaces": lambda text: each_line(text, lambda line: "INFO  x - " + line.replace("\t", "  ")),
    "jepsen.log": lambda text: SETUP + each_line(text, STAMP.__add__) + "Everything looks good!\n",
    "colours": lambda text: each_line(text, "\x1b[32mINFO\x1b[0m {}\x1b[0m".format),
    "a log in JSON": lambda text: each_line(text, lambda line: json.dumps({"message": line})),
    "history.edn": maps,
    "records": lambda text: each_line(maps(text), "#jepsen.history.Op".__add__),
    "a vector in a line": lambda text: f"[{maps(text).replace(chr(10), ' ')}]",
    "a list, indented": lambda text: f"; one\n({maps(text).replace(', ', ' ; two' + chr(10))})",
    "exceptions": lambda text: maps(text).replace("}\n", f", {ERROR}}}\n"),
    "maps in a log": lambda text: "starting\n" + each_line(maps(text), "12:00 INFO ".__add__),
    "JSON": lambda text: "\n".join(map(json.dumps, objects(text))),
    "a JSON array": lambda text: json.dumps(objects(text)),
    "Windows": lambda text: maps(text).replace("\n", "\r\n\r\n").encode("utf-8-sig"),
    "gzip": lambda text: gzip.compress(text.encode()),
}


@pytest.mark.expensive
@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize(("last", "code"), [(5, 0), (7, 1)])
def test_every_form_gives_the_same_history(form, last, code, judge):
    found, said = judge(FORMS[form](keyed(last)))
    assert found == code, said
    assert "6 operations, 1 of unknown outcome" in said
    assert "1 operation that failed" in said
    assert "1 event of the nemesis" in said
    assert "compare-and-set register, one for each independent key" in said
    assert not code or "the answer 7 to GET 1, which client 6 got " in said


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("calls", "code"),
    [
        (["write 1", "read nil -> ok nil"], 1),
        (["read nil -> ok 0"], 4),
        (["write 1", 'read nil -> ok "1"'], 1),
        (["write 1", "read nil -> ok true"], 1),
        (["write 1", "cas [1 2] -> fail [1 2]", "read nil -> ok 1"], 0),
        (["write 1 -> info 1", "read nil -> ok nil", "read nil -> ok 1"], 0),
        (["cas [nil 1]", "delete nil", "read nil -> ok nil"], 0),
        (["write [1 2]", "write [3 4]", "read nil -> ok [1 2]"], 2),
        (["write [1 2]", "read nil -> ok nil"], 1),
        (["write [1 2]", "cas [[1 2] [3 4]]", "read nil -> ok (3, 4)"], 0),
        (["write [1 2]", "cas [3 [nil 4]]", "read nil -> ok [1 2]"], 0),
        (["write {:a #{1 2}, :b 1}", "read nil -> ok {:b 1, :a #{2 1}}"], 0),
        (['get nil -> ok ""', 'append "a"', 'append "b"', 'get nil -> ok "ab"'], 0),
        (['append "a"', 'append "b"', 'get nil -> ok "ba"'], 1),
        (["read nil -> ok []", "append 1", "append 2", "read nil -> ok [1 2]"], 0),
        (["append 1", "append 2", "read nil -> ok [12]"], 1),
        (["acquire nil", "release nil -> info nil", "lock nil"], 0),
        (["acquire nil", "release nil -> fail nil", "acquire nil"], 1),
        (["acquire [:a nil]", "acquire [:b nil]"], 0),
        (["release nil"], 4),
        (["txn [[:w 1 2] [:w 2 2]]", "txn [[:r 1 nil] [:r 2 nil]] -> ok [[:r 1 2] [:r 2 2]]"], 0),
        (["txn [[:w 1 2] [:w 2 2]] -> info nil", "txn nil -> ok [[:r 1 2] [:r 2 nil]]"], 1),
        (["txn [[:read :x nil]] -> ok [[:read :x 0]]"], 0),
        (["txn nil -> ok [[:r :x 0] [:r :y nil]]"], 4),
        (["write [7 [[:w 1 2]]]", "read [8 [[:r 1 nil]]] -> ok [8 [[:r 1 2]]]"], 1),
    ],
    ids=str,
)
def test_the_meaning_of_events(calls, code, judge, tmp_path):
    report = tmp_path / "report.json"
    found, said = judge(columns(*calls), options=["--json", report, UNTESTED_HISTORY])
    assert found == code, said
    REPORTS.validate(json.loads(report.read_text()))


@pytest.mark.parametrize(
    ("calls", "options", "code"),
    [
        (["read nil -> ok 0"], ["--initial", "0"], 0),
        (["txn nil -> ok [[:r :x 0]]"], ["--initial", "nil"], 1),
        (["write [1 2]", "write [3 4]", "read nil -> ok [1 2]"], ["--independent"], 0),
        (["write [1 2]", "write [3 4]", "read [1 nil] -> ok [1 2]"], ["--no-independent"], 1),
        (["write 1"], ["--independent"], 2),
        (["write 1"], ["--initial", "[1"], 2),
    ],
)
def test_options_override_what_is_inferred(calls, options, code, judge):
    assert judge(columns(*calls), options=[*options, UNTESTED_HISTORY])[0] == code


WRITE = columns("write 1")


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        (columns("enqueue 1"), "line 1: no model has its function; they have read, write, cas"),
        (keyed(5) + WRITE, "line 16: its value is not [key value]"),
        (columns("cas 1"), "line 1: its value does not suit cas"),
        (columns("txn [[:append 1 2]]"), "but has :append"),
        (columns("txn [[:w 1 2]]", "cas [1 2]"), "has transactions, and also CAS 1 2"),
        (WRITE + "5\t:ok\t:read\t1\n", "line 3: an operation is completed, but was not invoked"),
        (WRITE.replace(":ok", ":invoke"), "line 2: the process has not completed its :write"),
        (WRITE.replace(":ok\t:write", ":ok\t:read"), "has not completed its :write of line 1"),
        (WRITE.replace(":ok", ":okk"), "line 2: the event cannot be read"),
        (WRITE[:-3], "line 2: the value is missing or cut off"),
        (WRITE + SETUP + WRITE, "line 3: a second run begins here"),
        (maps(keyed(5)) * 2, "line 16: a second run begins here"),
        (f"[{maps(WRITE)}][]", "a second history begins here"),
        (maps(WRITE)[:-5], "line 2: the file ends in the middle of a map"),
        ("[" + maps(WRITE), "the file ends in the middle of the list"),
        (maps(WRITE).replace("1}", "1]"), "line 1: it is not valid EDN: ] does not match"),
        (maps(WRITE).replace(":ok", ":done"), "line 2: the type :done is unknown"),
        (maps(WRITE) + "{:valid? true}", "line 3: a map has no :process"),
        (maps(WRITE) + "{:value " + "[" * 200, "nested more than 100 levels"),
        (gzip.compress(WRITE.encode())[:-6], "the compressed file is damaged (it is cut off)"),
        (json.dumps(objects(WRITE), indent=2), "jq -c"),
        (WRITE.encode("utf-16"), "iconv -f UTF-16"),
        ("a note\n", "line 1: no line has an operation"),
    ],
    ids=lambda each: each[-30:] if isinstance(each, str) else "gzip",
)
def test_an_error_names_its_place_and_its_cause(text, complaint, judge):
    code, said = judge(text)
    assert code == 2
    assert complaint in said


@pytest.mark.parametrize(
    "calls",
    [
        ["write 12", "read nil -> ok 12"],
        ["write [1 2]", "write nil", "read nil -> ok nil"],
        ["write 1", "cas [2 3] -> ok false"],
    ],
)
def test_a_history_that_is_cut_off_anywhere_in_its_last_line_is_not_accused(calls, judge):
    text = columns("write 7", "read nil -> ok 7", *calls)
    assert {judge(text[:-lost])[0] for lost in range(1, 20)} == {0, 2}


def test_a_last_line_without_its_end_is_accused_if_no_longer_value_would_help(judge):
    code, said = judge(columns("write 1", "write 12", "read nil -> ok 1")[:-1])
    assert (code, "line 6: the file ends without a line end" in said) == (2, True)
    assert judge(columns("write 1", "write 12", "read nil -> ok 1"))[0] == 1
    assert judge(columns("write 1", "write 2", "read nil -> ok 1")[:-1])[0] == 1
    assert judge(columns("write 12", "read nil -> ok 3", "read nil -> ok 1")[:-1])[0] == 1


@pytest.mark.parametrize(
    "text",
    [
        WRITE.replace(":invoke", "\x1b[32m:invoke\x1b[0m"),
        WRITE.replace("\t", " \t "),
        maps(WRITE).replace("}", ', :pattern #"a\\d"}'),
    ],
    ids=["colours", "spaces", "pattern"],
)
def test_events_are_found_in_decorated_lines(text, judge):
    assert "1 operation, 0 of unknown" in judge(text)[1]


@pytest.mark.parametrize("beginning", [maps(WRITE) + "{:value ", WRITE, '{"operation": '])
def test_a_line_past_the_limit_is_refused(beginning, judge, monkeypatch):
    monkeypatch.setattr(sources, "MAX_LINE", 1 << 18)
    code, said = judge(beginning + "x" * (1 << 20))
    assert (code, "which is the limit" in said, len(said) < 600) == (2, True, True)


# --- the format of raft-ref ----------------------------------------------------------------------


def ours(*operations, client="a", start=0):
    times = ({"invoked": at, "responded": at + 1} for at in range(start, start + 100, 2))
    common = {"client": client, "key": "x", "result": "OK"}
    return "".join(f"{json.dumps(common | next(times) | each)}\n" for each in operations)


CREATE = {"operation": "cas", "expected": None, "value": "1", "result": 1}
GET = {"operation": "get", "result": "1"}
CLEAN = ours(CREATE, GET)


@pytest.mark.parametrize(
    "text",
    [
        gzip.compress(CLEAN.encode()),
        CLEAN.encode("utf-8-sig"),
        "starting\n" + each_line(CLEAN, "2024-01-31T10:00:00Z INFO ".__add__),
        json.dumps([json.loads(each) for each in CLEAN.splitlines()]),
        ours(CREATE | {"ts": 1, "level": "info"}, GET | {"operation": "READ"}),
        ours({"operation": "append", "value": "1"}, GET),
        ours({"operation": "set", "value": 1, "key": 7}, GET | {"key": "7"}, client=0),
        ours({"operation": "txn", "key": None, "value": [["w", "x", 1]]}, GET),
    ],
    ids=["gzip", "mark", "prefix", "array", "fields", "append", "numbers", "transaction"],
)
def test_ordinary_operations_are_read(text, judge):
    code, said = judge(text)
    assert code == 0, said
    assert "2 operations, 0 of unknown" in said


def dated(first, second, third, fourth):
    return ours(
        CREATE | {"invoked": first, "responded": second},
        GET | {"invoked": third, "responded": fourth, "result": None},
    )


@pytest.mark.parametrize(
    "times",
    [
        ["2026-01-05T10:00:00" + each for each in ("Z", ".000000001Z", ".000000002Z", ".1Z")],
        [f"2026-01-05T{13 - each}:00:0{each}+0{3 - each}:00" for each in range(4)],
        [f"2026-01-05 10:00:0{each}.5 +0100 CET m=+0.01" for each in range(4)],
        [f"2026-01-05 10:00:00,{each}00" for each in range(4)],
        ["0.5", "1", "1.5", "2"],
    ],
    ids=["nanoseconds", "zones", "Go", "Python", "quoted"],
)
def test_times_may_be_dates(times, judge):
    first, second, third, fourth = times
    assert judge(dated(first, second, third, fourth))[0] == 1
    assert judge(dated(first, third, second, fourth), options=[UNTESTED_HISTORY])[0] == 0


NOON = "2026-01-05T12:00:00"


@pytest.mark.parametrize(
    ("times", "complaint"),
    [
        ((NOON, NOON, 1, 2), "line 1: the times are dates here, and numbers in other"),
        ((1, NOON, NOON, NOON), "line 1: one time is a text, and the other a number"),
        ((NOON, NOON, f"{NOON}Z", f"{NOON}Z"), "line 2: some times have a time zone"),
        (("12:00", NOON, NOON, NOON), "line 1: `invoked` is neither a number nor a time such as"),
        ((NOON, "2026-02-30T12:00:00", NOON, NOON), "line 1: `responded` is no valid time"),
    ],
)
def test_times_that_cannot_be_compared_are_refused(times, complaint, judge):
    code, said = judge(dated(*times))
    assert (code, complaint in said) == (2, True)


def test_other_lines_are_reported(judge):
    assert "1 without an operation; the first is line 1: starting" in judge(f"starting\n{CLEAN}")[1]


def test_a_line_that_is_cut_off_is_refused_with_a_remedy(judge):
    code, said = judge(CLEAN[:-20])
    assert code == 2
    assert "line 2: the file is cut off; complete the operation, without `responded`" in said


def test_a_lack_of_memory_is_no_verdict(judge, monkeypatch):
    def exhausted(*_, **__):
        raise MemoryError

    monkeypatch.setattr(linearizable, "judge_history", exhausted)
    code, said = judge(CLEAN)
    assert (code, said.startswith("inconclusive: the memory did not suffice")) == (4, True)


def test_standard_input(monkeypatch):
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(keyed(7).encode())))
    assert run(["linearizable", "-"]) == 1


def test_users_text_stays_text(judge, tmp_path):
    odd, page = "\x1b[2J\n::error::<script>\n", tmp_path / "page.html"
    operations = {"operation": "set", "value": odd}, GET | {"result": odd * 1000}
    code, said = judge(
        ours(*(e | {"key": odd} for e in operations), client=odd), options=["--html", page]
    )
    assert code == 1
    assert all(line.isprintable() and len(line) < 900 for line in said.split("\n"))
    assert not re.search(r"^\s*::", said, re.MULTILINE)
    assert "<script>" not in page.read_text("utf-8")


def test_a_client_cannot_begin_a_line_with_a_workflow_command(judge):
    said = judge(ours(CREATE, GET | {"result": None}, client="::error::x"))[1]
    assert not re.search(r"^\s*::", said, re.MULTILINE)


def test_the_page_draws_the_operation_that_cannot_be_placed(judge, tmp_path):
    page = tmp_path / "page.html"
    assert judge(keyed(7), keyed(5), "", options=["--html", page])[0] == 1
    html = page.read_text("utf-8")
    bars = re.findall(r'<div class="bar (\w+)" [^>]*><span>(?:<b>(\d)</b> )?(.*?)</span>', html)
    assert bars == [
        ("placed", "1", "GET 1 → nil"),
        ("placed", "2", "SET 1 3"),
        ("placed", "3", "CAS 1 3 0 → 1"),
        ("unknown", "", "CAS 1 0 5 → ?"),
        ("stuck", "", "✗ GET 1 → 7"),
    ]
    assert "1 violated, 1 malformed, 1 passed" in html


# --- several files -------------------------------------------------------------------------------


def test_a_file_that_is_given_twice(judge, tmp_path):
    code, said = judge(CLEAN, options=[tmp_path / "a.log"])
    assert (code, "a file is given twice" in said) == (2, True)


@pytest.mark.parametrize(("options", "code"), [([], 2), (["--merge"], 1), (["--no-merge"], 0)])
def test_our_files_of_two_runs_are_not_accused(options, code, judge):
    assert judge(CLEAN, ours(CREATE, GET, start=1000), options=options)[0] == code


def test_jepsens_files_are_judged_one_by_one(judge, tmp_path):
    path = tmp_path / "report.json"
    assert judge(keyed(5), maps(keyed(5)))[0] == 0
    assert judge(keyed(5), keyed(5), options=["--merge"])[0] == 1
    assert judge(keyed(5), CLEAN, options=["--merge"])[0] == 2
    assert judge(keyed(5), keyed(7), options=["--json", path])[0] == 1
    report = json.loads(path.read_text())
    for each in (report, *report["histories"]):
        REPORTS.validate(each)
    assert [each["verdict"] for each in report["histories"]] == ["linearizable", "not-linearizable"]


def test_the_files_of_single_processes_are_merged_by_time(judge):
    read = maps(
        columns("read nil -> ok 1"), "{{:time 1{index} :type {1} :process 1 :f {2} :value {3}}}"
    )
    write = maps(WRITE, "{{:time {index} :type {1} :process 0 :f {2} :value {3}}}")
    assert judge(read, write, options=["--merge"])[0] == 0
    assert judge(read, WRITE, options=["--merge"])[0] == 2


def test_a_store_gives_one_history_for_each_run(tmp_path, capsys):
    for name, last in (("20240131T1000", 5), ("20240131T1100", 7)):
        directory = tmp_path / "lin-kv" / name
        (directory / "independent" / "1").mkdir(parents=True)
        (directory / "independent" / "1" / "history.edn").write_text(maps(WRITE))
        (directory / "history.edn").write_text(maps(keyed(last)))
        (directory / "history.txt").write_text(keyed(last))
        (directory / "results.edn").write_text("{:valid? true}")
    (tmp_path / "latest").symlink_to(directory)
    assert run(["linearizable", str(tmp_path)]) == 1
    assert "of 2 histories, each judged on its own, 1 violated" in capsys.readouterr().out
    assert run(["linearizable", str(tmp_path / "latest")]) == 1
    assert f"{tmp_path / 'latest' / 'history.edn'}, line 15" in capsys.readouterr().out


# --- the parsers ---------------------------------------------------------------------------------


def random_value(chance, depth=3):
    if depth and chance.random() < 0.4:
        items = [random_value(chance, depth - 1) for _ in range(chance.randrange(4))]
        return tuple(items) if chance.random() < 0.7 else {f":k{n}": e for n, e in enumerate(items)}
    return chance.choice((None, -1, 2**70, 1.5, ":a/b", "a ; [é}", ""))


@pytest.mark.parametrize("name", ["a.edn", "run/history2.edn", "run/again/history.edn"])
def test_no_history_in_a_store_is_left_out(name, tmp_path):
    (tmp_path / "run" / "again").mkdir(parents=True)
    (tmp_path / "run" / "history.edn").write_text("")
    (tmp_path / "run" / "history.txt").write_text(columns("write 1", "read nil -> ok 1"))
    (tmp_path / "run" / "latency.png").write_bytes(bytes(range(256)))
    assert run(["linearizable", str(tmp_path)]) == 0
    (tmp_path / name).write_text(maps(columns("read nil -> ok 1")))
    assert run(["linearizable", str(tmp_path)]) == 4  # on its own, the read needs --initial 1


@pytest.mark.parametrize("older", ["jepsen.log.1", "old/jepsen.log.1", "jepsen.log-20260105"])
@pytest.mark.parametrize("present", ["", "INFO Analyzing\n", columns("write 3")])
def test_the_rotated_parts_of_a_stored_log_are_read(older, present, tmp_path):
    (tmp_path / "old").mkdir()
    (tmp_path / "jepsen.log").write_text(present)
    (tmp_path / older).write_text(columns("write 1", "write 2", "read nil -> ok 1"))
    assert run(["linearizable", str(tmp_path)]) == 1


@pytest.mark.parametrize("name", ["history.txt", "jepsen.log", "history.json", "n1/client.log"])
@pytest.mark.parametrize("form", ["jepsen.log", "JSON"])
def test_a_file_of_a_run_is_left_out_only_if_it_repeats_the_history(name, form, tmp_path):
    (tmp_path / "n1").mkdir()
    (tmp_path / "n1" / "crashed.log").write_bytes(b"INFO started\n\0\0\0\0")
    (tmp_path / "results.edn").write_text("{:op {:process 9, :type :invoke, :f :read}}")
    (tmp_path / "history.edn").write_text(maps(keyed(5)))
    (tmp_path / name).write_text(FORMS[form](keyed(5)))
    assert len(find_runs([tmp_path])) == 1
    (tmp_path / name).write_text(FORMS[form](keyed(7)))
    assert run(["linearizable", str(tmp_path)]) == 1


def test_a_clients_file_beside_a_stored_name_is_read(tmp_path):
    (tmp_path / "history.txt").write_text(CLEAN)
    (tmp_path / "client.txt").write_text('{"operation": "get", "invoked": 1}\n')
    assert [len(files) for files in find_runs([tmp_path])] == [2]


def test_rotated_edn_is_one_run_unless_its_index_begins_again(tmp_path):
    calls = columns("write 1", "read nil -> ok 1")
    lines = maps(calls).splitlines(keepends=True)
    (tmp_path / "h.edn.1").write_text("".join(lines[:2]))
    (tmp_path / "h.edn").write_text("".join(lines[2:]))
    assert run(["linearizable", str(tmp_path)]) == 0
    (tmp_path / "h.edn").write_text(maps(columns("read nil -> ok 1")))
    assert run(["linearizable", str(tmp_path)]) == 4  # on its own, the read needs --initial 1


@pytest.mark.parametrize(
    "form",
    [
        lambda text: each_line(text, lambda line: f"level=INFO msg={json.dumps(line)}"),
        lambda text: each_line(text, lambda line: "j[1]: " + line.replace("\t", "#011")),
        lambda text: maps(text).replace("\n", "\nINFO all is well\n").replace("\n{", "\nINFO {", 1),
    ],
)
@pytest.mark.parametrize(("read", "code"), [(1, 0), (2, 1)])
def test_events_among_the_lines_of_other_loggers(form, read, code, judge):
    assert judge(form(columns("write 1", f"read nil -> ok {read}")))[0] == code


@pytest.mark.parametrize(
    ("calls", "code"),
    [
        (["write 1", "cas [7 2] -> ok false", "read nil -> ok 1"], 0),
        (["write 7", "cas [7 2] -> ok false", "read nil -> ok 2"], 1),
        (['write "\\ud83d\\ude00"', 'read nil -> ok "😀"'], 0),
        (["write [0 [nil 1]] -> ok [0 [1 1]]", "read [0 nil] -> ok [0 [1 1]]"], 2),
    ],
)
def test_unusual_completions_are_not_accused(calls, code, judge):
    assert judge(columns(*calls))[0] == code


def test_operations_with_a_loggers_context(judge):
    request = {"level": "info", "operation": "set", "client": "a", "key": "x", "value": 1}
    done = request | {"node-id": 3, "invoked": "1", "responded": 2, "result": True}
    read = {"operation": "get", "client": "a", "key": "x", "invoked": 3, "responded": 4}
    lines = request, done, read | {"result": 1}
    assert judge("".join(f"{json.dumps(line)}\n" for line in lines))[0] == 0
    code, printed = judge(json.dumps(request | {"invoked": 1, "respnded": 2}))
    assert (code, "respnded" in printed) == (2, True)


def test_a_value_is_read_as_it_was_written():
    chance = random.Random(1)  # noqa: S311
    for value in (random_value(chance) for _ in range(500)):
        assert first_form(as_text(value)) == value


PIECES = (*b'[ ] { } ( ) " \\ # #_ #{ ; : nil 1e999 :ok :invoke [] null \xff'.split(), b"\n", b"\t")


def fuzz(seeds, path):
    """Damaged files get a verdict or an `InputError`. Returns the number of verdicts."""
    samples = [form(keyed(7)) for form in FORMS.values()]
    samples += [CLEAN, columns("txn [[:w 1 2]]", "txn nil -> ok [[:r 1 2]]"), columns("append 1")]
    verdicts = 0
    for seed in seeds:
        chance = random.Random(seed)  # noqa: S311
        sample = chance.choice(samples)
        data = bytearray(sample if isinstance(sample, bytes) else sample.encode())
        for _ in range(chance.randint(1, 3)):
            at = chance.randrange(len(data) + 1)
            data[at : at + chance.choice((0, 1, 1, 3, 20))] = chance.choice(PIECES)
        path.write_bytes(data)
        try:
            judged = judge_history(read_history(find_runs([path])[0]))
            said = verbose_text(linearizable_answer([judged])).split("\n")
            verdicts += 1
        except InputError as error:
            said = [str(error)]
        assert all(line.isprintable() for line in said), seed
    return verdicts


@pytest.mark.expensive
def test_damage_is_never_an_internal_error(tmp_path):
    assert 20 < fuzz(range(300), tmp_path / "history") < 280
