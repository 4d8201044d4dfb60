"""The documentation is true: its commands and its Python are run, in a clone.

Blocks of commands begin with ``$``, blocks of Python are marked ``python``. Seconds, and what
follows from them, are not compared; nor is what a page leaves out, with ``...`` or by leaving a
line out. Commands that take over 20 seconds are slow.
"""

from __future__ import annotations

from pathlib import Path

from tests.integration.docs.test_docs import (
    FIRST,
    Shown,
    cloned,
    differences,
    examples,
    make,
    run,
    with_path,
)
from tests.support.markdown import README


def test_a_broken_rule_is_seen_after_the_first_command(tmp_path: Path) -> None:
    """As a reader does it who knows nothing else: with the environment of the first command."""
    (broken,) = (each for each in examples(README) if isinstance(each, Shown) and each.change)
    assert broken.change is not None
    environment = with_path(cloned(tmp_path) / ".venv/bin")
    assert run(FIRST, tmp_path, environment).startswith("holds: ")
    make(broken.change, tmp_path)
    output = run(broken.command, tmp_path, environment)
    assert differences(broken.lines, output) == [], output
