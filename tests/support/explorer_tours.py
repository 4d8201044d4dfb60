"""What a reader does in the explorer, alike with ``raft-ref explore`` and on the site.

Each tour takes a page, and the explorer's URL up to its ``?``.
"""

from playwright.sync_api import expect

ELECTED = "run=timeout-1.deliver-1.deliver-3"


def make_many_branches(page, url):
    page.goto(f"{url}run=timeout-1")
    for made in range(2, 16):
        page.locator("#timeout-1").click()
        expect(page.locator("#now")).to_contain_text(f"{made} of {made}")
    for left in range(14, 0, -1):
        page.get_by_role("slider").fill(str(left))
        expect(page.locator("#now")).to_contain_text(f"{left} of ")
        page.locator("#timeout-2").click()
        expect(page.locator("#view-run")).to_contain_text(f"{16 - left} branches")
    page.keyboard.press("r")
    page.locator(".tree button").filter(has_text="15 to 15: S1").click()
    expect(page.locator("#now")).to_contain_text("15 of 15: S1 times out")
    page.get_by_role("link", name="Keep only the current branch").click()
    expect(page.locator("#view-run")).to_have_text("The run")
    expect(page.locator("#now")).to_contain_text("15 of 15: S1 times out")


def open_entries_without_a_run(page, url):
    page.goto(url)
    for menu, name, reason in (
        ("A bug of the catalogue", "candidate-does-not-step-down", "stops progress"),
        ("A bug of the catalogue", "hint-names-first-index", "violates no safety property"),
        ("Raft without the rule", "TERM-ADOPT", "is redundant"),
        ("Raft without the rule", "REJOIN", "costs liveness"),
        ("Raft without the rule", "TIMER-RESET", "about timers"),
    ):
        page.get_by_role("button", name="Scenarios and bugs").click()
        page.get_by_label(menu).select_option(name)
        page.locator("#begin form").filter(has_text=menu).get_by_role("button").click()
        expect(page.locator(".remark").last).to_contain_text(reason)
        expect(page.locator(".remark").last).to_be_in_viewport()


def see_what_figure_8_keeps(page, url):
    page.goto(f"{url}open=figure-8&at=52")
    expect(page.locator(".outlook b").last).to_have_text("entry 1")
    for at in range(53, 57):
        page.keyboard.press("ArrowRight")
        expect(page.locator("#now")).to_contain_text(f"{at} of 62")
        expect(page.locator(".outlook b").last).to_have_text("entries 1 to 2")


def ask_why_a_vote_is_refused(page, url):
    page.goto(f"{url}{ELECTED}")
    page.locator("#timeout-3").click()
    page.locator("#S2").get_by_label("why: From S3").click()
    expect(page.locator("#S2").get_by_text("It has voted for S1")).to_be_visible()


def search_for_figure_8(page, url):
    page.goto(url)
    page.get_by_label("Take me to where").select_option("figure_8")
    page.get_by_role("button", name="Search").click()
    expect(page.locator(".remark")).to_contain_text("need 4 terms")


def copy_the_schedule_of_a_bug(page, url):
    page.goto(f"{url}open=commit-old-term-by-counting&view=copy")
    page.get_by_role("button", name="schedule").click()
    expect(page.get_by_role("status")).to_have_text("(copied)")
    lines = page.evaluate("navigator.clipboard.readText()").splitlines()
    assert "mutant commit-old-term-by-counting" in lines


TOURS = (
    make_many_branches,
    open_entries_without_a_run,
    see_what_figure_8_keeps,
    ask_why_a_vote_is_refused,
    search_for_figure_8,
    copy_the_schedule_of_a_bug,
)
