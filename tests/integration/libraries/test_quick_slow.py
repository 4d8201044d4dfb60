"""At ``--depth quick``, the release of each shipped library shows only known bugs."""

import pytest

from model_check.building.catalogue import libraries
from tests.support import hashicorp
from tests.support.libraries import report_on

pytestmark = pytest.mark.slow("quick")


RELEASES = {name: name for name in libraries()} | {hashicorp.NAME: hashicorp.RELEASE}
"""The default release of each library, unless the tests have chosen another."""


@pytest.mark.parametrize("name", RELEASES)
def test_a_release_shows_only_known_bugs(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    report = report_on(RELEASES[name], "conform", "--depth=quick", "--workers=1")
    assert report["verdict"] in ("conforms", "violates", "failed-step"), report
    if libraries()[name].has_threads:
        assert report["doubts"] == []
    else:
        assert (report["stopped_by"], report["not_begun"]) == (None, [])
    assert [cause for cause in report["causes"] if not cause["known"]] == []
