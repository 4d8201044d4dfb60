"""A run of the world that was saved without settings gets those that its seed has stood for."""

import json

import pytest

from model_check.world.examples.saved import read_saved
from model_check.world.judges.notes import RunSettings
from raft_ref.support.errors import InputError
from tests.migrations.record_files import RELEASES

STORED = json.loads((RELEASES / "a049b2b/stored/no-sync.json").read_text())


@pytest.fixture
def settings_of(tmp_path):
    def settings_of(**fields):
        (path := tmp_path / "run.json").write_text(json.dumps(STORED | fields))
        return read_saved(path).schedule.settings

    return settings_of


def test_the_seed_of_a_scene_gives_its_settings(settings_of):
    assert settings_of(seed=1 << 56 | 9) == RunSettings(3, 100_000, hard_disks=True)
    assert settings_of(seed=7 << 56 | 1 << 55) == RunSettings(5, 20)
    assert all(settings_of(seed=number << 56) for number in range(1, 32))


def test_the_seed_of_a_random_run_draws_them_as_before(settings_of):
    assert settings_of() is None


def test_the_settings_in_a_file_come_first(settings_of):
    given = {"servers": 4, "snapshot_threshold": 9}
    assert settings_of(seed=1 << 56, settings=given) == RunSettings(4, 9)
    with pytest.raises(InputError, match="servers"):
        settings_of(settings=given | {"servers": 0})
