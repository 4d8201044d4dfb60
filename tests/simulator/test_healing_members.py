"""Progress for every member of an idle cluster: a refusal for ever is none."""

import pytest

from model_check.simulator.healing.phase import heal
from raft_ref import ElectionTimeout
from tests.support.healing_runs import ALL, change, led

pytestmark = pytest.mark.expensive

SINGLE, READS = "single_server_changes", ("read_index", "follower_reads")
FOUR = 1, 2, 3, 4
LEARNER = [(1, change([1, 2], learners=[3]), ALL)]
ALONE = [(1, change([1, 2]), ALL), (1, change([1]), ALL)]
REFUSED = [(2, change([1, 2]), ())]

STALLS = {
    "reads_at_learners": ([SINGLE, *READS], LEARNER, 3, (), "S3 refuses every read", None),
    "reads_at_the_third": (READS, [], 3, (), "S3 refuses every read", "S3 refuses every read"),
    "reads_until_a_command": (
        *(["noop", "read_index"], [(2, ElectionTimeout(), ALL)], 3, ()),
        *("S2 refuses every read", "S2 refuses every read"),
    ),
    "read_index_when_alone": ([SINGLE, *READS], ALONE, 3, (), "S2 does not end", "S2 does not end"),
    "changes_when_alone": ([SINGLE], ALONE, 3, (), "refuses to add", "accepts no change"),
    "changes_when_joint": (
        *(["joint_consensus"], [(1, change([1, 2], ALL), ALL)], 3, ()),
        *("refuses to leave", "refuses to leave"),
    ),
    "changes_with_a_laggard": ([SINGLE], REFUSED, 4, [4], "a server that is down", None),
    "promotions": ([SINGLE], LEARNER, 3, (), "refuses to promote", None),
    "removals": ([SINGLE], REFUSED, 4, (), "refuses to remove", None),
    "applying_on_heartbeats": ([], [], 3, (), "not apply entry 1", "not apply entry 1"),
}
"""By core: features, steps, servers, those that are down; the stall, and that of a library."""


def healed(name, features, steps, servers=3, down=(), *, is_library=False):
    run = led(features, *steps, core=name and f"tests.support.refusing:{name}", servers=servers)
    run.servers.is_white_box = not is_library
    healing = heal(run, frozenset(down), trusts_fingerprints=True)
    assert (healing.undecided, healing.run.failure) == (None, None)
    return healing


def stall_of(*situation, is_library=False):
    stall = healed(*situation, is_library=is_library).stall
    return stall and stall.goal


@pytest.mark.parametrize("name", STALLS)
def test_a_refusal_for_ever_is_no_progress(name):
    *situation, words, of_library = STALLS[name]
    assert words in stall_of(name, *situation)
    assert stall_of(None, *situation) is None
    found = stall_of(name, *situation, is_library=True)
    assert found is None if of_library is None else of_library in found


@pytest.mark.parametrize(
    ("name", "key"),
    [
        ("changes_when_joint", "leave-joint-refused"),
        ("changes_with_a_laggard", "down-removal-refused"),
    ],
)
def test_a_refusal_has_the_key_that_baselines_store(name, key):
    *situation, _, _ = STALLS[name]
    assert healed(name, *situation).stall.key == key


@pytest.mark.parametrize("is_library", [False, True])
@pytest.mark.parametrize(
    "name", ["reads_while_busy", "too_few_voters", "voters_that_never_learnt", "learners"]
)
def test_a_refusal_for_now_or_on_principle_is_allowed(name, is_library):
    steps = [(1, change(ALL), FOUR)]
    assert stall_of(name, [SINGLE, "read_index"], steps, 4, is_library=is_library) is None
