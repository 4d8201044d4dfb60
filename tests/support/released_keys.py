"""Guards the keys of findings, which users store in their baselines.

The tests of the rules and of wires break each rule in each of its ways. `only_released_keys` makes
each of these tests also fail if its finding has a key that ``released_keys.toml`` does not list.
"""

import tomllib
from collections.abc import Iterator
from contextlib import contextmanager
from fnmatch import fnmatchcase

import pytest

from tests.support.paths import TESTS

RELEASED = tomllib.loads((TESTS / "findings/released_keys.toml").read_text("utf-8"))


@contextmanager
def only_released_keys(kind: str, owner: type, method: str) -> Iterator[None]:
    """Fail at the end if ``method`` of ``owner`` was given a ``key=`` that is not of ``kind``."""
    original = getattr(owner, method)
    keys = set()

    def watched(*arguments, **keywords):
        if "key" in keywords:
            keys.add(keywords["key"])
        return original(*arguments, **keywords)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(owner, method, watched)
        yield
    unknown = {key for key in keys if not any(fnmatchcase(key, it) for it in RELEASED[kind])}
    assert not unknown, f"{unknown}: restore a renamed key, or add a new one to released_keys.toml"
