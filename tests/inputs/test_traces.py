"""A trace gets the verdict of the clean file however it is written, and says what was read."""

import gzip
import json
import re

import pytest

from tests.support.damaged_files import HOSTILE, command, require_text
from tests.support.etcd_traces import random_etcd_trace
from tests.support.file_variants import ENCODINGS, LOGGERS, REFUSED_ENCODINGS, SPLITTERS, text_of
from tests.support.paths import TRACES
from tests.support.recorded_runs import random_trace
from tests.support.trace_lines import BEAT, SPARSE, START, TIMEOUT, receives, sends, showing
from tests.support.untested import UNTESTED

LOST_VOTE = (TRACES / "raftos.ndjson").read_text().splitlines()
CORRECT = [line.decode().strip() for line in random_trace(3, 40, 3)]
OF_ETCD = [line.decode().strip() for line in random_etcd_trace(2, 10, 1)]
SAMPLES = {"raft-ref": LOST_VOTE, "etcd": OF_ETCD}
ASKS = receives("RequestVote", term=1, last_log_index=0, last_log_term=0)


@pytest.fixture
def judge(tmp_path, monkeypatch):
    """The report and the text for some files: a name, and then bytes or lines."""
    (tmp_path / "in").mkdir()
    monkeypatch.chdir(tmp_path / "in")

    def judged(files, *options):
        files = files if isinstance(files, dict) else {"t": files}
        for name, content in files.items():
            (tmp_path / "in" / name).parent.mkdir(exist_ok=True)
            if not isinstance(content, bytes):
                lines = (each if isinstance(each, str) else json.dumps(each) for each in content)
                content = text_of(lines).encode()
            (tmp_path / "in" / name).write_bytes(content)
        _, text = command("trace", UNTESTED, ".", "--json", "../report.json", *options)
        for name in files:
            (tmp_path / "in" / name).unlink()
        require_text(text)
        return json.loads((tmp_path / "report.json").read_text()), text

    return judged


def result(judged):
    report, text = judged
    assert report["verdict"] != "malformed", text
    found = {name: report[name] for name in ("verdict", "steps", "steps_allowed", "steps_showing")}
    return found, report["violation"] and report["violation"]["explanation"]


@pytest.mark.expensive
@pytest.mark.parametrize("form", SAMPLES)
def test_every_encoding_gives_the_clean_result(judge, form):
    clean = result(judge(SAMPLES[form], "--format", form))
    assert clean[0]["verdict"] == ("conforms" if form == "etcd" else "violates")
    for name, encode in ENCODINGS.items():
        assert result(judge(encode(text_of(SAMPLES[form])), "--format", form)) == clean, name


@pytest.mark.expensive
@pytest.mark.parametrize("form", SAMPLES)
def test_every_logger_gives_the_clean_result(judge, form):
    clean = result(judge(SAMPLES[form], "--format", form))
    for name, logger in LOGGERS.items():
        assert result(judge(logger(SAMPLES[form]), "--format", form)) == clean, name


@pytest.mark.parametrize("form", SAMPLES)
def test_a_loggers_object_with_fields_of_the_same_names_is_no_line(judge, form):
    others = [
        {"level": "info", "event": "start", "msg": "the HTTP server"},
        {"level": "info", "format": "json", "servers": ["a"]},
        {"level": "info", "server": 1, "state": {"goroutines": 3}},
        {"level": "info", "name": "n1", "role": "leader", "state": "ready"},
    ]
    clean = result(judge(SAMPLES[form], "--format", form))
    assert result(judge(others + SAMPLES[form], "--format", form)) == clean


@pytest.mark.expensive
@pytest.mark.parametrize("form", SAMPLES)
@pytest.mark.parametrize("splitter", SPLITTERS)
def test_a_line_that_is_split_is_never_skipped(judge, form, splitter):
    *whole, last = SAMPLES[form]
    report, text = judge([*whole, *SPLITTERS[splitter]([last])], "--format", form)
    assert report["verdict"] == "malformed"
    assert "jq -c" in text


def test_a_line_that_docker_splits_within_its_event_is_not_skipped(judge):
    pieces = '{"eve', 'nt": "restart", "server": 1}\n'
    wrapped = [{"log": each, "stream": "stdout"} for each in pieces]
    report, text = judge([SPARSE, START, TIMEOUT, *wrapped])
    assert report["verdict"] == "malformed"
    assert "docker logs" in " ".join(text.split())


