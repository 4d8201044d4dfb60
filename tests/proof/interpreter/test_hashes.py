"""A hash that a class defines is accepted only if equal values cannot differ in it."""

import runpy

import pytest

from model_check.proof.interpreter.hashes import has_plain_hash
from model_check.proof.interpreter.values import lifted

SOURCE = """
from dataclasses import dataclass

@dataclass(frozen=True)
class Sample:
    number: int
    items: tuple

    def __hash__(self):
        {}
"""


@pytest.mark.parametrize(
    ("body", "is_plain"),
    [
        ("end = len(self.items), self.items[-8:]; return hash((self.number, end))", True),
        ("return id(self)", False),
        ("own = id(self); return hash(own)", False),
        ("return hash(len(self.number))", False),
        ("return hash(self.number[-8:])", False),
        ("return hash(self.items[-1])", False),
        ("return hash(self.number)\nhash = id", False),
    ],
)
def test_a_hash(body, is_plain, tmp_path):
    path = tmp_path / "sample.py"
    path.write_text(SOURCE.format(body), "utf-8")
    assert has_plain_hash(lifted(runpy.run_path(str(path))["Sample"](1, (2,)))) == is_plain
