"""The Markdown pages of the repository."""

import re
from pathlib import Path

from tests.support.paths import ROOT

README = ROOT / "README.md"
DOCS = (README, *sorted((ROOT / "docs").rglob("*.md")), ROOT / "model_check/README.md")
"""The documentation. File formats have pages of their own in ``spec/formats``."""
PAGES = tuple(
    path
    for path in sorted(ROOT.rglob("*.md"))
    if not any(part.startswith(".") for part in path.relative_to(ROOT).parts)
)
"""All pages."""
CURRENT = tuple(page for page in PAGES if page.name != "CHANGELOG.md")
"""The pages that describe the present."""

FENCED = re.compile(r"^( *)```(\w*)\n(.*?)^\1```$", re.MULTILINE | re.DOTALL)
"""A block of code: its indentation, language and text."""


def name_of(page: Path) -> str:
    """The path of a page in the repository."""
    return page.relative_to(ROOT).as_posix()


def prose(page: Path) -> str:
    """The text of a page without its blocks of code."""
    return FENCED.sub("", page.read_text("utf-8"))
