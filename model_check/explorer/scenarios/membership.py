"""The guided lessons on Raft's membership changes (§6), for a reader to step through.

Each function scripts one run of the explorer on a `Story`, and gives some moments a caption or an
exercise with ``say``. Servers are digits. The configuration ``"12"`` has the voters S1 and S2,
``"12plus3"`` also the learner S3, and ``"12to23"`` is joint.
"""

from model_check.explorer.scenarios.scenario import scenario
from model_check.explorer.stories import Story


@scenario("A server joins as a learner", "membership=single&voters=2&max_entries=4")
def _learner(story: Story) -> None:
    story.elect(1, term=1, voters="2")
    story.request(1)
    story.exchange(1, "2")
    story.change(1, "12plus3")
    story.exchange(1, "2")
    story.say(
        "added",
        "S3 is a learner, and has received nothing yet. Would S1 give it a vote now?",
        "No. A voter that lacks the log cannot acknowledge new entries until it has caught up.",
    )
    story.repair(1, "3")
    story.change(1, "123")
    story.exchange(1, "3")
    story.say("promoted", "The new members count at once: S1 and S3 have committed the promotion.")


@scenario("Joint consensus: the leader is replaced", "servers=4&membership=joint&voters=2")
def _joint(story: Story) -> None:
    story.elect(1, term=1, voters="2")
    story.change(1, "12to34")
    story.exchange(1, "23")
    story.say(
        "joint",
        "Three of four servers hold the joint configuration. Why is it not committed?",
        "It needs a majority of the old voters and one of the new voters, and so S4.",
    )
    story.exchange(1, "4")
    story.change(1, "34")
    story.exchange(1, "3")
    story.say("leaving", "S1 leads a cluster of which it is no member, and does not count itself.")
    story.exchange(1, "4")
    story.elect(3, term=2, voters="4")
    story.say("replaced", "S1 stepped down once its removal was committed.")


@scenario("On apply: the old members commit a change", "membership=single&effective=apply")
def _on_apply(story: Story) -> None:
    story.elect(1, term=1, voters="2")
    story.change(1, "12")
    story.say(
        "appended",
        "S1 has appended the removal of S3. Does an acknowledgement from S3 commit it?",
        "Yes. As in etcd, S3 is a voter until the entry is applied. In the paper it would not be.",
    )
    story.exchange(1, "3")
    story.say("applied", "From now on S1 needs S2, which has not heard of the change.")
