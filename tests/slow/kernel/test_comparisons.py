"""Each comparison agrees on fixed cases, and finds and shrinks a fault on one of its sides."""

from __future__ import annotations

from dataclasses import replace

import pytest

from model_check.raft.check import Setup
from model_check.studies import tlc as tlc_study
from tests.differential import tlc
from tests.differential.test_comparisons import _java, shrunk

__all__ = ["_java"]  # fixtures


@pytest.mark.usefixtures("_java")
def test_a_specification_without_restarts_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    configuration = tlc_study.configuration

    def without_restarts(setup: Setup) -> str:
        return configuration(replace(setup, bounds=replace(setup.bounds, restarts=False)))

    monkeypatch.setattr(tlc_study, "configuration", without_restarts)
    setup = shrunk(tlc.COMPARISON)
    assert setup.bounds.restarts
    assert (setup.bounds.features, setup.network) == (frozenset(), "replayable")
