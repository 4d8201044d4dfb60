"""``raft-ref explore`` as a reader uses it, in a browser."""

from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Page, expect

from tests.support.explorer import explorer, step_through_figure_8
from tests.support.explorer_tours import TOURS


@pytest.fixture(scope="module")
def url() -> Iterator[str]:
    with explorer() as started:
        yield started


def test_figure_8_on_the_mutant(page: Page, browser: Browser, url: str) -> None:
    page.goto(url)
    step_through_figure_8(page, browser)


@pytest.mark.parametrize("tour", TOURS)
def test_a_tour(page: Page, url: str, tour) -> None:
    tour(page, url)


def test_a_new_cluster_by_keyboard_searched_and_copied(page: Page, url: str) -> None:
    page.goto(url)
    page.get_by_role("button", name="New cluster").press("Enter")
    page.get_by_label("servers", exact=True).fill("2")
    page.keyboard.press("Enter")
    expect(page.locator(".server")).to_have_count(2)
    for key in ("2", "Tab", "Enter"):
        page.keyboard.press(key)
    expect(page.get_by_role("status")).to_contain_text("1 of 1: S2 times out")
    expect(page.locator("#timeout-2")).to_be_focused()
    page.get_by_label("Take me to where").select_option("a leader committed")
    page.get_by_role("button", name="Search").press("Enter")
    expect(
        page.locator("[data-server=S2]").get_by_label("Entry 1 of term 1, committed, applied")
    ).to_be_visible()
    page.keyboard.press("y")
    page.get_by_role("button", name="scripted test").press("Enter")
    expect(page.get_by_role("status")).to_have_text("(copied)")
    assert "expect leader 2" in page.evaluate("navigator.clipboard.readText()")


def test_an_exercise_also_without_scripts(browser: Browser, url: str) -> None:
    with browser.new_context(java_script_enabled=False) as context:
        page = context.new_page()
        page.goto(f"{url}open=stale-leader")
        answer, hint = page.get_by_text("No, and no."), page.get_by_text("rejection to S1").first
        expect(answer).to_be_hidden()
        expect(hint).to_be_hidden()
        page.get_by_text("Predict, then reveal").click()
        expect(answer).to_be_visible()
        hint.click()
        expect(page.locator("#now")).to_contain_text("8 of 8: S2 receives AppendEntries")
