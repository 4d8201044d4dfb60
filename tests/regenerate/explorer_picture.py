"""Takes the README's picture of the explorer: ``python -m tests.regenerate.explorer_picture``.

It needs Chromium. Its pixels depend on the machine's fonts, so nothing checks that it is current.
"""

from tests.support.explorer import chromium, explorer, quiet_page
from tests.support.paths import ROOT

PICTURE = ROOT / "docs/explorer.png"


def main() -> None:
    with explorer("--open", "figure-8") as url, chromium() as browser, quiet_page(browser) as page:
        page.set_viewport_size({"width": 1100, "height": 760})
        page.goto(url)
        page.get_by_role("button", name="(c)").click()
        page.locator("[aria-current=step]", has_text="(c)").wait_for()
        page.get_by_text("Predict, then reveal").click()
        top = page.locator(".tabs").bounding_box()["y"]
        page.screenshot(path=PICTURE, clip={"x": 0, "y": 0, "width": 1100, "height": top})
    print(f"wrote: {PICTURE.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
