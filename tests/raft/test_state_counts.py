"""The sizes of small searches of the core that drop the messages which can have no effect."""

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check

TWO = {"servers": 2, "values": 1, "only_timeout": (1,)}


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("bounds", "without_rules", "with_rules"),
    [
        ({"max_term": 2, "max_log": 0, "restarts": True}, (35, 188), (59, 344)),
        ({"pre_vote": True, "max_log": 0}, (8, 24), (16, 95)),
        ({"check_quorum": True, "sticky": True}, (57, 342), (167, 1323)),
        (
            {"transfer": True, "max_term": 2, "max_log": 0, "max_election_timeouts": 1},
            (21, 97),
            (55, 370),
        ),
        ({"reads": "index", "max_log": 0, "max_rounds": 2, "max_reads": 2}, (17, 78), (28, 149)),
        ({"disk": "async", "max_log": 0, "restarts": True}, (12, 45), (19, 95)),
    ],
)
def test_the_numbers_of_states_and_transitions(bounds, without_rules, with_rules):
    """Fewer dropped messages would change no verdict, only the time that a search takes."""
    for rules, size in (False, without_rules), (True, with_rules):
        setup = Setup(bounds=Bounds(**TWO | bounds), rules=rules)
        found = check(setup, means=Means(workers=1, forget=True)).exploration
        assert (found.verdict, (found.states, found.transitions)) == ("holds", size)
