"""The names of features, and of the events that they need."""

from dataclasses import replace

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.feature_bounds import SWITCHES, settings_for
from raft_ref import Config, Window
from raft_ref.event_kinds import EVENT_KINDS
from raft_ref.features import (
    FEATURES,
    WITH_RULES,
    all_events_of,
    events_of,
    features_of,
    features_on,
    features_with,
    supported,
)
from raft_ref.schema import fields_of
from spec.milestones import milestones_of


def test_each_extension_of_a_config_has_its_record_and_is_off_by_default() -> None:
    extensions = [each for each in fields_of(Config) if each.is_extension]
    assert [each.json_name for each in extensions] == list(FEATURES)
    assert not any(each.default for each in extensions)


def test_the_records_name_only_what_exists() -> None:
    for each in FEATURES.values():
        assert {*each.all_events} <= EVENT_KINDS.keys()
        assert {*each.needs, *each.excludes} <= FEATURES.keys() - {each.name}
        assert bool(each.observes) == bool(each.observes_because)
        reachable = {it.name for it in milestones_of({each.name, *each.needs})}
        assert each.milestone in (reachable if each.has_rules else {None})


@pytest.mark.parametrize("name", sorted({*SWITCHES, *WITH_RULES}))
def test_bounds_turn_on_exactly_a_feature_and_what_it_needs(name: str) -> None:
    on = {name, *FEATURES[name].needs[:1]}  # any one of them will do
    assert Bounds(**settings_for(on)).features == on


def test_a_feature_is_dropped_if_it_lacks_all_that_it_needs() -> None:
    on = frozenset({"auto_leave", "members_on_apply", "noop"})
    assert supported(on) == {"noop"}
    assert on - supported(on | {"single_server_changes"}) == {"auto_leave"}
    assert on <= supported(on | {"joint_consensus"})


def test_the_features_of_a_config_are_the_extensions_that_it_turns_on() -> None:
    basic = Config(id=1, servers=frozenset({1}), max_entries_per_append=1)
    assert features_of(basic) == []
    assert features_of(replace(basic, noop=True, pipelining=Window(1))) == ["pipelining", "noop"]


def test_each_event_of_some_features_is_named_once() -> None:
    assert events_of({"noop"}) == []
    assert events_of({"sticky", "lease_reads"}) == ["contact_lost", "read", "lease_expired"]


def test_features_are_found_by_topic_and_by_event():
    assert {FEATURES[each].topic for each in features_on("sending")} == {"sending"}
    assert features_with("compact") == ("snapshots",)
    assert all_events_of({"snapshots"}) == ["compact"]
