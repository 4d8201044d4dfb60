"""The links within a built site. Sphinx checks only those between its own pages."""

import re
from collections.abc import Iterator
from functools import cache
from html import unescape
from os.path import normpath
from pathlib import Path
from urllib.parse import unquote, urlsplit

# In text, generators escape "<". An HTML parser would take longer than the rest of the build.
_LINK = re.compile(r'<(?:a|link|script|img)\b[^>]*?\s(?:href|src)="([^"]*)"')
_ANCHOR = re.compile(r'\sid="([^"]*)"')


def links_of(page: Path) -> Iterator[tuple[Path, str]]:
    """The file and the anchor of each link of ``page`` that stays on the site."""
    for link in dict.fromkeys(_LINK.findall(page.read_text("utf-8"))):
        url = urlsplit(unescape(link))
        if not url.scheme:
            target = normpath(page.parent / (unquote(url.path) or page.name))
            yield Path(target), unquote(url.fragment)


def broken_links(site: Path) -> list[str]:
    """Each link to a file or an anchor that the site does not have, with its page."""

    @cache
    def anchors(target: Path) -> frozenset[str]:
        if site not in target.parents or not target.is_file():
            return frozenset()
        return frozenset(("", *_ANCHOR.findall(target.read_text("utf-8", errors="replace"))))

    return [
        f"{page.relative_to(site)}: {target.name}#{anchor}".removesuffix("#")
        for page in sorted(site.rglob("*.html"))
        for target, anchor in links_of(page)
        if anchor not in anchors(target)
    ]
