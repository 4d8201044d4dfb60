"""The properties of a key-value store, on histories in which server 1 has committed some writes."""

import pytest

from raft_ref import (
    AppendEntries,
    ClientRequest,
    Entry,
    HeartbeatTimeout,
    InstallSnapshot,
    Log,
    PersistentState,
    ReadRequest,
    Receive,
    Restart,
)
from spec.observation.answers import ClientAnswer
from spec.observation.extensions.disk import ReportedState
from spec.observation.held import held_after, merged_arrival
from spec.observation.key_value import (
    AppliedCommands,
    Contents,
    FailedComparison,
    KeyWrite,
    ReadValue,
)
from spec.observation.observed_step import BARE_ROLES
from spec.properties.key_value.history import ANSWERS, ORDER, READS, StoreHistory
from spec.property_forms import Step

KEYS = {
    "v2": KeyWrite("k"),
    "v5": KeyWrite("k", deletes=True),
    "swap": KeyWrite("x", expected="v1"),
}


def state(commands=(), commit=0, *, base=0, role="follower", term=1):
    log = Log(tuple(Entry(1, each) for each in commands))
    persistent = PersistentState(term, None, log.compacted(base) if base else log)
    return ReportedState(persistent=persistent, role=BARE_ROLES[role], commit_index=commit)


class Cluster:
    def __init__(self, commands, commit=None):
        self.history, self.states = StoreHistory(3), dict.fromkeys((1, 2, 3), state())
        self.commands = commands.split()
        for command in dict.fromkeys(self.commands):
            self.step(1, KEYS.get(command, KeyWrite("x")), event=ClientRequest(command))
        self.holds(1, commit=len(self.commands) if commit is None else commit, role="leader")

    def step(self, node, *outputs, event=None, after=None):
        before = self.states[node]
        after = self.states[node] = after or before
        step = Step(node, before, event or HeartbeatTimeout(), after, outputs)
        self.history = self.history.after(step)
        return self.history.broken

    def holds(self, node, commit, event=None, **more):
        return self.step(node, event=event, after=state(self.commands, commit, **more))

    def acknowledge(self, command):
        return self.step(1, ClientAnswer("committed", command))

    def read(self, node, value, lease=None):
        return self.step(node, ReadValue(1, "x", value, lease), event=ReadRequest(1))


def test_an_acknowledged_write_must_be_committed():
    assert not Cluster("v1 v3", commit=1).acknowledge("v1")
    cluster = Cluster("v1 v3", commit=1)
    assert "'v3', which is not committed" in cluster.acknowledge("v3")[ANSWERS]
    assert cluster.history.harms == {ANSWERS: "an acknowledged write is not committed"}


def test_a_write_on_a_majority_is_committed_before_the_commit_index_moves():
    cluster = Cluster("v1", commit=0)
    cluster.holds(2, commit=0)
    assert not cluster.acknowledge("v1")
    assert ANSWERS in cluster.step(3, after=state(["v9"], 1))


def test_an_entry_that_a_later_leader_has_spread_is_not_committed():
    cluster = Cluster("v1", commit=0)
    cluster.holds(2, commit=0, term=2)
    assert ANSWERS in cluster.acknowledge("v1")


@pytest.mark.parametrize(
    ("log", "acknowledged", "value", "is_right"),
    [
        ("v1 v3", None, None, True),
        ("v1 v3", "v1", "v1", True),
        ("v1 v3", "v1", "v3", True),
        ("v1 v3", "v1", None, False),
        ("v1 v3", "v3", "v1", False),
        ("v1 v3", None, "v4", False),
        ("v1 v2", "v2", "v1", True),
        ("v1 v2", "v2", None, False),
        ("v1 v3 v1", "v3", "v1", True),
        ("v1 v3 v1", "v1", "v3", True),
    ],
)
def test_a_read_is_no_older_than_an_acknowledged_write(log, acknowledged, value, is_right):
    cluster = Cluster(log)
    if acknowledged:
        cluster.acknowledge(acknowledged)
    assert [*cluster.read(2, value)] == ([] if is_right else [READS])


def test_a_read_is_no_older_than_an_earlier_read():
    cluster = Cluster("v1 v3")
    assert not cluster.read(1, "v3")
    assert READS in cluster.read(2, "v1")


