"""What a readable diagnosis of a broken rule looks like."""

import re

REPR = re.compile(r"None|<|\w\(|\w=|frozenset|expected at (most|least) no")


def assert_reads_well(text: str) -> None:
    """The text is one line of prose, without Python's notation of values."""
    prose = re.sub(r"'[^']*'|\"[^\"]*\"", "'...'", text)
    assert REPR.search(prose) is None, text
    assert "\n" not in text
    assert text == text.strip()
    assert text
