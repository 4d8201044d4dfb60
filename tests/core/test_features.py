"""The names of features, and of the events that they need."""

from __future__ import annotations

from dataclasses import replace

from raft_ref import Config, Window
from raft_ref.features import FEATURES, events_of, features_of
from raft_ref.schema import fields_of


def test_each_extension_of_a_config_has_its_record_and_is_off_by_default() -> None:
    extensions = [each for each in fields_of(Config) if each.is_extension]
    assert [each.json_name for each in extensions] == list(FEATURES)
    assert not any(each.default for each in extensions)


def test_the_features_of_a_config_are_the_extensions_that_it_turns_on() -> None:
    basic = Config(id=1, servers=frozenset({1}), max_entries_per_append=1)
    assert features_of(basic) == []
    assert features_of(replace(basic, noop=True, pipelining=Window(1))) == ["pipelining", "noop"]


def test_each_event_of_some_features_is_named_once() -> None:
    assert events_of({"noop"}) == []
    assert events_of({"sticky", "lease_reads"}) == ["contact_lost", "read", "lease_expired"]
