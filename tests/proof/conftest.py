"""All proofs of the core share the proofs of their facts."""

from functools import cache

import pytest

from model_check.proof.prove import discharge
from tests.support.slow import is_slow

_discharge = cache(discharge)


@pytest.fixture(scope="module", autouse=True)
def _shared_parts_of_proofs(request):
    with pytest.MonkeyPatch.context() as patch:
        if not is_slow(request):
            patch.setattr("model_check.proof.core.prove.discharge", _discharge)
        yield
