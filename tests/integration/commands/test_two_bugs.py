"""A test that stops at its first finding names a harmful bug behind a harmless one."""

from tests.support.planted_pairs import FROM_A_TEST, assert_names_the_harmful_bug


def test_a_wrong_timer_in_every_run_does_not_hide_a_lost_commit(tmp_path, monkeypatch):
    pair = "always-truncates", "heartbeat-keeps-timer"
    assert_names_the_harmful_bug(tmp_path, monkeypatch, FROM_A_TEST, *pair)
