"""Known ways in which Raft fails to keep a leader when links are dead, each beside its cure.

For example, if only the link between S1 and S3 is dead, these two can depose each other for ever.
Each `KnownCase` has a network, the extensions that are on, and the kinds of failure that are
expected, if any. The liveness check must reproduce them all, which tests that check.
"""

from dataclasses import dataclass, replace

from model_check.kernel.explore import UNLIMITED, Budget
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.marks import FailureKind
from model_check.liveness.table import LivenessCell, core_column


@dataclass(frozen=True, slots=True)
class KnownCase:
    """A question, and its known answer."""

    id: str
    assumptions: Assumptions
    features: str
    expected: tuple[FailureKind, ...] = ()
    title: str = ""
    explanation: str = ""
    mutant: str | None = None

    def check(self, budget: Budget = UNLIMITED) -> LivenessCell:
        """Ask the question."""
        column = core_column(self.assumptions.servers, self.features, self.mutant)
        return column.check(self.assumptions, budget)

    def is_reproduced_by(self, cell: LivenessCell) -> bool:
        """Whether a complete search has found exactly the expected kinds of failure."""
        kinds = tuple(each.kind for each in cell.result.failures)
        return cell.result.stopped_by is None and kinds == self.expected


# "1-3" is a link that is dead in both directions, "2>1" only from S2 to S1, and "3" all links of
# S3. "1+2+3,1+2" is a sequence of configurations, and L marks a learner.
CHAIN = Assumptions(dead="1-3", max_log=0)
DEAF_SERVER = Assumptions(dead="2>1,3>1", max_log=0)
TWO_LEAVES = Assumptions(servers=5, dead="1-4,1-5,2-5,3-4,4-5", max_log=0)
HALF_DEAF = Assumptions(servers=5, dead="3>1,4>1,5>1", max_log=0)
REMOVAL = Assumptions(members="1+2+3,1+2")
SILENT_LEARNER = Assumptions(
    servers=4, dead="3,4", dead_before="4", members="1+2+3,1+2+3+L4,1+2+3+4"
)
LAST_BUT_ONE = Assumptions(servers=2, members="1+2,2", max_losses=4)

_CASES = (
    KnownCase(
        "chain",
        CHAIN,
        "none",
        ("livelock",),
        "One dead link, and two servers depose each other for ever",
        "S1 and S3 cannot hear each other. The one that does not lead times out, and S2 votes for "
        "it. S2 could lead both, but always hears from a leader, so it never stands. With "
        "pre-vote or stickiness, S2 stays with the leader that it has.",
    ),
    KnownCase("chain-pre-vote", CHAIN, "pre-vote"),
    KnownCase(
        "chain-logs-alone",
        CHAIN,
        "pre-vote",
        ("livelock",),
        "A pre-vote by logs alone does not help",
        "These servers grant a pre-vote to every log that is up-to-date. In an idle cluster all "
        "logs are, so S1 and S3 depose each other as they do without pre-votes. A server must "
        "also refuse while it hears from a leader.",
        mutant="prevote-by-logs-alone",
    ),
    KnownCase("chain-all", CHAIN, "all"),
    KnownCase("chain-any-order", replace(CHAIN, order="any"), "none", ("livelock",)),
    KnownCase("chain-any-order-all", replace(CHAIN, order="any"), "all"),
    KnownCase(
        "deaf",
        DEAF_SERVER,
        "none",
        ("deaf leader", "livelock", "starvation"),
        "A server that sends and hears nothing",
        "As leader, S1 keeps the others from timing out, and gets no acknowledgement. Otherwise "
        "it times out for ever, and each of its terms deposes the leader. The first failure "
        "needs check-quorum, and the second pre-vote.",
    ),
    KnownCase(
        "deaf-pre-vote",
        DEAF_SERVER,
        "pre-vote",
        ("deaf leader",),
        "Without check-quorum, nobody replaces a deaf leader",
        "The heartbeats of S1 arrive, so S2 and S3 see nothing wrong. Only S1 can notice that "
        "nobody answers. With check-quorum it steps down.",
    ),
    KnownCase(
        "deaf-check-quorum",
        DEAF_SERVER,
        "check-quorum,sticky",
        ("starvation",),
        "Check-quorum without pre-vote can starve a cluster",
        "S1 asks for votes that never reach it, and each vote resets the timer of the voter. As "
        "long as S1 is the first to time out, nobody else stands. The run is only weakly fair: "
        "randomised timeouts end it, unless those of S1 are always the shortest. Granting a "
        "pre-vote resets no timer.",
    ),
    KnownCase("deaf-all", DEAF_SERVER, "all"),
    KnownCase("deaf-any-order-all", replace(DEAF_SERVER, order="any"), "all"),
    KnownCase(
        "two-leaves",
        TWO_LEAVES,
        "none",
        ("livelock", "starvation"),
        "Five servers, of which two have a single neighbour",
        "S1, S2 and S3 are a connected quorum. S4 is linked only to S2, and S5 only to S3. No "
        "leader reaches both, so one of them keeps raising the term. Howard and Abraham gave this "
        "example after Cloudflare's outage of 2020. With pre-vote, neither gets a new term.",
    ),
    KnownCase("two-leaves-pre-vote", TWO_LEAVES, "pre-vote"),
    KnownCase("two-leaves-all", TWO_LEAVES, "all"),
    KnownCase(
        "half-deaf",
        HALF_DEAF,
        "pre-vote,sticky",
        ("deaf leader",),
        "A leader that hears one of its four followers",
        "All servers hear S1, and S1 hears only S2. It has no quorum, but its followers stay in "
        "contact, and nobody stands. The topology is modelled on openraft#2083. Check-quorum must "
        "count a quorum, and not just any answer.",
    ),
    KnownCase("half-deaf-all", HALF_DEAF, "all"),
    KnownCase(
        "removed",
        REMOVAL,
        "single",
        ("livelock",),
        "A removed server deposes every leader",
        "All links work. The leader stops sending to S3 when it appends the removal, so S3 never "
        "learns of it. S3 cannot win, but each of its elections raises the term. Stickiness cures "
        "this, and so does a pre-vote that servers refuse while they have a leader.",
    ),
    KnownCase("removed-sticky", REMOVAL, "sticky,single"),
    KnownCase("removed-pre-vote", REMOVAL, "pre-vote,single"),
    KnownCase("removed-joint-all", REMOVAL, "all,joint"),
    KnownCase("removed-on-apply-all", REMOVAL, "all,single,on-apply"),
    KnownCase(
        "learner-promoted",
        SILENT_LEARNER,
        "all,single",
        ("starvation",),
        "A learner that never catches up gets a vote",
        "Nothing ever reaches S4. Once it is a voter, a quorum needs all three others, and the "
        "cluster no longer survives the loss of S3. The core refuses the promotion, and goes on "
        "with S1 and S2.",
        mutant="learner-promoted-too-early",
    ),
    KnownCase("learner-refused", SILENT_LEARNER, "all,single"),
    KnownCase(
        "leader-leaves-on-apply",
        LAST_BUT_ONE,
        "all,single,on-apply",
        ("starvation",),
        "On apply, a leader that removes itself can leave nobody to elect",
        "S1 commits its removal and steps down, and its last messages are lost. S2 does not know "
        "of the commit, so it still needs the vote of S1, whose log is longer. S1 no longer "
        "stands. If configurations take effect on append, S2 elects itself.",
    ),
    KnownCase("leader-leaves-on-append", replace(LAST_BUT_ONE, max_log=2), "all,single"),
)

KNOWN_CASES = {each.id: each for each in _CASES}
