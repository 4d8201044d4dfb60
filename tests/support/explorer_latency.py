"""Measures how soon the explorer answers: ``python -m tests.support.explorer_latency [URL]``.

Five servers have taken the 62 actions of Figure 8. Each click takes a step that is in no cache, and
is timed in Chromium until the new page is laid out. URL is that of the explorer on a served site;
by default, ``raft-ref explore`` is started.
"""

import sys
from contextlib import nullcontext
from statistics import median

import psutil

from tests.support.explorer import PAGES, chromium, explorer, quiet_page

CLICKS = 40
_CLICK = """(number) => new Promise((resolve) => {
    const moves = document.querySelectorAll("button.move"), start = performance.now();
    new MutationObserver((_, observer) => {
        observer.disconnect();
        document.body.offsetHeight;
        resolve(performance.now() - start);
    }).observe(document.querySelector("main"), { childList: true });
    moves[(number * 7) % moves.length].click();
})"""


def processor_seconds() -> float:
    """The processor time of the server, the browser and its driver."""
    return sum(sum(each.cpu_times()[:2]) for each in psutil.Process().children(recursive=True))


def main(site: str | None = None) -> None:
    served = nullcontext(site) if site else explorer()
    with served as url, chromium() as browser, quiet_page(browser) as page:
        page.goto(f"{url.partition('?')[0]}?{PAGES.opened('figure-8')}&at=")
        page.wait_for_selector(".server")
        loaded, times = page.evaluate("performance.now()"), []
        page.wait_for_timeout(3000)  # until the browser has finished starting
        before = processor_seconds()
        for number in range(CLICKS):
            page.wait_for_timeout(300)
            times.append(page.evaluate(_CLICK, number))
        used = 1000 * (processor_seconds() - before) / CLICKS
    print(f"processor time of all processes, with painting: {used:.0f} ms a click")
    print(f"first page: {loaded:.0f} ms")
    print(f"{CLICKS} clicks: median {median(times):.0f} ms, slowest {max(times):.0f} ms")


if __name__ == "__main__":
    main(*sys.argv[1:])
