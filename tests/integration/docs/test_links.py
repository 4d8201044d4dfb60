"""Links between pages, and paths that pages name, lead to something, also in a repository view."""

import re
from pathlib import Path

import pytest

from tests.support.markdown import CURRENT, PAGES, name_of, prose
from tests.support.paths import ROOT

LINK = re.compile(r"\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]+))?\)")
"""A relative link: its path and heading, one of which may be missing."""
PATH = re.compile(r"`((?:\.ci|docs|model_check|raft_ref|spec|tests)/[\w./*-]+)`")
ONLY_ON_THE_SITE = re.compile(
    r"""
      \]\((?!https?:|mailto:)\w+:[^)]*\)   # a link with a scheme that browsers do not know
    | <(?:doc|inv|path|project|site):[^>]*>  # the same, as an automatic link
    | ^\ *(?:`{3,}|~{3,})\{.*              # a directive of MyST
    | ^\ *:::.*                            # the same, between colons
    | (?<!\S)\{[a-z][\w:-]*\}`[^`]*`       # a role
    | ^\([\w-]+\)=$                        # a label
    """,
    re.MULTILINE | re.VERBOSE,
)


def anchors(page: Path) -> set[str]:
    """The headings of a page, as GitHub spells them in links."""
    found: list[str] = []
    for heading in re.findall(r"^#+ (.+)$", prose(page), re.MULTILINE):
        text = re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", heading)
        anchor = re.sub(r"[^\w -]", "", text.lower()).replace(" ", "-")
        repeated = found.count(anchor)
        found.append(f"{anchor}-{repeated}" if repeated else anchor)
    return set(found)


def broken_links(page: Path) -> list[str]:
    broken = []
    text = re.sub(r"`[^`]*`", "", prose(page))
    for path, heading in LINK.findall(text):
        target = page.parent / path if path else page
        is_page = target.suffix == ".md" and target.is_file()
        if not target.exists() or (heading and (not is_page or heading not in anchors(target))):
            broken.append(f"{path}#{heading}" if heading else path)
    return broken


@pytest.mark.parametrize("page", PAGES, ids=name_of)
def test_every_link_leads_to_a_file_and_a_heading(page: Path) -> None:
    assert broken_links(page) == []


@pytest.mark.parametrize("page", CURRENT, ids=name_of)
def test_every_path_exists(page: Path) -> None:
    assert [path for path in PATH.findall(prose(page)) if not list(ROOT.glob(path))] == []


@pytest.mark.parametrize("page", PAGES, ids=name_of)
def test_a_page_needs_nothing_that_only_the_site_understands(page: Path) -> None:
    assert ONLY_ON_THE_SITE.findall(page.read_text("utf-8")) == []


@pytest.mark.parametrize(
    "text",
    ["](site:a.html)", "<project:a.md>", "```{toctree}", ":::{grid} 1", "{ref}`a`", "(label)="],
)
def test_what_only_the_site_understands_is_found(text: str) -> None:
    plain = "[a](a.md#b) [c](https://example.org) `{name}` and `d`\n```json\n{}\n```\n"
    assert ONLY_ON_THE_SITE.findall(f"{plain}{text}\n") == [text]


def test_a_broken_link_is_found(tmp_path: Path) -> None:
    page, other = tmp_path / "page.md", tmp_path / "other.md"
    other.write_text("# It's `here`, now\n\n## Twice\n\n## Twice\n")
    page.write_text(
        "[a](other.md) [b](other.md#its-here-now) [c](other.md#twice-1) [d](https://example.org)\n"
        "[e](missing.md) [f](other.md#missing) [g](#missing)\n"
    )
    assert broken_links(page) == ["missing.md", "other.md#missing", "#missing"]
