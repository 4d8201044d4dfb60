"""`ProofOutcome`: the result of proving a user's Raft for several sizes of cluster.

A feature of the adapter is *uncovered* if the proof leaves it out, such as reads. The user may
*allow* that, by its name.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from model_check.conform.proving.controls import SizeControls
from model_check.conform.proving.messages import WorkerFailure
from model_check.conform.stepped import SteppedOutcome
from model_check.proof.adapter.result import SizeProof
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed

DEFAULT_SIZES = 3, 4, 5
"""Three servers hide bugs in the counting of votes, and only four have a half."""

type ProofVerdict = Literal["proved", "violated", "unknown"]


def feature_key(name: str) -> str:
    """Return the name of a feature as one word of a command line.

    >>> feature_key("disk errors"), feature_key("Pre_vote")
    ('disk-errors', 'pre-vote')
    """
    return re.sub(r"[\s_,]+", "-", name.strip().lower())


@dataclass(frozen=True, kw_only=True)
class ProofOutcome:
    """What is proved of the Raft behind ``adapter``."""

    adapter: Adapter
    name: str = ""
    """The name that the adapter gives its Raft."""
    directory: str = ""
    """The adapter's working directory, from which the files of its lines are named."""
    sizes: tuple[int, ...]
    """The numbers of servers that were to be proved, the smallest first."""
    is_fixed: bool = False
    """Whether the adapter's ``fixed_servers`` allows no other size."""
    built_in_size: int | None = None
    """The size that the Raft has built in without declaring it. Nothing is then tried."""
    controls: tuple[SizeControls, ...] = ()
    """One for each size that has been searched without a finding."""
    proofs: tuple[SizeProof, ...] = ()
    """One for each size whose proof has ended, whether it holds or not."""
    failures: Mapping[int, WorkerFailure] = field(default_factory=dict)
    """By size: why its worker has ended without a proof."""
    allowed: frozenset[str] = frozenset()
    """The `feature_key` of each feature that may be uncovered."""
    search: SteppedOutcome | None = None
    """A real run to a bug, or a failure of the adapter."""
    stopped_by: str | None = None

    @property
    def failed_start(self) -> AdapterFailed | None:
        """The failure of an adapter that is too broken for a proof to begin."""
        has_started = self.proofs or self.failures
        return self.search.failure if self.search and not has_started else None

    @property
    def proved_sizes(self) -> tuple[int, ...]:
        """The sizes for which all goals hold, and the controls show that they might not have."""
        earned = {each.servers for each in self.controls if not each.shortfalls}
        return tuple(it.servers for it in self.proofs if it.holds and it.servers in earned)

    @property
    def shortfalls(self) -> list[str]:
        """The reasons why a proof through this adapter would say too little."""
        return [text for each in self.controls for text in each.shortfalls]

    @property
    def uncovered(self) -> list[str]:
        """The features that the proof leaves out, at any size."""
        return [*dict.fromkeys(name for proof in self.proofs for name in proof.uncovered)]

    @property
    def unallowed(self) -> list[str]:
        """The uncovered features that the user has not allowed."""
        return [name for name in self.uncovered if feature_key(name) not in self.allowed]

    @property
    def assumptions(self) -> list[str]:
        """What the proof trusts about the adapter, at any size."""
        return [*dict.fromkeys(text for proof in self.proofs for text in proof.assumptions)]

    @property
    def unshown(self) -> list[str]:
        """The parts that the adapter does not show, so that the proof claims nothing about them."""
        return [*dict.fromkeys(text for proof in self.proofs for text in proof.unshown)]

    @property
    def inputs(self) -> list[str]:
        """The settings and environment variables for whose present values it is proved."""
        return [*dict.fromkeys(text for proof in self.proofs for text in proof.inputs)]

    @property
    def verdict(self) -> ProofVerdict:
        """The verdict on the Raft. Only a real run makes it `violated`."""
        if self.search and self.search.causes:
            return "violated"
        is_complete = self.proved_sizes == self.sizes and not self.unallowed
        return "proved" if is_complete else "unknown"
