"""The world decodes the JSON that servers send, and pairs the messages that an adapter decodes."""

from pathlib import Path

from tests.support.go_world import WorldBuilder


def test_odd_json_is_recorded_and_bad_json_is_a_gap(tmp_path):
    WorldBuilder(tmp_path).test(Path(__file__).with_name("messages_test.go"))
