"""Copies of the toy Raft with changes in its source."""

from tests.support.paths import PEERS

_REPLIES = '        self.send(m["from"], "done", match=confirmed, ok=True)\n'
COMMITS_EARLY = (
    _REPLIES,
    "        if self.majority(2) and confirmed and self.log[confirmed - 1][0] == self.term:\n"
    f"            self.commit = max(self.commit, confirmed)\n{_REPLIES}",
)
"""A follower commits an entry of the current term at once, if it and the leader are a majority."""


def changed_toy(folder, *changes):
    """Write the toy to ``folder`` with these replacements, each an old and a new text."""
    source = (PEERS / "toy/adapter.py").read_text("utf-8")
    for old, new in changes:
        assert source.count(old) == 1, old
        source = source.replace(old, new)
    path = folder / "adapter.py"
    path.write_text(source, "utf-8")
    return path
