"""Every reader gives the verdict of the whole file, or refuses it: none skips a record."""

import bz2
import gzip
import json
import lzma
import re
from compression import zstd
from itertools import permutations
from pathlib import Path
from typing import NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from model_check.inputs.documents import read_json_or_text
from model_check.linearizability.files import find_runs, read_history
from model_check.trace.files import read_trace
from model_check.trace.steps import TraceError
from model_check.wire.files import check_wire_file
from raft_ref.support.errors import InputError
from tests.inputs.test_reading import lines_in
from tests.support.etcd_traces import random_etcd_trace
from tests.support.trace_lines import SPARSE, START, TIMEOUT


def _trace(trace_format):
    def read(path):
        try:
            trace = read_trace([path], trace_format)
        except TraceError:
            return None
        return None if trace.reading.doubt else sum(it.records for it in trace.reading.files)

    return read


def _wire(path):
    verdict = check_wire_file(path)
    is_refused = verdict.verdict == "malformed" or any('"e"' in it for it in verdict.reasons)
    return None if is_refused else verdict.lines


def _history(path):
    try:
        history = read_history(*find_runs([path]))
    except InputError:
        return None
    return sum(line.responded is not None for line in history.lines())


class Reader(NamedTuple):
    read: object
    """Gives the number of records in a file, or None if it refuses the file."""
    records: list
    written: object = json.dumps


def _edn(event):
    return "{{:process {process}, :type :{type}, :f :{f}, :value {value}}}".format(**event)


def _columns(event):
    return "{process}\t:{type}\t:{f}\t{value}".format(**event)


EVENTS = [
    {"process": 0, "type": kind, "f": f, "value": 1}
    for f in ("write", "read")
    for kind in ("invoke", "ok")
]
OPERATION = {
    "operation": "get",
    "client": "a",
    "key": "k",
    "invoked": 1,
    "responded": 2,
    "result": None,
}
VOTE = {"Term": 1, "LastLogIndex": 0, "LastLogTerm": 0}
WIRE = [
    {"e": "up", "server": 1, "life": 1},
    {"e": "up", "server": 2, "life": 2},
    {"e": "send", "id": 1, "life": 1, "to": 2, "method": "Raft.RequestVote", "v": VOTE},
    {"e": "deliver", "id": 1, "call": 1, "life": 2},
    {"e": "handled", "call": 1, "v": {"Term": 1, "VoteGranted": True}},
]
OF_ETCD = [json.loads(line) for line in random_etcd_trace(2, 10, 1)][:5]
READERS = {
    "trace": Reader(_trace("raft-ref"), [SPARSE, START, TIMEOUT]),
    "etcd": Reader(_trace("etcd"), [it.get("event", it) for it in OF_ETCD]),
    "wire": Reader(_wire, WIRE),
    "history": Reader(_history, [OPERATION, OPERATION | {"client": "b"}]),
    "jepsen-json": Reader(_history, EVENTS),
    "jepsen-edn": Reader(_history, EVENTS, _edn),
    "jepsen-log": Reader(_history, EVENTS, lambda event: f"INFO worker {_edn(event)}"),
    "jepsen-columns": Reader(_history, EVENTS, _columns),
}
every_reader = pytest.mark.parametrize("reader", READERS.values(), ids=READERS)


def _lines(reader):
    return [reader.written(record).encode() for record in reader.records]


def _read(reader, directory, lines):
    (path := directory / "log").write_bytes(b"".join(line + b"\n" for line in lines))
    return reader.read(path)


def _fields(record, pattern, separator=", ", name=str):
    def text(value):
        is_object = isinstance(value, dict)
        return f"{{{_fields(value, pattern, separator, name)}}}" if is_object else value

    return separator.join(pattern % (name(key), text(value)) for key, value in record.items())


NOTATIONS = {
    "python": repr,
    "python-call": lambda it: f"Record({', '.join(f'{k}={v!r}' for k, v in it.items())})",
    "logfmt": lambda it: _fields(it, "%s=%s", " "),
    "go-struct": lambda it: f"{{{_fields(it, '%s:%s', ' ', str.title)}}}",
    "go-map": lambda it: f"map[{_fields(it, '%s:%s', ' ')}]",
    "java": lambda it: f"{{{_fields(it, '%s=%s')}}}",
    "javascript": lambda it: re.sub(r"'(\w+)':", r"\1:", repr(it)),
    "ruby": lambda it: json.dumps(it, separators=(", ", "=>")),
    "typographic": lambda it: re.sub(r'"([^"]*)"', r"“\1”", json.dumps(it)),
    "csv": lambda it: '"{}"'.format(json.dumps(it).replace('"', '""')),
}
WRAPPERS = {
    "alone": str,
    "prefix": "10:00:01 INFO {}".format,
    "docker": lambda text: json.dumps({"log": f"{text}\n", "stream": "stdout"}),
}


