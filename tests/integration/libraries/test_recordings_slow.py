"""The explorer's recordings of findings are runs of the shipped adapters."""

import re

import pytest

from model_check.explorer.recordings import finding_files
from tests.regenerate.findings import library_recording_of, replayed_by

pytestmark = pytest.mark.slow("libraries")


def without_lines(recording):
    """A panic names a line of the adapter, which a new comment moves."""
    return re.sub(rb"(adapter|ready)\.rs:\d+", rb"\1.rs", recording)


@pytest.mark.parametrize("name", [*filter(replayed_by, finding_files())])
def test_a_finding_is_as_the_site_shows_it(name: str) -> None:
    recorded = library_recording_of(name, *replayed_by(name))
    assert without_lines(recorded) == without_lines(finding_files()[name].read_bytes())
