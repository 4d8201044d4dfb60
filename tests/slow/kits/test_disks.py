"""``quick`` finds each faulty reaction to a failing disk, and passes its correction."""

import pytest

from model_check.cli.main import run
from tests.integration.kits.conftest import language, variants  # noqa: F401

FAULTY = [
    "write-errors ignores",
    "sync-errors syncs-again",
    "read-errors takes-for-empty",
    "read-errors looks-up votes-as-if-empty",
    "read-errors looks-up takes-for-conflict",
    "by-hand ignores",
    "keys",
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


@pytest.mark.parametrize("words", FAULTY + CORRECTED)
def test_quick_tells_a_faulty_reaction_from_a_correct_one(variants, words):  # noqa: F811
    flags = "--depth", "quick", "--stop-at-first"
    assert run(["conform", *flags, "--", *variants, "disks", *words.split()]) == (words in FAULTY)
