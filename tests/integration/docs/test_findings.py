"""The pages of the findings share one set of headings, so that a reader finds each part at once."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from model_check.targets.catalogue import libraries
from tests.support.markdown import prose
from tests.support.paths import FINDINGS

OF_A_BUG = {
    "The run": "required",
    "The cause": "required",
    "Reproduce it": "required",
    "Fix or workaround": "optional",
    "Upstream": "optional",
}
OF_A_LIBRARY = {
    "The bugs": "required",
    "The causes": "optional",  # if its bugs have no pages of their own
    "Reproduce them": "required",
    "What the library leaves to the application": "optional",
    "Limits of availability": "optional",
    "Harmless deviations": "optional",
}
PAGES = sorted(FINDINGS.glob("*.md"))


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_a_page_has_the_headings_of_its_kind_in_their_order(page: Path) -> None:
    is_library = page.stem in libraries()
    pattern = r"^## (.+)$" if is_library else r"^##+ (.+)$"
    found = re.findall(pattern, prose(page), re.MULTILINE)
    headings = OF_A_LIBRARY if is_library else OF_A_BUG
    assert found == [name for name, need in headings.items() if need == "required" or name in found]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_a_page_opens_with_a_title_and_one_paragraph(page: Path) -> None:
    title, *lead = prose(page).partition("\n## ")[0].strip().split("\n\n")
    assert title.startswith("# ")
    assert len(lead) == 1
