"""The bounded memory of the steps that a built-in deviation may tolerate."""

from types import SimpleNamespace as Fake

from model_check.trace import refusals
from spec.monitor.fallbacks import FALLBACKS
from spec.rules import RULES_BY_ID


def test_refusals_that_no_deviation_concerns_displace_no_others(monkeypatch):
    deviation, kept = next(iter(FALLBACKS)), refusals.Refusals()
    tolerable = Fake(broken=[(deviation.rule, None)])
    other = Fake(broken=[(RULES_BY_ID["TERM-MONOTONIC"], None), *tolerable.broken])
    monkeypatch.setattr(refusals, "_may_tolerate", lambda *pair: pair == (deviation, tolerable))
    kept.add([tolerable, Fake(broken=[]), *[other] * refusals.MAX_REFUSALS])
    assert kept.tolerating(Fake()) == {deviation}
