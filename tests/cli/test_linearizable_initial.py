"""A history that other initial values explain is no violation; one that none explain still is."""

import json
import random
import shlex
from itertools import product

import pytest

from model_check.linearizability.check import SearchBudget
from model_check.linearizability.format import (
    AppendLine,
    CompareAndSetLine,
    DeleteLine,
    GetLine,
    SetLine,
)
from model_check.linearizability.initial_values import (
    OtherInitialValues,
    Refutation,
    with_any_initial_values,
)
from model_check.linearizability.stores.check import OrderedLines, RefutedLines, check_lines
from tests.cli.test_linearizable_files import REPORTS, columns, judge, maps, objects
from tests.support.untested import UNTESTED_HISTORY

__all__ = ["judge"]

STARTS_AT_0 = columns("read nil -> ok 0", "cas [3 0] -> fail [3 0]", "write 1")


def native(*operations):
    """One operation after another: its name, its key, and its other fields."""
    lines = (
        {"client": 1, "invoked": time, "responded": time + 0.5, "operation": name, "key": key}
        | {"result": "OK"}
        | fields
        for time, (name, key, fields) in enumerate(operations)
    )
    return "".join(f"{json.dumps(line)}\n" for line in lines)


@pytest.mark.parametrize(
    ("history", "value"),
    [
        *((form(STARTS_AT_0), "0") for form in (str, maps)),
        (json.dumps(objects(STARTS_AT_0)), "0"),
        (columns("cas [3 7] -> fail [3 7]", "read nil -> ok 7", "write 7"), "7"),
        (columns("write 0 -> fail 0", "read nil -> ok 0", "write 1"), "0"),
        (columns("cas [4 1]", "read nil -> ok 1"), "4"),
        (columns("read nil -> ok :none"), ":none"),
        (columns("read nil -> ok [1 2 3]"), "'\"[1 2 3]\"'"),
        (columns("write [1 5]", "read [2 nil] -> ok [2 5]", "read [3 nil] -> ok [3 5]"), None),
        (columns("read [1 nil] -> ok [1 5]", "write [1 5]", "read [2 nil] -> ok [2 5]"), "5"),
        (columns("txn nil -> ok [[:r :x 9] [:w :y 1] [:r :z 9]]"), "9"),
        (columns("release nil", "acquire nil"), "held"),
        (native(("get", "x", {"result": "a b"}), ("get", "y", {"result": "a b"})), "'a b'"),
        (native(("append", "x", {"value": "c"}), ("get", "x", {"result": "abc"})), "ab"),
    ],
)
def test_the_option_that_explains_a_history_is_named(judge, history, value):
    code, said = judge(history)
    if value is None:  # a client has written that value, to another key
        assert code == 1
        assert "--initial 5 explains every answer" in said
        return
    assert code == 4
    assert said.startswith(f"inconclusive: --initial {value} explains every answer")
    assert "SAFETY BUG" not in said
    assert judge(history, options=[UNTESTED_HISTORY, "--initial", *shlex.split(value)])[0] == 0
    assert judge(history, options=["--initial", "nil"])[0] == 1


@pytest.mark.parametrize(
    ("history", "values"),
    [
        (native(("get", "x", {"result": 1}), ("get", "y", {"result": 2})), "1 for 'x', 2 for 'y'"),
        (native(("get", "x", {"result": None}), ("get", "y", {"result": 0})), "0 for 'y'"),
        (native(("del", "x", {"result": 1})), "some value for 'x'"),
        (columns("txn nil -> ok [[:r 1 8] [:r 2 9]]"), "9 for 2"),
    ],
)
def test_keys_may_begin_with_different_values(judge, history, values, tmp_path):
    report, page = tmp_path / "report.json", tmp_path / "page.html"
    code, said = judge(history, options=["--json", report, "--html", page])
    assert code == 4
    assert values in " ".join(said.split())
    assert "SAFETY BUG" not in said + page.read_text()
    REPORTS.validate(json.loads(report.read_text()))


@pytest.mark.parametrize(
    ("calls", "wrong"),
    [
        (["read nil -> ok 0", "write 1", "read nil -> ok 0"], 6),
        (["read nil -> ok 0", "read nil -> ok 1"], 4),
        (["read nil -> ok nil", "read nil -> ok 0"], 4),
        (["read [1 nil] -> ok [1 0]", "write [2 1]", "write [2 2]", "read [2 nil] -> ok [2 1]"], 8),
        (["txn nil -> ok [[:r 1 8] [:r 2 9]]", "txn [[:w 1 1]]", "txn nil -> ok [[:r 1 8]]"], 6),
        (["release nil", "acquire nil", "acquire nil"], 6),
        (["write 2 -> fail 2", "read nil -> ok 2"], 4),
        (["txn [[:w :x 2]] -> fail [[:w :x 2]]", "txn nil -> ok [[:r :x 2]]"], 4),
        (['append "a"', 'append "b"', 'read nil -> ok "abab"'], 6),
        (["append 1 -> fail 1", "append 2", "read nil -> ok [1 2]"], 6),
    ],
)
def test_a_violation_is_reported_at_the_answer_that_is_wrong(judge, calls, wrong, tmp_path):
    code, said = judge(columns(*calls), options=["--html", tmp_path / "page.html"])
    assert code == 1
    assert f"a.log, line {wrong}" in said


def test_a_failed_write_that_cannot_have_been_read_is_no_hint(judge):
    late = columns("write 1", "cas [3 0] -> fail [3 0]", "read nil -> ok 0", "write 0 -> fail 0")
    code, said = judge(late)
    assert code == 1
    assert "recorded as failed" not in " ".join(said.split())


def random_line(chance):
    start, text = chance.randrange(8), chance.choice("ab")
    value = chance.choice([None, "a", "b", "ab"])
    kind, fields, result = chance.choice(
        [
            (GetLine, {}, value),
            (SetLine, {"value": text}, "OK"),
            (AppendLine, {"value": text}, "OK"),
            (DeleteLine, {}, chance.randrange(2)),
            (CompareAndSetLine, {"expected": value, "value": text}, chance.randrange(2)),
        ]
    )
    if chance.random() < 0.85:
        fields |= {"responded": start + chance.randrange(3), "result": result}
    return kind(client=1, key="x", invoked=start, **fields)


def test_the_search_agrees_with_trying_every_initial_value():
    chance, explained = random.Random(0), []  # noqa: S311 - no secret
    every = [None, "c", *("".join(it) for size in range(3) for it in product("ab", repeat=size))]
    for _ in range(400):
        lines = [random_line(chance) for _ in range(4)]
        if isinstance(refuted := check_lines(lines), RefutedLines):
            found = with_any_initial_values(lines, Refutation(refuted, None), SearchBudget())
            explained.append(any(isinstance(check_lines(lines, it), OrderedLines) for it in every))
            assert isinstance(found, OtherInitialValues) == explained[-1], lines
    assert min(map(explained.count, (True, False))) > 50
