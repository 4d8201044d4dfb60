"""The explorer's button that plays a run. The browser's clock moves only when a test says so."""

from collections.abc import Iterator

import pytest
from playwright.sync_api import expect

from tests.support.explorer import PAGES, explorer

LONG = 60_000
"""Milliseconds; more than any action is shown."""


@pytest.fixture(scope="module")
def url() -> Iterator[str]:
    with explorer() as started:
        yield started


def open_run(page, url):
    page.clock.install(time=0)
    page.goto(url)
    expect(page.get_by_role("button", name="Play")).to_be_visible()
    page.clock.pause_at(3600)


def expect_position(page, at, button):
    expect(page.get_by_role("slider")).to_have_value(str(at))
    expect(page.locator("#play")).to_have_text(button)


def expect_to_stay(page, at):
    """A step back comes after any action that a timer has requested, so it would show that."""
    expect_position(page, at, "Play")
    page.clock.run_for(LONG)
    page.keyboard.press("ArrowLeft")
    expect_position(page, at - 1, "Play")


def test_it_plays_to_the_end_and_then_from_the_beginning(page, url):
    open_run(page, f"{url}run=timeout-1.timeout-2.timeout-3&at=0")
    entries = page.evaluate("history.length")
    page.get_by_role("button", name="Play").click()
    for at in (1, 2):
        expect_position(page, at, "Pause")
        expect(page.get_by_role("status")).to_be_empty()
        page.clock.run_for(LONG)
    expect_position(page, 3, "Play")
    expect(page.get_by_role("status")).to_contain_text("3 of 3: S3 times out")
    expect(page.locator("#play")).to_be_focused()
    assert page.evaluate("history.length") == entries + 1
    page.keyboard.press("Enter")
    expect_position(page, 0, "Pause")


@pytest.mark.parametrize("press", ["click", "k", "Enter", "Space", "Escape"])
def test_a_press_pauses(page, url, press):
    open_run(page, f"{url}run=timeout-1.timeout-2.timeout-3&at=0")
    page.keyboard.press("k")
    expect_position(page, 1, "Pause")
    if press == "click":
        page.get_by_role("button", name="Pause").click()
    else:
        page.keyboard.press(press)
    expect(page.get_by_role("status")).to_contain_text("1 of 3")
    expect_to_stay(page, 1)
    page.clock.run_for(1)
    page.keyboard.press("k")
    expect_position(page, 1, "Pause")


def test_it_stops_at_an_exercise_without_showing_the_answer(page, url):
    open_run(page, f"{url}{PAGES.opened('stale-leader')}&at=6")
    page.keyboard.press("k")
    expect(page.get_by_text("Predict, then reveal")).to_be_visible()
    expect(page.get_by_text("No, and no.")).to_be_hidden()
    expect_to_stay(page, 7)


def test_it_is_disabled_without_a_run_and_hidden_without_scripts(page, browser, url):
    page.goto(url)
    expect(page.get_by_role("button", name="Play")).to_be_disabled()
    with browser.new_context(java_script_enabled=False) as context:
        plain = context.new_page()
        plain.goto(f"{url}open=stale-leader")
        expect(plain.get_by_role("slider")).to_be_visible()
        expect(plain.locator("#play")).to_be_hidden()
