"""The JSON schemas of all formats are generated from their types."""

import pytest

from spec import formats
from tests.regenerate.schemas import DIRECTORY, SCHEMAS, schema_text


@pytest.mark.expensive
@pytest.mark.parametrize("name", SCHEMAS)
def test_the_committed_schema_is_the_generated_one(name: str) -> None:
    """If not, run ``python -m tests.regenerate schemas``."""
    assert formats.schema_text(name) == schema_text(name)


def test_there_are_no_other_schemas() -> None:
    published = {path.name.removesuffix(".schema.json") for path in DIRECTORY.iterdir()}
    assert published == set(SCHEMAS)
