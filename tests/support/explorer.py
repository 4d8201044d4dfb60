"""The explorer in tests: in this process, as a command, and in a browser."""

import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from html import unescape
from shutil import which

import pytest
from playwright.sync_api import Browser, Page, expect, sync_playwright

from model_check.explorer.address import parse_address
from model_check.explorer.answers import ExplorerPages
from model_check.explorer.run import LivePosition

PAGES = ExplorerPages("reference")
PATIENCE = 120_000
"""Milliseconds, so that a busy machine fails no test."""


def position_of(query: str) -> LivePosition:
    position = PAGES.page(parse_address(query)).here
    assert isinstance(position, LivePosition)
    return position


def copied(html: str) -> str:
    """The text that a page offers to copy."""
    return unescape(html.partition("readonly>")[2].partition("</textarea>")[0])


def verdict_in(html: str) -> str:
    """The verdict that a page of the explorer states, with its reason; empty if it states none."""
    return unescape(html.partition('<b id="verdict">')[2].partition("</b>")[0])


def passes(source: str) -> bool:
    names = {}
    exec(source, names)  # noqa: S102 - our own output
    (test,) = (names[each] for each in names if each.startswith("test_"))
    try:
        test()
    except AssertionError:
        return False
    return True


@contextmanager
def explorer(*arguments: str) -> Iterator[str]:
    """The URL that ``raft-ref explore`` prints. Ctrl-C must end it with the exit code 0."""
    command = [sys.executable, "-m", "model_check", "explore", "--no-browser", *arguments]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:  # noqa: S603
        assert process.stdout is not None
        try:
            yield process.stdout.readline().strip()
        finally:
            process.send_signal(signal.SIGINT)
    assert process.returncode == 0


@contextmanager
def chromium() -> Iterator[Browser]:
    """A browser that reaches nothing but the loopback interface."""
    if which("chromium") is None:
        pytest.skip("chromium is not installed")
    expect.set_options(timeout=PATIENCE)
    with sync_playwright() as driver:
        options = ["--proxy-server=127.0.0.1:9", "--disable-gpu"]
        yield driver.chromium.launch(executable_path=which("chromium"), args=options)


@contextmanager
def quiet_page(browser: Browser) -> Iterator[Page]:
    """An empty page. Anything on its console, or an error of a script, fails the test."""
    problems: list[str] = []
    with browser.new_context(permissions=["clipboard-read", "clipboard-write"]) as context:
        context.set_default_timeout(PATIENCE)
        page = context.new_page()
        page.on("console", lambda message: problems.append(f"{page.url}: {message.text}"))
        page.on("pageerror", lambda error: problems.append(f"{page.url}: {error}"))
        yield page
    assert problems == []


def step_through_figure_8(page: Page, browser: Browser) -> None:
    """On the mutant to the violation; then branch, share the link, and open it afresh."""
    now, spoken = page.locator("#now"), page.get_by_role("status")
    page.get_by_role("button", name="Scenarios and bugs").click()
    page.get_by_role("link", name="Figure 8, with the bug").click()
    page.get_by_role("button", name="(c)").click()
    expect(now).to_contain_text("39 of 46")
    page.keyboard.press("ArrowLeft")
    expect(spoken).to_contain_text("breaks COMMIT-CURRENT-TERM")
    expect(page.locator("[data-server=S1]")).to_contain_text("commit 2")
    expect(page.locator("#S1 .beside")).to_have_text("the core has: commit 0")
    page.get_by_role("link", name="COMMIT-CURRENT-TERM").first.click()
    expect(page.locator(":popover-open")).to_contain_text("def may_commit_by_counting")
    for key in ("Escape", "p", *["ArrowRight"] * 8):
        page.keyboard.press(key)
    expect(spoken).to_contain_text("violates LeaderCompleteness")
    expect(page.locator("#changes")).to_contain_text("S5 current_term: 3 → 5")
    page.get_by_role("slider").fill("45")
    expect(now).to_contain_text("45 of 46")
    page.get_by_role("button", name="lose: From S3: vote granted in term 5").click()
    expect(now).to_contain_text("is lost")
    page.get_by_role("button", name="The run").click()
    expect(page.locator(".tree li li")).to_have_count(2)
    page.keyboard.press("c")
    expect(page.locator(".holds").first).to_contain_text("LeaderCompleteness")
    with quiet_page(browser) as other:
        other.goto(page.url)
        expect(other.locator("#now")).to_contain_text("is lost")
        assert other.locator("#explorer").inner_html() == page.locator("#explorer").inner_html()
    page.evaluate("history.go(-3)")
    expect(now).to_contain_text("45 of 46")