@pytest.mark.parametrize("encoding", REFUSED_ENCODINGS)
def test_a_servers_log_in_another_encoding_is_not_skipped(judge, encoding):
    encode, remedy = REFUSED_ENCODINGS[encoding]
    other = encode(text_of(map(json.dumps, [SPARSE, START | {"server": 2}])))
    report, text = judge({"s1": [SPARSE, START, TIMEOUT], f"s2.{encoding}": other})
    assert report["verdict"] == "malformed"
    assert remedy in text


def _as_csv(text):
    return "".join('INFO,"{}"\n'.format(line.replace('"', '""')) for line in text.splitlines())


@pytest.mark.parametrize(
    ("first", "rest", "cause"),
    [
        (lambda text: text.encode("utf-16"), str.encode, "begins like UTF-16"),
        (str.encode, lambda text: text.encode("utf-16-le"), "it has zero bytes"),
        (str.encode, lambda text: gzip.compress(text.encode()), "a part of it is compressed"),
        (str.encode, lambda text: _as_csv(text).encode(), "as in CSV"),
    ],
)
def test_an_end_in_another_form_is_not_skipped(judge, first, rest, cause):
    report, text = judge(first(text_of(LOST_VOTE[:-1])) + rest(text_of(LOST_VOTE[-1:])))
    assert (report["verdict"], cause in text) == ("malformed", True)


@pytest.mark.expensive
def test_a_trace_may_be_as_wide_and_as_deep_as_in_the_releases(judge):
    head = {"format": "raft-ref", "version": 1, "servers": list(range(1, 2001))}
    message = {"from": 1, "to": 2, "kind": "Gossip", "fields": {"a": "deep"}}
    lines = [{"event": each, "server": 1} for each in ("start", "heartbeat_timeout", "send")]
    sent = json.dumps(lines.pop() | {"message": message}).replace('"deep"', "[" * 500 + "]" * 500)
    assert judge([head, *lines, sent])[0]["verdict"] == "conforms"


def _camel(found):
    return re.sub("_(.)", lambda each: each[1].upper(), found[0])


SPELLINGS = [
    ("Reply", "Response"),
    (r'"(RequestVote|AppendEntries)"', r'"\1Request"'),
    (r'"RequestVote(Reply)?"', lambda found: '"MsgVoteResp"' if found[1] else '"REQUEST_VOTE"'),
    (r'"(follower|candidate|leader)"', lambda found: f'"State{found[1].title()}"'),
    (r'"(follower|candidate|leader|send|election_timeout)"', lambda found: found[0].upper()),
    (r'"\w+":', _camel),
    (r'"voted_for": ?null', '"voted_for":0'),
    (r'"voted_for": ?null', '"voted_for":-1'),
    (r'"voted_for": ?null', '"voted_for":""'),
    (r'"voted_for": ?null', '"voted_for":"none"'),
    (r'"voted_for": ?null', '"voted_for":18446744073709551615'),
    (r'"vote_granted": ?true', '"vote_granted":1'),
    ("Reply", "RPCReply"),
    (r'("(?:server|to|voted_for)"): ?(\d+)', r'\1:"\2"'),
    (r'("(?:term|current_term|match_index)"): ?(\d+)', r'\1:"\2"'),
    (r'"entries": ?\[\]', '"entries":null'),
    (r'"prev_log_index"', '"leaderId":1,"prev_log_index"'),
]


@pytest.mark.expensive
@pytest.mark.parametrize(("clean", "spelt"), SPELLINGS, ids=range(len(SPELLINGS)))
def test_usual_spellings_give_the_clean_result(judge, clean, spelt):
    lines = [re.sub(clean, spelt, line) for line in CORRECT]
    assert lines != CORRECT
    judged = judge(lines)
    assert result(judged) == result(judge(CORRECT))
    assert (judged[0]["verdict"], judged[0]["read"]["other_kinds"]) == ("conforms", {})


@pytest.mark.parametrize(
    ("clean", "spelt"),
    [
        (r'("(?:nid|vote|from|to)"): ?"(\d+)"', r"\1:\2"),
        ("State(?=[FCL])", ""),
        ('Resp"', 'Response"'),
    ],
)
def test_usual_spellings_of_etcd_give_the_clean_result(judge, clean, spelt):
    lines = [re.sub(clean, spelt, line) for line in OF_ETCD]
    assert lines != OF_ETCD
    assert result(judge(lines, "--format=etcd")) == result(judge(OF_ETCD, "--format=etcd"))


