"""The skeleton in Python with two planted bugs, of which one is harmful and one harmless."""

import re
import subprocess
import sys
from typing import NamedTuple

from model_check.adapters import SOURCES

SKELETON = SOURCES / "skeletons/python/adapter.py"
_ON_APPEND = '        self.role, index = "follower", m["prev_log_index"]\n'
_ON_RESTART = "        self.votes: list[int] = []\n"
_ON_COMMIT = "    def _advance_commit(self) -> None:\n"


class HarmfulBug(NamedTuple):
    """An edit of the skeleton, with the rule that its consequence needs and the edited function."""

    old: str
    new: str
    rule: str
    function: str


HARMFUL = {
    "vote-by-length": HarmfulBug(
        '(m["last_log_term"], m["last_log_index"]) >= own',
        'm["last_log_index"] >= own[1]',
        "VOTE-UP-TO-DATE",
        "_request_vote",
    ),
    "old-term-committed": HarmfulBug(
        " and self._term_at(index) == self.term", "", "COMMIT-CURRENT-TERM", "_advance_commit"
    ),
    "refusal-counted": HarmfulBug(' and m["vote_granted"]:', ":", "ELECT-QUORUM", "deliver"),
    "last-entry-lost": HarmfulBug(
        _ON_RESTART, f"{_ON_RESTART}        self.log = self.log[:-1]\n", "RESTART-LOG", "restart"
    ),
    "always-truncates": HarmfulBug(
        '        for entry in m["entries"]:\n',
        '        del self.log[index:]\n        for entry in m["entries"]:\n',
        "FOLLOWER-SPLICE-CONFLICT",
        "_append_entries",
    ),
}
HARMLESS = {
    "leader-clears-vote": (_ON_COMMIT, f"{_ON_COMMIT}        self.vote = None\n"),
    "skips-a-term": ('self.term + 1, self.id, "candidate"', 'self.term + 2, self.id, "candidate"'),
    "heartbeat-keeps-timer": (f"{_ON_APPEND}        self.timer_was_reset = True\n", _ON_APPEND),
}
FROM_A_TEST = (
    "-c",
    "import adapter, raft_ref.testing as it\n"
    "try: it.assert_conforms(adapter.ExampleServer)\n"
    "except AssertionError as failure: print(failure)",
)


def command(*options):
    """Return the arguments of Python for a quick check with these ``options``."""
    check = "-m", "model_check", "conform", "--depth", "quick", "--workers", "1"
    return *check, *options, "--", sys.executable, "adapter.py"


def assert_names_the_harmful_bug(folder, monkeypatch, arguments, harmful, harmless):
    """Plant both bugs, run Python with ``arguments``, and check the first cause of the answer."""
    bug, source = HARMFUL[harmful], SKELETON.read_text()
    for old, new in (bug[:2], HARMLESS[harmless]):
        assert source.count(old) == 1
        source = source.replace(old, new)
    (folder / "adapter.py").write_text(source)
    monkeypatch.delenv("RAFT_REF_VERBOSE", raising=False)
    answer = subprocess.run(  # noqa: S603 - this Python
        [sys.executable, *arguments], cwd=folder, capture_output=True, text=True, check=False
    ).stdout
    assert re.findall(r"(?m)^  rule +(\S+)", answer) == [bug.rule], answer
    assert re.findall(r"\^ breaks (\S+):", answer) == [bug.rule], answer
    places = re.findall(r"ExampleServer\.(\w+)", answer.partition("  look at ")[2])
    assert bug.function in places[:2], answer
    assert len(re.findall(r"(?m)^\[\d+\] ", answer)) <= 2, answer
