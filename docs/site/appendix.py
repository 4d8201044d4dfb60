"""Puts the pages of the findings into the site's menu: under one entry, grouped by library.

The tables of contents are added here, because a repository view would show them as code.
"""

from collections.abc import Iterable

from sphinx.application import Sphinx

from model_check.building.catalogue import libraries

OVERVIEW = "docs/findings/README"
FINDINGS = "docs/findings/"
PEERS = "tests/peers/README"
"""The page of the other implementations."""


def _parent(page: str) -> str | None:
    """The page under which ``page`` stands; None if it is not below the appendix's entry."""
    if page == OVERVIEW:
        return None
    name = page.removeprefix(FINDINGS)
    if page == PEERS or name in libraries():
        return OVERVIEW
    if page.startswith(FINDINGS):
        for library in libraries():
            # Some pages of etcd-raft begin with "etcd-" alone.
            if name.startswith(library.removesuffix("-raft") + "-"):
                return FINDINGS + library
        return PEERS
    return PEERS if page.startswith("tests/peers/") else None


def children(page: str, pages: Iterable[str]) -> list[str]:
    """Those of ``pages`` that stand directly under ``page`` in the menu."""
    return sorted(each for each in pages if _parent(each) == page)


def add_menu(app: Sphinx, page: str, source: list[str]) -> None:
    """Append a hidden table of contents, if other pages stand under that of ``source``."""
    if entries := "".join(f"/{each}\n" for each in children(page, app.env.found_docs)):
        source[0] += f"\n```{{toctree}}\n:hidden:\n\n{entries}```\n"
