"""All proofs of the core share one search for globals that vary, and the proofs of their facts."""

from __future__ import annotations

from functools import cache

import pytest

from model_check.proof.core.module_state import varying_global
from model_check.proof.prove import discharge

_varying_global, _discharge = cache(varying_global), cache(discharge)


@pytest.fixture(scope="module", autouse=True)
def _shared_parts_of_proofs():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("model_check.proof.core.prove.varying_global", _varying_global)
        patch.setattr("model_check.proof.core.prove.discharge", _discharge)
        yield