def test_a_read_may_miss_a_write_that_is_acknowledged_while_it_waits():
    cluster = Cluster("v1")
    cluster.step(2, event=ReadRequest(1))
    cluster.acknowledge("v1")
    assert not cluster.step(2, ReadValue(1, "x", None))


@pytest.mark.parametrize(("lease", "broken"), [(1, []), (2, [READS]), (None, [READS])])
def test_a_lease_exempts_a_read_only_after_a_later_election(lease, broken):
    cluster = Cluster("v1")
    cluster.acknowledge("v1")
    cluster.holds(2, commit=0, role="leader", term=2)
    assert [*cluster.read(1, None, lease)] == broken


def values(**contents):
    return Contents(tuple(contents.items()))


@pytest.mark.parametrize(
    ("log", "contents", "is_right"),
    [
        ("v1 v2 v3", values(x="v1", k="v2"), True),
        ("v1 v2 v3", values(x="v3"), False),
        ("v1 v2 v3 v5", values(x="v3"), True),
        ("v2 v5 v1", values(x="v1", k="v2"), False),
        ("v1 v3 v1 v2", values(x="v3", k="v2"), True),
        ("v1 v3 v1 v2", values(x="v1", k="v2"), True),
        ("v1 v3", Contents(None, ("v1",)), True),
        ("v1 v3", Contents(None, ("v3",)), False),
        ("v1 v3", Contents(None, ("v1", "v1")), False),
        ("v1 v1 v3", Contents(None, ("v1", "v3")), True),
        ("v1 v1 v3", Contents(None, ("v1", "v1", "v3")), True),
        ("v1 v3", AppliedCommands(("v1", "v3")), True),
        ("v1 v3", AppliedCommands(("v1", "v1")), False),
        ("v1 v3", AppliedCommands(("v3",)), False),
    ],
)
def test_a_state_machine_follows_a_prefix_of_the_commands(log, contents, is_right):
    assert [*Cluster(log).step(1, contents)] == ([] if is_right else [ORDER])


@pytest.mark.parametrize("shown", [values(x="v1"), AppliedCommands(("v1",))])
def test_a_server_applies_only_what_it_knows_to_be_committed(shown):
    cluster = Cluster("v1")
    cluster.holds(2, commit=0)
    assert "committed" in cluster.step(2, shown)[ORDER]


@pytest.mark.parametrize("restarts", [True, False])
def test_a_state_machine_goes_back_only_at_a_restart(restarts):
    cluster = Cluster("v1 v3")
    cluster.step(1, values(x="v3"))
    if restarts:
        cluster.holds(1, commit=0, event=Restart())
    assert [*cluster.step(1, values(x="v1"))] == ([] if restarts else [ORDER])


@pytest.mark.parametrize("is_durable", [True, False])
def test_only_a_volatile_state_machine_applies_a_command_again(is_durable):
    cluster = Cluster("v1")
    cluster.step(1, AppliedCommands(("v1",)), values(x="v1"))
    cluster.holds(1, commit=0, event=Restart())
    cluster.step(1, values(x="v1") if is_durable else values())
    assert bool(cluster.step(1, AppliedCommands(("v1",)))) == is_durable


@pytest.mark.parametrize("is_loaded", [True, False])
def test_a_loaded_snapshot_has_all_of_its_entries(is_loaded):
    cluster = Cluster("v1 v3")
    cluster.holds(2, commit=2, base=2)
    assert bool(cluster.step(2, Contents((("x", "v1"),), (), is_loaded))) == is_loaded


@pytest.mark.parametrize(("installs", "base"), [(True, 0), (False, 2), (False, 1)])
def test_only_a_snapshot_lets_a_server_skip_commands(installs, base):
    cluster = Cluster("v1 v3 v4")
    snapshot = InstallSnapshot(
        source=1, destination=2, term=1, last_included_index=2, last_included_term=1
    )
    cluster.holds(2, commit=3, event=Receive(snapshot) if installs else None, base=base)
    assert bool(cluster.step(2, AppliedCommands(("v4",)))) == (base == 1)


def once(**contents):
    return Contents(tuple(contents.items()), exactly_once=True)


