"""A line of Jepsen's log says the same in whatever a terminal or a logger has put it."""

import json

import pytest

from model_check.linearizability.jepsen.events import _message

LINE = "INFO jepsen.util - 0 :invoke :read nil"


@pytest.mark.parametrize("text", [LINE, f"\x1b[32m{LINE}\x1b[0m"])
@pytest.mark.parametrize("key", [None, "message", "msg"])
def test_colours_and_wrappers_are_removed(text, key):
    line = text if key is None else json.dumps({key: text})
    assert _message(line.encode()) == LINE.encode()
