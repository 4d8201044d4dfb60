"""All proofs of the core share one search of its source for globals that vary."""

from __future__ import annotations

from functools import cache

import pytest

from model_check.proof.core.module_state import varying_global

_varying_global = cache(varying_global)


@pytest.fixture(scope="module", autouse=True)
def _one_search_for_globals():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("model_check.proof.core.prove.varying_global", _varying_global)
        yield