@pytest.mark.parametrize(
    ("log", "shown", "is_twice"),
    [
        ("v1 v3 v1 v2", once(x="v1", k="v2"), True),
        ("v1 v3 v1 v2", once(x="v3", k="v2"), False),
        ("v1 v3 v1", once(x="v1"), False),  # it may have applied only the first entry
        ("v1 v1", Contents(None, ("v1", "v1"), exactly_once=True), True),
        ("v1 v1 v3", Contents(None, ("v1", "v3"), exactly_once=True), False),
        ("v1 v1", AppliedCommands(("v1", "v1"), exactly_once=True), True),
        ("v1 v1 v3", AppliedCommands(("v1", "v3"), exactly_once=True), False),
        ("v1 v1", AppliedCommands(("v1", "v1")), False),
    ],
)
def test_a_write_takes_effect_once_if_that_is_promised(log, shown, is_twice):
    cluster = Cluster(log)
    broken = cluster.step(1, shown)
    assert [*broken] == [ANSWERS] * is_twice
    assert [*cluster.history.harms.values()] == ["a write takes effect twice"] * is_twice
    assert all(each.startswith("a write takes effect twice: 'v1'") for each in broken.values())


def test_a_command_that_the_checker_sends_twice_may_take_effect_twice():
    cluster = Cluster("v1 v1")
    cluster.step(2, KeyWrite("x"), event=ClientRequest("v1"))
    assert not cluster.step(1, Contents(None, ("v1", "v1"), exactly_once=True))


def test_an_entry_has_no_known_effect_if_its_command_names_two_writes():
    cluster = Cluster("v1", commit=0)
    cluster.step(2, KeyWrite("k"), event=ClientRequest("v1"))
    cluster.holds(1, commit=1, role="leader")
    assert not cluster.step(1, values(x="v1"))


@pytest.mark.parametrize(("acknowledged", "broken"), [("v1", []), ("v3", [ANSWERS])])
def test_a_read_shows_a_repeated_write_only_after_a_later_write(acknowledged, broken):
    cluster = Cluster("v1 v3 v1")
    cluster.acknowledge(acknowledged)
    read = ReadValue(1, "x", "v1", exactly_once=True)
    assert [*cluster.step(1, read, event=ReadRequest(1))] == broken


@pytest.mark.parametrize(
    ("log", "may_set", "may_fail"),
    [
        ("v1 swap", True, False),
        ("v1 v2 swap", True, False),
        ("v1 v3 swap", False, True),
        ("swap", False, True),
        ("v1 v3 v1 swap", True, True),  # the repetition may have had an effect
        ("v1 swap swap", True, True),  # the retry fails, since the first attempt has succeeded
    ],
)
def test_a_comparison_is_decided_at_its_entry(log, may_set, may_fail):
    assert [*Cluster(log).acknowledge("swap")] == [ANSWERS] * (not may_set)
    assert [*Cluster(log).step(1, FailedComparison("swap"))] == [ANSWERS] * (not may_fail)


def test_a_failed_comparison_changes_nothing():
    assert not Cluster("v3 swap v2").step(1, values(x="v3", k="v2"))
    assert ORDER in Cluster("v3 swap").step(1, values(x="swap"))
    assert ORDER in Cluster("v1 swap v2").step(1, values(x="v1", k="v2"))


@pytest.mark.parametrize(
    ("log", "commit", "is_right"), [("v1", 1, False), ("v1 v3", 2, True), ("v1 v3", 1, True)]
)
def test_a_comparison_without_an_entry_fails_only_on_another_value(log, commit, is_right):
    cluster = Cluster(log, commit)
    cluster.acknowledge("v1")
    cluster.step(1, KEYS["swap"], event=ClientRequest("swap"))
    assert [*cluster.step(1, FailedComparison("swap"))] == [ANSWERS] * (not is_right)


def test_a_comparison_that_has_failed_does_not_succeed_later():
    cluster = Cluster("v1 swap", commit=1)
    assert not cluster.step(1, FailedComparison("swap", exactly_once=True))
    assert ANSWERS in cluster.holds(1, commit=2, role="leader")


def test_entries_that_are_compacted_at_once_need_no_held_request():
    def append(previous, command, commit):
        fields = {"prev_log_index": previous, "prev_log_term": 1, "leader_commit": commit}
        entries = (Entry(1, command),)
        return Receive(AppendEntries(source=1, destination=2, term=1, entries=entries, **fields))

    held = held_after(frozenset(), Step(2, state(), append(1, "v2", 0), state(), ()))
    commands = ["v1", "v2", "v3", "v4", "v5"]
    before, after = state(commands[:4], 3, base=3), state(commands, 5, base=5)
    assert held
    assert merged_arrival(held, Step(2, before, append(4, "v5", 5), after, ())) is None
