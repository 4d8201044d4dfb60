"""The page on what to log says what is found."""

import pytest

from tests.regenerate.what_to_log import PAGE, tables

pytestmark = pytest.mark.slow("traces")


def test_the_tables_are_up_to_date() -> None:
    """If not, run ``python -m tests.regenerate what-to-log``."""
    assert "\n".join(tables()) in PAGE.read_text("utf-8")