def test_zero_is_a_vote_if_it_names_a_server(judge):
    voted = showing(ASKS, current_term=1, voted_for=0)
    assert judge([SPARSE, START, voted])[0]["verdict"] == "conforms"
    report, _ = judge([SPARSE | {"servers": [1, 0, 3]}, START, voted])
    assert report["violation"]["rule"] == "VOTE-REQUESTED"


def test_a_name_as_a_number_and_as_a_string_is_one_server(judge):
    report, text = judge([SPARSE, START | {"server": "1"}, TIMEOUT])
    assert report["read"]["steps_by_server"] == {"1": 2, "2": 0, "3": 0}
    assert "'1' was written 1 before" in text


def test_a_server_may_send_to_itself(judge):
    vote = {"term": 1, "vote_granted": True}
    own = [sends("RequestVoteReply", 1, **vote), receives("RequestVoteReply", 1, **vote)]
    assert judge([SPARSE, START, TIMEOUT, *own])[0]["verdict"] == "conforms"


def granting_twice(kind, **fields):
    again = receives("RequestVote", 3, term=1, last_log_index=0, last_log_term=0)
    return [SPARSE, START, ASKS, sends(kind, 2, **fields), again, sends(kind, 3, **fields)]


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("kind", "fields", "verdict"),
    [
        ("RequestVoteResponse", {"term": 1, "vote_granted": True}, "violates"),
        ("RequestVoteResponse", {"epoch": 1, "yes": 1}, "inconclusive"),
        ("Answer", {"term": 1, "ok": True}, "inconclusive"),
        ("Yes", {}, "inconclusive"),
    ],
)
def test_two_votes_in_a_term_never_conform(judge, kind, fields, verdict):
    report, text = judge(granting_twice(kind, **fields))
    assert report["verdict"] == verdict
    if verdict == "inconclusive":
        assert report["read"]["other_kinds"] == {kind: 2}
        assert f"inconclusive: at line 4: a message of the kind '{kind}' may be" in text


def test_a_harmless_kind_is_named(judge):
    report, text = judge([SPARSE, START, BEAT, sends("Gossip", term=1), receives("Gossip")])
    assert (report["verdict"], report["read"]["doubt"]) == ("conforms", None)
    assert "  other kinds Gossip (2)\n" in text


def test_an_unknown_word_of_etcd_is_inconclusive(judge):
    lines = [line.replace("MsgVoteResp", "Ballot") for line in OF_ETCD]
    report, _ = judge(lines, "--format=etcd")
    assert report["verdict"] == "inconclusive"
    assert "'Ballot' is not a word" in report["read"]["doubt"]


def test_the_verdict_says_what_was_read(judge):
    logged = ["hello", SPARSE, START | {"ts": 1, "zone": "a"}, TIMEOUT | {"ts": 2}, "bye"]
    report, text = judge({"a/s1": logged, "s2": b"", "README.md": ["Logs."], "raft.db": b"SQL\0\0"})
    assert report["verdict"] == "conforms"
    assert {
        "  read        3 lines of a/s1",
        "  steps       S1 2, S2 0, S3 0",
        "  skipped     2 other lines, such as line 1: hello",
        "  ignored     the fields ts, zone",
        "  note        README.md has no line of a trace",
        "  note        raft.db is not a text file",
        "  note        s2 is empty",
    } <= {*text.splitlines()}
    assert [each["lines"] for each in report["read"]["files"]] == [0, 0, 0, 3]


@pytest.mark.parametrize(
    ("files", "doubt"),
    [
        ({"s2.log": ["S2 votes twice"]}, "s2.log has no line of a trace, and there is none of"),
        ({"s2.bin": b"\0\1" * 99}, "s2.bin is not a text file, and there is none of server 2, 3"),
        ({"s1": [SPARSE, START, TIMEOUT, {"what": "restart"}]}, "at line 4: an object is neither"),
    ],
)
def test_what_may_hide_a_violation_is_inconclusive(judge, files, doubt):
    assert f"inconclusive: {doubt}" in judge({"s1": [SPARSE, START, TIMEOUT]} | files)[1]


