"""The explorer and the report of a finding lead with the picture, in a browser."""

from collections.abc import Iterable, Iterator
from itertools import product

import pytest
from playwright.sync_api import Page, expect

from tests.stepped.test_conform_page import Judgement, explored
from tests.support.explorer import PAGES, explorer

__all__ = ["explored"]  # fixtures

REQUESTS = ".".join(f"request-1-v{number}" for number in range(1, 61))
RUNS = {
    "free play": "",
    "five servers and a mutant": "open=figure-8-bug",
    "seven servers, a long run": "open=figure-7",
    "nine servers with members": "servers=9&membership=joint&run=timeout-1.timeout-9",
    "a long log": f"run=timeout-1.deliver-1.deliver-3.{REQUESTS}",
    "membership": "open=joint",
    "snapshots": "open=snapshot",
    "without a rule": "open=MEMBERS-OWN-TERM",
    "a finding": "open=ra-applies-a-conflicting-suffix",
    "a trace": "open=hashicorp-raft-applies-what-was-never-committed",
}
OUT_OF_SIGHT = """(selectors) => selectors.flatMap((selector) =>
    [...document.querySelectorAll(selector)].filter((element) => {
        const box = element.getBoundingClientRect();
        const frame = element.parentElement.closest(".timeline, .member, .overview, body");
        const around = frame.getBoundingClientRect();
        return !element.checkVisibility() || box.width < 5
            || box.left < Math.max(around.left, 0) - 1
            || box.top < Math.max(around.top, 0) - 1
            || box.right > Math.min(around.right, innerWidth) + 1
            || box.bottom > Math.min(around.bottom, innerHeight) + 1;
    }).map((element) => element.outerHTML.slice(0, 200)))"""
PICTURE = [".timeline", ".dot.current", ".member", ".badge", ".badge .term", ".member .log li"]


@pytest.fixture(scope="module")
def url() -> Iterator[str]:
    with explorer() as started:
        yield started


def assert_in_sight(page: Page, positions: Iterable[int]) -> None:
    """At each of ``positions``, the picture is whole and in one place, and the page is a screen."""
    tops = set()
    for at in positions:
        page.get_by_role("slider").fill(str(at))
        page.wait_for_function("at => now.textContent.startsWith(`${at} of`)", arg=at)
        assert page.evaluate(OUT_OF_SIGHT, [*PICTURE, "#now", "#explorer > .broken"]) == [], at
        top, height, current = page.evaluate(
            """[timeline.getBoundingClientRect().top, document.documentElement.scrollHeight,
            document.querySelector(".dot.current")?.dataset.action ?? "0"]"""
        )
        assert (height, current) == (900, str(at))
        tops.add(top)
    assert len(tops) == 1


