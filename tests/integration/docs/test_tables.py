"""The generated tables of the documentation are current."""

from pathlib import Path

import pytest

from tests.regenerate.tables import GENERATED, TABLES, markdown, regenerated
from tests.support.markdown import DOCS, name_of


def tables_in(page: Path) -> list[str]:
    return [each[2] for each in GENERATED.finditer(page.read_text("utf-8"))]


@pytest.mark.parametrize("page", list(filter(tables_in, DOCS)), ids=name_of)
def test_the_tables_of_a_page_are_current(page: Path) -> None:
    text = page.read_text("utf-8")
    assert text == regenerated(text), "run python -m tests.regenerate tables"


def test_a_stale_table_is_replaced_and_the_text_around_it_stays() -> None:
    page = "before\n<!-- generated: properties -->\n{}<!-- end -->\nafter\n"
    current = page.format(f"\n{markdown(TABLES['properties']())}\n")
    assert "| ElectionSafety |" in current
    assert regenerated(page.format("| stale |\n")) == regenerated(page.format("")) == current


def test_a_cell_cannot_break_its_table() -> None:
    table = markdown(iter([("a", "b"), ("x | y\nz", 1000)]))
    assert table == "| a | b |\n|---|---|\n| x \\| y z | 1,000 |\n"
