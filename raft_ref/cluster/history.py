"""The record of a client's command and its reply, in a test of the replicated key-value store.

Simulated and live test clients both keep such a *history*, with the times at which each operation
began and ended. After the run, `model_check.cluster` checks that it is linearizable. For that it
must know whether a command was applied, was certainly not, or may have been: its `Certainty`.
"""

from dataclasses import dataclass
from typing import Literal

from raft_ref.cluster.server.commands import Words
from raft_ref.cluster.server.replies import NOT_DONE, UNKNOWN, Failed, Reply
from raft_ref.cluster.server.timers import Seconds

type Certainty = Literal["ok", "failed", "unknown"]
"""ok: applied. failed: never applied. unknown: it may have been, or may yet be."""


@dataclass(frozen=True, slots=True)
class RecordedOperation:
    """A command of a client, and its reply."""

    client: int
    words: Words
    start: Seconds
    end: Seconds
    reply: Reply

    @property
    def name(self) -> str:
        """The name of the command, such as ``SET``."""
        return self.words[0].decode()

    @property
    def key(self) -> str:
        """The first key of the command."""
        return self.words[1].decode()

    @property
    def certainty(self) -> Certainty:
        """The outcome, as far as the client knows it."""
        return certainty(self.reply)


def certainty(reply: Reply) -> Certainty:
    """The outcome, as far as a client knows it after this reply."""
    match reply:
        case Failed(code=code) if code == NOT_DONE:
            return "failed"
        case Failed(code=code) if code == UNKNOWN:
            return "unknown"
        case _:
            return "ok"