@every_reader
def test_a_record_in_another_notation_is_refused(reader, tmp_path):
    lines = _lines(reader)
    assert _read(reader, tmp_path, lines) > 1
    skipped = [
        (name, place)
        for name, notation in NOTATIONS.items()
        for place, wrapper in WRAPPERS.items()
        if _read(reader, tmp_path, [*lines, wrapper(notation(reader.records[-1])).encode()])
    ]
    assert not skipped


PRETTY = {
    "node": lambda it: ["{", *(f"  {k}: {v!r}," for k, v in it.items()), "}"],
    "rust": lambda it: ["Op {", *(f"    {k}: {_flat(v)}," for k, v in it.items()), "}"],
    "spew": lambda it: ["(main.Op) {", *(f" {k.title()}: (T) {_flat(v)}," for k, v in it.items())],
    "yaml": lambda it: ["---", *(f"{k}: {_flat(v).strip('"')}" for k, v in it.items())],
    "pprint": lambda it: f"Op({',\n   '.join(f'{k}={_flat(v)}' for k, v in it.items())})".split(
        "\n"
    ),
}


def _flat(value):
    return "Inner {}" if isinstance(value, dict) else json.dumps(value)


@every_reader
def test_a_record_over_several_lines_is_refused(reader, tmp_path):
    lines = _lines(reader)
    skipped = [
        (name, place)
        for name, notation in PRETTY.items()
        for place, wrapper in WRAPPERS.items()
        for printed in [[wrapper(line).encode() for line in notation(reader.records[-1])]]
        if _read(reader, tmp_path, lines + printed)
    ]
    assert not skipped


@every_reader
def test_neighbouring_lines_for_people_are_skipped(reader, tmp_path):
    lines = _lines(reader)
    others = [b"INFO event=start", b"INFO server=1", b"INFO type: ok", b"INFO key: x"]
    others += [b"config:", b"server: 1", b"id: 2", b"key: x", b"event: start of the listener"]
    assert _read(reader, tmp_path, lines + others) == _read(reader, tmp_path, lines)


@pytest.mark.parametrize("name", ["trace", "wire", "history", "jepsen-json"])
def test_logfmt_beside_a_record_is_refused_unless_it_repeats_it(name, tmp_path):
    reader = READERS[name]
    *lines, last = _lines(reader)
    other, same = (
        NOTATIONS["logfmt"]({k: v for k, v in it.items() if not isinstance(v, dict)}).encode()
        for it in reader.records[-2:]
    )
    for line in (last + other, last + b" " + other, other + last):
        assert _read(reader, tmp_path, [*lines, line]) is None
    assert _read(reader, tmp_path, [*lines, last + b" " + same]) > 1


@pytest.mark.parametrize("name", ["trace", "wire"])
def test_a_record_after_a_cut_off_line_is_not_dropped(name, tmp_path):
    reader = READERS[name]
    *lines, last = _lines(reader)
    whole = _read(reader, tmp_path, [*lines, last])
    for cut in (lines[-1], b'{"level": "info", "took": 3}'):
        for end in range(1, len(cut)):
            (tmp_path / "log").write_bytes(b"\n".join([*lines, cut[:end] + last]))
            assert reader.read(tmp_path / "log") in (None, whole)


@pytest.mark.parametrize("line", [b"\xe9lan", b"\0INFO up", b"\xff", b"\xe9; a", "élan".encode()])
def test_a_stray_byte_may_begin_a_line_between_maps(line, tmp_path):
    reader = READERS["jepsen-edn"]
    first, *rest = _lines(reader)
    assert _read(reader, tmp_path, [first, line, *rest]) == 2


@pytest.mark.parametrize(
    ("line", "is_skipped"),
    [
        (b'{"level": "error", "msg": "dial failed", "e": "connection refused", "id": 3}', True),
        (b'{"level": "error", "e": "EOF"}', True),
        (b"INFO loaded config v=[1.2.3] server=a", True),
        (b"INFO started v=1.2 (linux) server=a", True),
        (b'{"level": "info", "e": "retrun"}', False),
        (b'{"level": "info", "e": "answered", "call": 1}', False),
        (b'{"e": "nonsense"}', False),
        (b"e=hadled call=1 v=map[Term:1]", False),
    ],
)
def test_a_wire_tells_a_loggers_fields_from_a_misspelt_event(line, is_skipped, tmp_path):
    reader = READERS["wire"]
    assert (_read(reader, tmp_path, [*_lines(reader), line]) is not None) == is_skipped


@pytest.mark.parametrize(
    "names", [*permutations(["history", "jepsen-json", "jepsen-edn", "jepsen-columns"], 2)], ids=str
)
def test_a_history_in_two_formats_is_refused(names, tmp_path):
    first, second = (READERS[name] for name in names)
    assert _read(first, tmp_path, _lines(first) + _lines(second)) is None


@pytest.mark.expensive
@every_reader
@pytest.mark.parametrize("prefix", [b"", b"INFO "])
@given(data=st.data(), byte=st.sampled_from([b"", b"x", b"'", b"\0", b"\xe9"]))
def test_no_damaged_byte_hides_a_record(reader, prefix, tmp_path_factory, data, byte):
    directory = tmp_path_factory.getbasetemp()
    *lines, last = _lines(reader)
    whole = _read(reader, directory, [*lines, last])
    start = data.draw(st.integers(0, len(last) - 1))
    end = start + data.draw(st.integers(0, 1))
    damaged = prefix + last[:start] + byte + last[end:]
    assert _read(reader, directory, [*lines, damaged]) in (None, whole)


@every_reader
@pytest.mark.parametrize("stray", [b"\xe9", b"\xff\xfe", b"\0", b"\x01\xe9", b"\xe2\x82"])
def test_a_stray_byte_in_another_line_changes_nothing(reader, stray, tmp_path):
    first, *rest = _lines(reader)
    whole = _read(reader, tmp_path, [first, *rest])
    others = [b"INFO user caf%b connected", b'{"level": "info", "msg": "caf%b"}']
    for other in [b"; caf%b", others[0]] if reader.written is _edn else others:
        assert _read(reader, tmp_path, [first, other % stray, *rest]) == whole
        assert _read(reader, tmp_path, [b"; " + other % stray, first, *rest]) == whole


@pytest.mark.parametrize("name", ["trace", "etcd", "wire", "history", "jepsen-log"])
def test_a_stray_byte_in_a_loggers_prefix_changes_nothing(name, tmp_path):
    reader = READERS[name]
    lines = _lines(reader)
    whole = _read(reader, tmp_path, lines)
    assert _read(reader, tmp_path, [b"M\xe4rz " + line for line in lines]) == whole


def test_a_stray_byte_in_a_record_is_named_with_its_line(tmp_path):
    lines = _lines(READERS["wire"])
    (path := tmp_path / "wire").write_bytes(b"\n".join(lines).replace(b"Raft.", b"R\xe4ft."))
    assert "line 3: it is not UTF-8: it has the byte 0xe4" in check_wire_file(path).reasons[0]


def test_a_comment_of_a_schedule_may_have_a_stray_byte(tmp_path):
    (path := Path(tmp_path, "run.txt")).write_bytes(b"# M\xe4rz\nsettle\n")
    assert read_json_or_text(path).endswith("\nsettle\n")
    path.write_bytes(b"# March\nsubmit 1 M\xe4rz\n")
    with pytest.raises(InputError, match="line 2: it is not UTF-8"):
        read_json_or_text(path)


@every_reader
@pytest.mark.parametrize(
    "line",
    [
        "INFO sent RequestVote to=2 id=5 term=3 server=1 state=leader voted_for=2",
        "INFO status {'state': 'leader', 'term': 3, 'server': 1}",
        "INFO 1 [logterm: 2, index: 5, vote: 0] cast MsgVote for 2",
        "INFO operation=get key=x client=3 result=ok",
        "INFO event=start of the HTTP listener",
    ],
)
def test_a_line_for_people_with_the_same_words_is_skipped(reader, line, tmp_path):
    lines = _lines(reader)
    assert _read(reader, tmp_path, [*lines, line.encode()]) == _read(reader, tmp_path, lines)


COMPRESSORS = (
    lambda data: gzip.compress(data, mtime=0),
    lambda data: zstd.compress(data, options={zstd.CompressionParameter.checksum_flag: True}),
    lambda data: lzma.compress(data, preset=0),
    lambda data: bz2.compress(data, 1),
    bytes,
)
PARTS = b"the first line\n", b"the second line\n", b"the third line\n"


def _lines_or_refusal(data):
    try:
        return [line + b"\n" for _, line in lines_in(data)]
    except InputError:
        return None


@pytest.mark.parametrize("first", COMPRESSORS, ids=range(5))
@pytest.mark.parametrize("later", COMPRESSORS, ids=range(5))
@pytest.mark.parametrize("padding", [0, 4])
def test_joined_archives_are_read_whole_or_refused(first, later, padding):
    found = _lines_or_refusal(bytes(padding).join([first(PARTS[0]), *map(later, PARTS[1:])]))
    is_supported = first is later and first not in COMPRESSORS[2:4] and not padding
    assert found == [*PARTS] or (found is None and not is_supported)


@pytest.mark.expensive
@pytest.mark.parametrize("compress", COMPRESSORS[:4], ids=range(4))
def test_no_damage_to_a_later_part_of_an_archive_drops_it(compress):
    first, second = map(compress, PARTS[:2])
    for index, byte in enumerate(second):
        damaged = second[:index] + bytes([byte ^ 0x41]) + second[index + 1 :]
        assert _lines_or_refusal(first + damaged) in (None, [*PARTS[:2]])
        assert not index or _lines_or_refusal(first + second[:index]) is None


def test_zstd_may_begin_with_a_skippable_frame():
    assert lines_in(b"\x50\x2a\x4d\x18\x01\0\0\0x" + zstd.compress(b"a\n")) == [(1, b"a")]
