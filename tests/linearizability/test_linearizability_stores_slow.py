"""The search for the histories in files, compared with the definition on many histories."""

import pytest

from tests.cli.test_linearizable_files import fuzz
from tests.linearizability.test_linearizability_stores import accept, compare
from tests.support.recorded_histories import MODELS

pytestmark = pytest.mark.slow("kernel")


@pytest.mark.parametrize("model", MODELS)
def test_the_verdict_and_the_first_wrong_answer_are_those_of_the_definition(model, monkeypatch):
    assert 0.01 < compare(model, range(200, 4000), 13, monkeypatch) < 0.6


@pytest.mark.parametrize("model", MODELS)
def test_a_correct_store_is_never_accused(model, monkeypatch):
    accept(model, range(40, 2000), 40, monkeypatch)


def test_damage_to_a_file_is_never_an_internal_error(tmp_path):
    assert fuzz(range(300, 10_000), tmp_path / "history") > 500
