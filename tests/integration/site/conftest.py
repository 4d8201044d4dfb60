"""A browser, and a page in it."""

from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Page

from tests.support.explorer import chromium, quiet_page


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with chromium() as started:
        yield started


@pytest.fixture
def page(browser: Browser) -> Iterator[Page]:
    with quiet_page(browser) as opened:
        yield opened
