"""Unusual times, completions and initial values are read exactly, or refused."""

from decimal import Decimal
from itertools import product

import pytest

from model_check.linearizability.files import find_runs, read_history
from model_check.linearizability.judging import judge_history, verdict_of
from model_check.linearizability.values import initial_readings
from raft_ref.support.errors import InputError
from tests.cli.test_linearizable_files import columns, maps


@pytest.fixture
def read(tmp_path):
    def history(*texts):
        paths = [tmp_path / name for name in "ab"[: len(texts)]]
        for path, text in zip(paths, texts, strict=True):
            path.write_text(text)
        return read_history(find_runs(paths, merge=True)[0])

    return history


def passes(history, initial=()):
    return verdict_of(judge_history(history, initial=initial)) == "linearizable"


def operation(fields, invoked, responded=None):
    times = f'"invoked": {invoked}, "responded": {responded or invoked}'
    return f'{{"client": 1, "key": "x", {fields}, {times}}}\n'


def write(*times, value=1):
    return operation(f'"operation": "set", "value": {value}, "result": "OK"', *times)


def get(*times, result="null"):
    return operation(f'"operation": "get", "result": {result}', *times)


@pytest.mark.parametrize(
    "times",
    [
        '1700000000 1699999999.999999999 1700000000.000000001 "1700000000.000000002"',
        "1700000000000000001 1.700000000000000001e18 1700000000000000001.5 1.7e18",
        '0.1 0.10 0.1000000000000000000000000000000001 0.09999999999999999999 "-1"',
        "1e23 99999999999999999999999",
    ],
)
def test_times_compare_exactly(read, times):
    for written, missed in product(times.split(), repeat=2):
        is_stale = Decimal(written.strip('"')) < Decimal(missed.strip('"'))
        assert passes(read(write(-2, written), get(missed))) != is_stale, (written, missed)


def test_long_times_keep_their_unit_if_rounding_keeps_their_order(read):
    (line,) = read(write("1.50000000000000000001", 2)).lines()
    assert (line.invoked, line.responded) == (1.5, 2)


@pytest.mark.parametrize(
    "times",
    [
        ("10:00Z", "10:00:01Z"),
        ("10:00:00 CET", "10:00:01 CET"),
        ("10:30:00 UTC +0200", "10:00:00 UTC +0100"),
        ("02:50:00 +0200 CEST", "02:10:00 +0100 CET"),
    ],
)
def test_dates_are_ordered(read, times):
    earlier, later = (f'"2026-10-25 {time}"' for time in times)
    assert not passes(read(write(earlier) + get(later)))
    assert passes(read(write(later) + get(earlier)))


def timed(process, f, value, *times):
    return "".join(
        f"{{:process {process} :type :{kind} :f :{f} :value {value} :time {time}}}\n"
        for kind, time in zip(("invoke", "ok"), times, strict=True)
    )


@pytest.mark.parametrize("start", ["", timed(":nemesis", "kill", "nil", -9, -9)], ids=bool)
@pytest.mark.parametrize("invoked", [-1, 4.5, 5, 5.0, 5.5])
def test_merged_files_are_ordered_by_time_alone(read, start, invoked):
    earlier = timed(1, "read", "nil", -5.5, -5.5) * 3  # enough for the fast way through EDN
    files = (
        start + timed(0, "write", 1, 1, 5),
        start + earlier + timed(1, "read", "nil", invoked, 6),
    )
    assert passes(read(*files)) == passes(read(*reversed(files))) == (invoked <= 5)


def test_equal_times_in_one_of_the_merged_files_keep_their_order(read):
    stale = timed(0, "write", 1, 1, 5) + timed(0, "read", "nil", 5, 6)
    assert not passes(read(stale, timed(1, "read", 1, 7, 8)))


@pytest.mark.parametrize(
    ("calls", "expected"),
    [
        (["txn [[:w 1 2]] -> ok nil", "txn [[:r 1 2]]"], True),
        (["txn [[:w 1 2]] -> ok nil", "txn [[:r 1 nil]]"], False),
        (["txn [[:w 1 nil]] -> ok [[:w 1 2]]", "txn [[:r 1 2]]"], True),
        (["acquire nil -> ok true", "acquire nil -> ok false"], True),
        (["acquire :a", "acquire :a -> ok false"], True),
        (["acquire nil", "release nil -> ok false", "acquire nil"], False),
        (["write a -> info timed out", "read nil -> ok a "], True),
    ],
    ids=str,
)
def test_a_completion_may_differ_from_its_invocation(read, calls, expected):
    assert passes(read(columns(*calls))) == expected


@pytest.mark.parametrize(
    "start",
    ["#_ 5", '#_"a b"', "; a\n" + " " * 300_000, '{"node" 1 :process :nemesis :type :info :f :a}'],
    ids=len,
)
def test_edn_is_not_taken_for_a_log(read, start):
    discarded = "#_{:process 9 :type :invoke :f :write :value 1}"
    assert not passes(read(f"{start}\n{discarded}\n{timed(0, 'read', 1, 1, 2)}"))


@pytest.mark.parametrize(
    ("text", "same", "other"),
    [
        ("a b", '"a b"', '"a"'),
        ("007", '"007"', '"07"'),
        ("0.100000000000000001", "0.100000000000000001", "0.100000000000000002"),
    ],
)
def test_the_initial_value_is_the_whole_text(read, text, same, other):
    assert passes(read(get(1, result=same)), initial_readings(text))
    assert not passes(read(get(1, result=other)), initial_readings(text))


REFUSED = {
    "cannot have been answered": write("1700000000.000000002", "1700000000.000000001"),
    "more than 100 decimal places": write("1e-400"),
    "CET is only a name": write('"2026-10-25 02:50:00 CEST"') + get('"2026-10-25 02:10:00 CET"'),
    '"1.50" may or may not be 1.5': write(1, value="1.50") + get(2, result='"1.50"'),
    "lacks one of its writes": columns("txn [[:r 1 nil] [:w 1 2]] -> ok [[:r 1 nil]]"),
    "completed with the key 2": maps(columns("read nil :key 1 -> ok nil :key 2")),
    "several words, but no quotes": columns("write a b", "read nil -> ok a c"),
}


@pytest.mark.parametrize("complaint", REFUSED)
def test_a_history_without_one_clear_meaning_is_refused(read, complaint):
    with pytest.raises(InputError, match=complaint):
        read(REFUSED[complaint])