@pytest.mark.parametrize("name", RUNS)
def test_the_picture_and_the_current_action_need_no_scrolling(
    page: Page, url: str, name: str
) -> None:
    page.set_viewport_size({"width": 1440, "height": 900})
    page.goto(url + RUNS[name])
    slider = page.get_by_role("slider")
    first, length = int(slider.input_value()), int(slider.get_attribute("max") or "")
    assert page.locator(".member").count() == page.locator(".names b").count() >= 3
    assert_in_sight(page, sorted({*range(0, length, length // 5 + 1), first, length}))


def test_reasons_evidence_and_idle_messages_open_by_keyboard(page: Page, url: str) -> None:
    page.goto(f"{url}run=timeout-2.deliver-1.deliver-2.deliver-3")
    server = page.locator("#S2")
    message, reason = server.locator("#deliver-4"), server.locator(".fold .reason p")
    for summary, content in (
        (server.get_by_text("1 message without an effect"), message),
        (server.get_by_text("why").first, reason),
        (server.get_by_text("Effects of events"), server.get_by_text("cannot happen").first),
        (server.get_by_text("State and evidence"), server.get_by_text("The monitor knows")),
    ):
        expect(content).to_be_hidden()
        summary.press("Enter")
        expect(content).to_be_visible()
    message.press("Enter")
    expect(page.locator("#now")).to_contain_text("5 of 5: S2 receives RequestVoteReply")
    expect(server.get_by_text("The monitor knows")).to_be_visible()


def test_the_picture_stays_while_the_reader_chooses_far_down(page: Page, url: str) -> None:
    page.set_viewport_size({"width": 1440, "height": 760})  # with the bars of a browser
    page.goto(f"{url}{PAGES.opened('figure-8')}&at=&only=2")
    page.locator("#S2 button.move").last.click()
    expect(page.locator("#now")).to_contain_text("63 of 63")
    assert page.locator("#view").evaluate("view => view.scrollTop") > 0
    assert page.evaluate(OUT_OF_SIGHT, [*PICTURE, "#now"]) == []


def test_a_click_on_a_folded_action_goes_there(page: Page, url: str) -> None:
    page.goto(f"{url}run=timeout-1.deliver-1.deliver-1.timeout-3")
    page.locator(".dot.folded circle").click()
    expect(page.locator("#now")).to_contain_text("3 of 4")
    expect(page.locator(".dot.current .cause")).to_have_text("RequestVote")


def test_no_view_is_wider_than_a_narrow_screen(page: Page, url: str) -> None:
    sideways = "e => e.getBoundingClientRect().right <= innerWidth"
    for name, view in product(("figure-7", "joint"), ("next", "run", "checks", "detail", "copy")):
        page.goto(f"{url}{PAGES.opened(name)}&at=&view={view}")
        for width in (360, 920):
            page.set_viewport_size({"width": width, "height": 800})
            assert page.evaluate("document.documentElement.scrollWidth") <= width, (name, view)
            assert page.locator(".dot.current").evaluate(sideways)
            expect(page.get_by_role("slider")).to_be_in_viewport()


def test_the_report_of_a_finding_leads_with_the_picture(page: Page, explored: Judgement) -> None:
    page.set_viewport_size({"width": 1440, "height": 900})
    page.goto(explored.path.as_uri())
    assert page.locator(".member").count() == 3
    assert page.locator(".dot.faulty").count() == 2
    assert page.evaluate(OUT_OF_SIGHT, [*PICTURE, ".dot"]) == []
    page.set_viewport_size({"width": 360, "height": 800})
    assert page.evaluate("document.documentElement.scrollWidth") <= 360


CROSSINGS = """() => {
    const labels = [...document.querySelectorAll(".dot :is(.cause, .effect, .count)")]
        .filter((each) => each.textContent).map((each) => [each.textContent, each.getBBox()]);
    const isIn = (box, x, y) => box.x < x && x < box.x + box.width
        && box.y + 1 < y && y < box.y + box.height - 1;
    const found = labels.filter(([, a]) => labels.some(([, b]) => a !== b
        && a.x < b.x + b.width && b.x < a.x + a.width
        && a.y < b.y + b.height && b.y < a.y + a.height));
    for (const path of document.querySelectorAll(".message path")) {
        for (let at = 0, length = path.getTotalLength(); at < length; at += 3) {
            const {x, y} = path.getPointAtLength(at);
            found.push(...labels.filter(([, box]) => isIn(box, x, y)));
        }
    }
    return [labels.length, found.map(([text]) => text)];
}"""
LEAST_CONTRAST = """() => {
    const pen = new OffscreenCanvas(1, 1).getContext("2d", {willReadFrequently: true});
    const light = (...colours) => {
        for (const each of colours) { pen.fillStyle = each; pen.fillRect(0, 0, 1, 1); }
        const [r, g, b] = [...pen.getImageData(0, 0, 1, 1).data].map((each) => each / 255)
            .map((each) => each <= 0.04045 ? each / 12.92 : ((each + 0.055) / 1.055) ** 2.4);
        return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
    };
    const behind = (each) =>
        each ? [...behind(each.parentElement), getComputedStyle(each).backgroundColor] : [];
    const band = getComputedStyle(document.querySelector(".present")).stroke;
    const texts = [...document.querySelectorAll(".overview *, .outlook *")].filter((each) =>
        each.tagName != "title" && [...each.childNodes].some((it) => it.data?.trim()));
    return texts.flatMap((each) => {
        const style = getComputedStyle(each), isDrawn = each.tagName == "text";
        const ink = light(isDrawn ? style.fill : style.color);
        const grounds = each.matches(".inside")
            ? [[getComputedStyle(each.parentElement.querySelector("circle")).fill]]
            : isDrawn ? [behind(each), [band]] : [behind(each)];
        return grounds.map((ground) => light(...ground))
            .map((paper) => [Math.max(ink / paper, paper / ink), each.outerHTML]);
    }).sort((a, b) => a[0] - b[0])[0];
}"""


@pytest.mark.parametrize("name", [name for name, query in RUNS.items() if query])
def test_nothing_crosses_a_label_and_each_can_be_read_on_its_colour(
    page: Page, url: str, name: str
) -> None:
    page.goto(url + RUNS[name])
    slider = page.get_by_role("slider")
    length = int(slider.get_attribute("max") or "")
    for at in (length // 2 + 1, length):
        slider.fill(str(at))
        page.wait_for_function("at => now.textContent.startsWith(`${at} of`)", arg=at)
        labels, crossed = page.evaluate(CROSSINGS)
        assert labels
        assert crossed == []
        for scheme in ("light", "dark"):
            page.emulate_media(color_scheme=scheme)
            ratio, text = page.evaluate(LEAST_CONTRAST)
            assert ratio >= 4.5, (scheme, text)  # WCAG 2, level AA
