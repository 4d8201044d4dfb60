"""The search for false positives runs each harmless mutant with all features that it can have."""

import pytest

from tests.detection.soundness import IS_A_BUG_WITH, WithAllFeatures


@pytest.mark.parametrize("mutant", IS_A_BUG_WITH)
def test_a_harmless_mutant_gets_more_than_its_own_features(mutant):
    features = WithAllFeatures(mutant=mutant, seed=1).features
    assert len(features) >= 12
    assert features.isdisjoint(IS_A_BUG_WITH[mutant])
