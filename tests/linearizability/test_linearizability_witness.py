"""The check of an order agrees with its definition, and an explanation can be read back."""

from itertools import combinations, product
from random import Random

import pytest

from model_check.linearizability.check import NotLinearizable, check
from model_check.linearizability.explanation import SHOWN, diagram, explain
from model_check.linearizability.history import Completed
from model_check.linearizability.models import Get, Set
from model_check.linearizability.witness import refutation
from tests.support.histories import STORE, done, unknown


def history_of(seed: int, length: int) -> list:
    chance, history = Random(seed), []  # noqa: S311 - not for secrets
    for client in range(length):
        start, value = chance.randrange(length + 1), chance.choice("ab")
        action, result = chance.choice(((Set("x", value), "OK"), (Get("x"), value)))
        completed = done(f"c{client}", start, start + chance.randrange(3), action, result)
        history.append(
            completed if chance.random() < 0.75 else unknown(f"c{client}", start, action)
        )
    return history


def explains(history: list, order: tuple) -> bool:
    completed = [each for each in history if isinstance(each, Completed)]
    if len(set(order)) < len(order) or not set(completed) <= set(order):
        return False
    if any(
        late in completed and late.responded < early.invoked
        for early, late in combinations(order, 2)
    ):
        return False
    written = [None]
    for each in order:
        written.append(getattr(each.action, "value", written[-1]))
        if each in completed and isinstance(each.action, Get) and each.result != written[-1]:
            return False
    return True


@pytest.mark.expensive
def test_an_order_is_refuted_if_and_only_if_it_does_not_explain_the_history() -> None:
    accepted = 0
    for history, length in product((history_of(seed, 3) for seed in range(80)), range(5)):
        for order in product(history, repeat=length):
            is_accepted = refutation(history, {"x": order}, STORE) is None
            assert is_accepted == explains(history, order), (history, order)
            accepted += is_accepted
        assert refutation(history, {"x": history, "y": []}, STORE) is not None
    assert accepted > 20


def test_a_diagram_draws_each_operation_between_its_times() -> None:
    checked = (check(history_of(seed, 4 + seed % 25), STORE) for seed in range(150))
    refuted = [each for each in checked if isinstance(each, NotLinearizable)]
    assert any(len(each.impasse.order) > SHOWN for each in refuted)
    assert any(each.impasse.unknown for each in refuted)
    for found in refuted:
        impasse, lines = found.impasse, list(diagram(found.impasse))
        remarks = {each: f"number {n}" for n, each in list(enumerate(impasse.order, 1))[-SHOWN:]}
        rows = [
            *remarks.items(),
            *((e.operation, "cannot come next") for e in impasse.refusals[:SHOWN]),
        ]
        rows += [(each, "does not help") for each in impasse.unknown[:SHOWN]]
        rows.sort(key=lambda row: row[0].invoked)
        times = sorted(
            {t for e, _ in rows for t in (e.invoked, getattr(e, "responded", e.invoked))}
        )
        margin = 4 + max(len(str(each)) for each, _ in rows)
        is_open = any(not isinstance(e, Completed) and e.invoked == times[-1] for e, _ in rows)
        width = 2 * len(times) + 1 + is_open
        for line, (operation, remark) in zip(lines, rows, strict=True):
            bar = line[margin:].removesuffix(remark).rstrip()
            assert line == f"  {operation!s:<{margin - 2}}{bar:<{width}}  {remark}"
            ends = {operation.invoked, getattr(operation, "responded", operation.invoked)}
            assert {times[at // 2] for at, sign in enumerate(bar) if sign == "|"} == ends
            assert " " not in bar.strip()
            assert bar.endswith("...") != isinstance(operation, Completed)
        text = list(explain(found))
        assert text[-len(lines) - 1 :] == ["", *lines]
        assert f", {sum(isinstance(e, Completed) for e in impasse.order)} completed ones" in text[0]
        named = len(rows) - len(remarks) + bool(impasse.unknown)
        assert len(text) == 3 + named + len(lines)
