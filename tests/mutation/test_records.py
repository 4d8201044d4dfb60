"""A planted fault takes effect in compiled code too."""

from __future__ import annotations

import re

import pytest

from tests.mutation.packages import COMPILED
from tests.mutation.places import Project
from tests.support.paths import ROOT

PROJECT = Project(ROOT)


@pytest.mark.expensive
def test_all_compiled_functions_are_where_the_cache_is_cleared() -> None:
    decorated = re.compile(r"^@(compiled|inlined|compiled_and_inlined)$", re.MULTILINE)
    compiled = [file for file, text in PROJECT.sources.items() if decorated.search(text)]
    assert compiled
    assert all(file.startswith(COMPILED) for file in compiled)
