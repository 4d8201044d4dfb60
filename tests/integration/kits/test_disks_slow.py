"""``quick`` finds each faulty reaction to a failing disk, and passes its correction."""

import pytest

from model_check.cli.main import run
from tests.integration.kits.conftest import language, variants  # noqa: F401
from tests.support.sizes import SEEDS

pytestmark = pytest.mark.slow("kits")


FAULTY = [
    "write-errors ignores",
    "sync-errors syncs-again",
    "read-errors takes-for-empty",
    "read-errors looks-up votes-as-if-empty",
    "read-errors looks-up takes-for-conflict",
    "by-hand ignores",
    "keys",
    "write-errors ignores-truncation",
    "reordered-writes syncs-only-log",
    "reordered-writes stores-commit unordered-commit",
    "reordered-completions expects-order",
    "durable-machine reapplies-last",
    "durable-machine reordered-writes index-apart",
    "torn-records keeps-damage",
    "bad-records",
    "bad-records abstains-until-restart",
    "bad-records abstains until-first-append",
    "bad-records abstains still-stands",
    "bad-records abstains repairs keeps-match",
    "write-errors falls-silent recovers",
    "snapshots write-errors compacts-anyway",
    "snapshots write-errors installs-anyway",
    "snapshots read-errors ignores-failed-restore",
    "snapshots reordered-writes cuts-first",
    "snapshots reordered-writes unsynced-snapshot",
    "snapshots reordered-writes durable-machine keeps-machine",
]
CORRECTED = [
    "write-errors sync-errors read-errors reordered-writes retries-later stores-commit "
    "keys truncates-first durable-machine index-with-machine",
    "reordered-completions",
    "write-errors sync-errors read-errors looks-up reordered-writes unordered-term "
    "retries-at-timer recovers",
    "snapshots write-errors sync-errors read-errors reordered-writes cuts-at-start recovers "
    "torn-records bad-records abstains repairs",
    "by-hand torn-records bad-records abstains",
]


@pytest.fixture
def exit_codes(variants):  # noqa: F811
    def exit_codes(words):
        options = "--depth=quick", "--stop-at-first", "--allow-untested=answers"
        flags = *options, "--", *variants, "disks", *words.split()
        return [run(["conform", f"--seed={seed}", *flags]) for seed in SEEDS]

    return exit_codes


@pytest.mark.parametrize("words", FAULTY)
def test_a_faulty_reaction_is_found_on_four_fifths_of_the_seeds(exit_codes, words):
    assert 5 * exit_codes(words).count(1) >= 4 * len(SEEDS)


@pytest.mark.parametrize("words", CORRECTED)
def test_a_correction_conforms_on_each_seed(exit_codes, words):
    assert {*exit_codes(words)} == {0}
