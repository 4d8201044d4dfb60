"""From arguments to files, from files to lines, and from lines to records."""

import bz2
import gzip
import io
import json
import lzma
import os
import re
import sys
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from model_check.inputs import records, sources
from model_check.inputs.finding import files_in, logs_of
from model_check.inputs.records import Loose, RecordFormat, Skipped
from model_check.inputs.signs import RecordSigns
from model_check.inputs.sources import InputFile
from raft_ref.support import documents
from raft_ref.support.errors import InputError
from raft_ref.support.limits import MAX_NESTING, is_too_deep
from raft_ref.support.text import printable
from tests.support.file_variants import ENCODINGS, LOGGERS, REFUSED_ENCODINGS, text_of


def _strictly(line):
    value = json.loads(line.decode())
    if not isinstance(value, dict) or value.keys() != {"op"}:
        raise ValueError
    return value


FORMAT = RecordFormat(_strictly, lambda value: "op" in value, RecordSigns({"op": ""}, []))


def piped(data, read):
    """What ``read`` makes of standard input."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(data)))
        return read(InputFile(Path("-")))


def lines_in(data):
    return piped(data, lambda file: list(file.lines()))


def records_in(data, skipped=None):
    found = piped(data, lambda file: list(records.records(file, FORMAT, skipped or Skipped())))
    return [(each.value if isinstance(each, Loose) else each)["op"] for _, each in found]


TEXTS = st.text("a é€\u010a\u0a0d\u2028😀")


@pytest.mark.expensive
@given(
    st.lists(TEXTS, min_size=1, max_size=2),
    st.sampled_from(sorted(ENCODINGS)),
    st.sampled_from([2, 7, 999]),
)
def test_every_encoding_gives_the_same_lines_wherever_a_chunk_ends(texts, encoding, chunk):
    lines = [f"this is a line in plain words: {text[:9]}" for text in texts]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sources, "_CHUNK", chunk)
        found = lines_in(ENCODINGS[encoding](text_of(lines * 8)))
    assert [line.decode() for _, line in found] == lines * 8
    assert encoding == "blank-lines" or found[-1][0] == len(found)


def test_lines_keep_their_numbers_and_lose_the_marks_of_joined_files():
    assert lines_in(b"\n\xef\xbb\xbfa\r\n \r\n\rb") == [(2, b"a"), (5, b"b")]


@pytest.mark.parametrize(
    ("data", "complaint"),
    [
        (gzip.compress(b"a\n")[:-8] + bytes(8), "the compressed file is damaged"),
        (gzip.compress(b"a\n")[:10] + b"\xff" * 9, "the compressed file is damaged"),
        (gzip.compress(b"a\n")[:-1], "damaged (it is cut off); copy it again"),
        (gzip.compress(b"a\n") + b"more", "the compressed file is damaged"),
        (gzip.compress(gzip.compress(b"a\n", mtime=1)), "unpack it"),
        (bz2.compress(b"a\n"), "unpack it with bzip2 -dk"),
        (lzma.compress(b"a\n", preset=0), "unpack it with xz -dk"),
        (bytes(range(256)), "it is not a text file"),
        (b"a\n" * 200_000 + "b\n".encode("utf-16-le"), "it has zero bytes"),
    ],
    ids=range(9),
)
def test_a_file_that_cannot_be_read_says_why(data, complaint):
    with pytest.raises(InputError, match=f"^standard input: .*{re.escape(complaint)}"):
        lines_in(data)


@pytest.mark.parametrize(
    ("start", "unit", "complaint"),
    [
        (b"a\n", b"x", "line 2: the line is longer than"),
        (b"a\n", b"\n", "blank lines in a row"),
    ],
)
def test_nothing_longer_than_the_limit_is_kept(start, unit, complaint, monkeypatch):
    monkeypatch.setattr(sources, "MAX_LINE", 3000)
    monkeypatch.setattr(sources, "_CHUNK", 100)
    with pytest.raises(InputError, match=complaint):
        records_in(gzip.compress(start + unit * 5000))


VALUES = st.recursive(
    st.none() | st.integers() | st.text('{}[]"\\,: xé\n'),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text('{"x'), inner, max_size=3),
    max_leaves=6,
)


@pytest.mark.expensive
@given(st.lists(VALUES, min_size=1, max_size=3))
@settings(max_examples=15)
def test_every_logger_gives_the_same_records(values):
    lines = [json.dumps({"op": value}) for value in values]
    for name, logger in LOGGERS.items():
        assert records_in(text_of(logger(lines)).encode()) == values, name


@pytest.mark.expensive
@given(VALUES, st.integers(MAX_NESTING - 5, MAX_NESTING + 1))
def test_nesting_is_counted_outside_strings(value, levels):
    def depth(each):
        inner = each.values() if isinstance(each, dict) else each
        return 1 + max(map(depth, inner), default=0) if isinstance(each, dict | list) else 0

    text = "[" * levels + json.dumps(value) + "]" * levels
    assert is_too_deep(text.encode()) == (levels + depth(value) > MAX_NESTING)


def test_only_the_beginning_of_a_record_is_taken_as_cut_off():
    line = '{"op": [true, null, -1.5e3, "\\u00e9é", {"a": false}]}'.encode()
    for end in range(1, len(line)):
        assert records_in(b'{"op": 1}\nINFO ' + line[:end], skipped := Skipped()) == [1]
        assert skipped.cut == (2, b"INFO " + line[:end])


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        ('{"op": 1,}', "no trailing comma"),
        ('{"op": 1\n{"op": 2}', "the JSON ends too early"),
        ('{"op": "a{"op": 2}', "a line is cut off and another goes on from there"),
        ("INFO {'op': 1}", "as Python prints it"),
        ('"op": 1}', "no whole JSON object"),
        ('{"op": “a”}', "typographic quotes"),
        ('{"op": 1 // one\n}', "no comments"),
        ('msg="{\\"op\\": 1"', "only a part of an object"),
        ('{"op": ' + "[" * 101 + "]" * 101 + "}", "nested more than 100 levels"),
        ('{"op": ' + "9" * 5000 + "}", "thousands of digits"),
    ],
    ids=range(10),
)
def test_a_record_that_is_no_json_is_never_skipped(line, complaint):
    with pytest.raises(InputError, match=f"^standard input, line 2: .*{complaint}.*; .*The line: "):
        records_in(f'{{"op": 1}}\n{line}'.encode())


def test_other_lines_are_counted():
    assert records_in(b'\nhello\n[\n{"op": 1}\n{"level": 1}\n{"po": 2}\n', found := Skipped()) == [
        1
    ]
    assert found == Skipped(3, (2, b"hello"), strange=(6, b'{"po": 2}'))


def test_a_directory_stands_for_each_of_its_files_once(tmp_path):
    for name in ("s10/a", "s2/a", "b", ".hidden", ".git/c"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).touch()
    (tmp_path / "a").symlink_to("b")
    (tmp_path / "s2/up").symlink_to("..")
    assert files_in([tmp_path]) == [tmp_path / name for name in ("b", "s2/a", "s10/a")]
    with pytest.raises(InputError, match="a file is given twice"):
        files_in([tmp_path, tmp_path / "a"])


@pytest.mark.parametrize(
    "logs",
    [
        "s.log.10.gz s.log.2.gz s.log.1 s.log",
        "s.log-20251231.gz s.log-20260101 s.log",
        "s.log.2026-01-05 s.log.2026-01-06 s.log",
        "0.log.20260105-095959.gz 0.log.20260105-100000 0.log",
        "s-2026-01-05T09-00-00.000.log.gz s-2026-01-05T10-00-00.000.log s.log",
        "s-2026-01-05.2.log s-2026-01-05.10.log",
        "s.2.log s.1.log s.log",
        "s.log.old s.log",
        "old/s.log.2 old/s.log.1 s.log",
        "s.log.001 s.log.002",
        "s.log.part9 s.log.part10",
        "s-2025-12.log s-2026-01.log s.log",
        "log20260105.txt log20260106.txt",
        "s-12-31-2025-1.log s-01-01-2026-1.log s-01-01-2026-2.log s.log",
        "s-31-01-2026.log s-01-02-2026.log s.log",
        "node-01.log | node-02.log",
        "s-2.log s-1.log s.log",
        "node-1.log | node-2.log.1 node-2.log",
    ],
)
def test_rotated_files_are_in_the_order_of_their_writing(logs):
    expected = [[*map(Path, log.split())] for log in logs.split("|")]
    assert logs_of(sorted(file for log in expected for file in log)) == expected


def test_dates_that_allow_two_orders_are_refused():
    with pytest.raises(InputError, match="may begin with the month or with the day; join"):
        logs_of([Path("s-01-02-2026.log"), Path("s-02-01-2026.log")])


@pytest.mark.parametrize(("seconds", "expected"), [(0, [[2], [1]]), (3600, [[1, 2]])])
def test_numbers_after_the_name_rise_only_if_the_times_show_it(seconds, expected, tmp_path):
    files = {number: tmp_path / f"s.log.{number}" for number in (1, 2)}
    for number, file in files.items():
        file.touch()
        os.utime(file, (0, number * seconds))
    logs = logs_of([*files.values()], files[1].__eq__)
    assert logs == [[files[number] for number in log] for log in expected]


def test_a_file_beside_its_compressed_copy_is_refused():
    with pytest.raises(InputError, match="given twice"):
        logs_of([Path("a.log"), Path("a.log.gz")])


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("a = 1\nb = = 2\n", r"f, line 2: it is not valid TOML: .* The line: b = = 2"),
        ("a =\xa01", "typographic quotes or no-break spaces"),
        ("a = " + "[" * 101 + "]" * 101, "nested more than 100"),
        ("a = " + "[" * 5000, "nested more than 100"),
        ("a." * 100_000 + "a = 1", "nested more than 100"),
        ("#" * (4 << 20) + "\n", "longer than 4 MiB"),
    ],
    ids=range(6),
)
def test_toml_that_cannot_be_read_says_why(text, complaint, tmp_path):
    (tmp_path / "f").write_text(text, "utf-8")
    with pytest.raises(InputError, match=complaint):
        documents.read_toml(tmp_path / "f")


@pytest.mark.parametrize("encoding", REFUSED_ENCODINGS)
def test_another_encoding_is_refused_with_its_remedy(encoding, tmp_path):
    encode, remedy = REFUSED_ENCODINGS[encoding]
    (tmp_path / "f").write_bytes(encode('op = "1"\n'))
    with pytest.raises(InputError, match=remedy):
        documents.read_toml(tmp_path / "f")
    with pytest.raises(InputError, match=remedy):
        records_in(gzip.compress(encode('{"op": 1, "op": 2}\n')))


def test_the_contents_show_the_compression_and_not_the_name(tmp_path):
    (tmp_path / "unpacked.gz").write_bytes(b"a\n")
    assert list(InputFile(tmp_path / "unpacked.gz").lines()) == [(1, b"a")]


@given(st.lists(st.sampled_from(["::", "error", " ", "\n", "##", "[", "\x1b", "\x85", "é"])))
def test_printable_text_has_no_command(parts):
    shown = printable("".join(parts))
    assert shown.isprintable()
    assert not re.search(r"(?<!\S)::error(::| )|##\[", shown)
    assert printable(shown) == shown
    assert printable("raft::error::Timeout at [::1]:80") == "raft::error::Timeout at [::1]:80"