@pytest.mark.parametrize("form", SAMPLES)
@pytest.mark.parametrize("names", ["t.log.2.gz t.log.1 t.log", "t-1.log.gz t-2.log t.log"])
def test_a_rotated_log_is_read_in_its_order(judge, form, names):
    lines = SAMPLES[form]
    oldest = gzip.compress(text_of(lines[:-6]).encode())
    files = dict(zip(names.split(), (oldest, lines[-6:-3], lines[-3:]), strict=True))
    assert result(judge(files, "--format", form)) == result(judge(lines, "--format", form))


def test_numbered_files_that_each_begin_a_trace_are_those_of_servers(judge):
    head = SPARSE | {"chronological": True}
    files = {
        f"trace.{server}.log": text_of(map(json.dumps, [head, START | {"server": server}])).encode()
        + json.dumps(TIMEOUT | {"server": server}).encode()
        + b'\n{"eve'
        for server in (1, 2)
    }
    report, _ = judge(files)
    assert (report["verdict"], report["notes"], len(report["torn"])) == ("conforms", [], 2)
    assert [each["name"] for each in report["read"]["files"]] == [*files]


@pytest.mark.expensive
def test_a_stale_read_is_found_across_the_files_of_a_log_and_within_a_line(judge):
    head = {"format": "raft-ref", "version": 1, "servers": [1, 2], "chronological": True}
    before = [head, START, START | {"server": 2}, showing(BEAT, commit_index=1)]
    read = {"event": "read", "server": 2, "read": 1}
    after = [read, read | {"event": "read_ready", "index": 0}]
    for files in ([*before, *after], {"t.1": before, "t": after}, [[*before, *after]]):
        assert judge(files)[0]["violation"]["name"] == "LinearizableReads"
    report, text = judge([*before, head, *after])
    assert report["violation"] is None
    assert '"chronological" was left out' in text


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        (showing(BEAT, role="boss"), "'boss' is not known as role; write one of candidate, "),
        (BEAT | {"ts": 1, "stat": {}}, "unknown field `stat`"),
        (BEAT | {"ts": 1, "after": {"role": "leader"}}, "unknown field `after`"),
        (BEAT | {"ts": 1, "current_term": 1}, "unknown field `current_term`"),
        ({"evnet": "restart", "server": 1, "ts": 1}, "missing required field `event`"),
        ({"event": "restrat", "server": 1, "level": "info"}, "'restrat' is not known as event"),
        ("level=INFO event=restart server=1", "log each record as JSON"),
        (json.dumps(BEAT)[:-1] + ",}", "no trailing comma"),
    ],
    ids=range(8),
)
def test_a_line_that_may_be_mistyped_is_shown(judge, line, complaint):
    line = line if isinstance(line, str) else json.dumps(line)
    _, text = judge((text_of(map(json.dumps, [SPARSE, START])) + line).encode())
    assert text.startswith("malformed: t, line 3: ")
    assert complaint in text
    assert text.endswith(f"The line: {line}\n")


def test_many_servers_are_shortened_or_refused(judge, monkeypatch):
    monkeypatch.setattr("model_check.trace.native.header.MAX_SERVERS", 1000)
    _, text = judge([SPARSE | {"servers": [*range(1, 1001)]}, START, TIMEOUT])
    assert text.startswith("passed")
    assert len(text) < 1000
    _, text = judge([SPARSE | {"servers": [*range(1001)]}, START])
    assert "it names 1,001 servers, and the limit is 1,000" in text
    assert len(text) < 1000


def test_a_commit_index_that_has_underflowed_is_judged_at_once(judge):
    lines = [SPARSE, START, *[showing(BEAT, commit_index=2**32 - 1)] * 2]
    assert judge(lines)[0]["violation"]["rule"] == "COMMIT-CONFIRMED"
    assert judge(lines, "--incomplete")[0]["verdict"] == "inconclusive"


def test_users_text_stays_text(judge):
    head = SPARSE | {"servers": [1, HOSTILE, 3]}
    asked = {"event": "propose", "server": 1, "command": HOSTILE, "state": {"current_term": 5}}
    lines = [
        head,
        "\x1b]0;title\x07",
        START,
        BEAT,
        sends(HOSTILE, 3),
        showing(asked, role="leader"),
    ]
    report, text = judge({"\n::error::a\x1b": lines})
    assert report["servers"]["2"] == HOSTILE
    assert text.count(r"\x1b[2J") >= 3
