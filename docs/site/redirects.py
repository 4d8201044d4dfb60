"""Pages that only lead to another page: the site's root, and the addresses of earlier releases."""

from __future__ import annotations

from pathlib import Path

_MOVED_PAGES = {
    "docs/how-to/change-the-code.html": "CONTRIBUTING.html",
    "docs/reference/ladder.html": "docs/reference/plan.html",
    "spec/formats/departures.html": "spec/formats/deviations.html",
}
_OLD_FINDINGS = {
    "hashicorp-raft": "tests/libraries/hashicorp_raft/README",
    "microraft-waits-for-a-snapshot-that-nobody-sends": (
        "tests/libraries/microraft/waits-for-a-snapshot-that-nobody-sends"
    ),
    "openraft-removed-leader-restarts": "tests/libraries/openraft/removed-leader-restarts",
}
"""The old addresses of those pages in ``docs/findings`` that were not among the peers' findings."""


def redirects(site: Path) -> dict[str, str]:
    """Return the target of each redirect by its address, both relative to the built ``site``."""
    targets = {"index.html": "docs/index.html", **_MOVED_PAGES}
    for page in site.glob("docs/findings/*.html"):
        old = _OLD_FINDINGS.get(page.stem, f"tests/peers/findings/{page.stem}")
        targets[f"{old}.html"] = page.relative_to(site).as_posix()
    return targets


def write_redirects(site: Path) -> None:
    """Write a page for each of the `redirects`."""
    for address, target in redirects(site).items():
        page, url = site / address, "../" * address.count("/") + target
        page.parent.mkdir(parents=True, exist_ok=True)
        page.write_text(
            '<!DOCTYPE html><html lang="en"><title>raft-ref</title><link rel="icon" href="data:,">'
            f'<meta http-equiv="refresh" content="0; url={url}">'
            f'<a href="{url}">raft-ref</a></html>\n'
        )
