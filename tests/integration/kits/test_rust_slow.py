"""The tests of ``tests/integration/kits`` in Rust, whose builds are too slow for every commit."""

import pytest

from tests.integration.kits.conftest import play, variants  # noqa: F401
from tests.integration.kits.test_designs import *  # noqa: F403
from tests.integration.kits.test_disk_scenes import *  # noqa: F403
from tests.integration.kits.test_disk_scenes import first_labels
from tests.integration.kits.test_disks import *  # noqa: F403
from tests.integration.kits.test_disks import APPENDS, ERRORS, LED
from tests.integration.kits.test_disks_slow import CORRECTED, FAULTY
from tests.integration.kits.test_projects import *  # noqa: F403
from tests.integration.kits.test_world import *  # noqa: F403

pytestmark = pytest.mark.slow("kits")


@pytest.fixture(scope="session")
def language():
    return "rust"


@pytest.mark.parametrize("fault", ["write_error 0", "write_error 1", "sync_error 2", "syncs_fail"])
def test_a_server_stops_even_if_the_panic_has_emptied_its_slot(play, fault):  # noqa: F811
    steps = f"{LED}; custom 2 raft.{fault}; {APPENDS}; custom 1 raft.{fault}; request 1"
    steps += f"; custom 3 raft.{fault}; timeout 3; heal workload command"
    code, text = play(f"disks {ERRORS} panics-in-slot", steps)
    assert code == 0, text


@pytest.mark.parametrize("words", FAULTY + CORRECTED)
def test_the_scenes_tell_a_faulty_reaction_from_a_correct_one(variants, words):  # noqa: F811
    is_faulty = words in FAULTY
    assert bool(first_labels(variants, words, 12_000 if is_faulty else 1_500)) == is_faulty
