"""A power cut at any system call loses nothing that a server may have promised.

The calls are the real ones, SQLite's among them. `test_power_cuts_slow` also lets
random parts of what was not synced survive.
"""

import copy
import shutil

import pytest

from raft_ref.cluster.torture.power import VolatileDisk, can_record, write_image
from tests.migrations.stored_clusters import MIGRATED, unpack
from tests.support import cluster_power as power

pytestmark = pytest.mark.skipif(not can_record(), reason="strace is missing, or may not trace")

CASES = [
    (power.writes, None),
    (power.snapshots, None),
    *((power.writes, each) for each in MIGRATED),
]
"""A script, and the release whose killed server it begins with."""


def prepared(tmp_path, release):
    root = tmp_path / "root"
    root.mkdir()
    if release is not None:
        unpack(release, tmp_path / "stored")
        shutil.copytree(tmp_path / "stored/run/server-1", root / power.DATA)
        (root / power.DATA / "trace.ndjson").unlink()
    return root, VolatileDisk(root)


def cut_at_every_call(tmp_path, script, release, torn):
    """Returns the disk as each kill leaves it, with the state that it would have promised."""
    (root, disk), opened = prepared(tmp_path, release), power.Opener(tmp_path / "scratch")
    (calls,) = power.recorded(script, [root])
    promised, ahead = [opened(disk.after_kill())], copy.deepcopy(disk)
    for call in calls:
        promised += [opened(ahead.after_kill())] if call is None else []
        call is None or ahead.follow(call)
    assert ahead.after_kill() == VolatileDisk(root).after_kill(), "no call was missed"
    assert promised[0] == promised[1] != promised[2] != promised[3]
    marks, killed = 0, {}
    for call in calls:
        marks += call is None
        if call is None or disk.follow(call):
            for image in (*power.cuts(disk, torn), disk.after_kill()):
                assert opened(image) in promised[marks : marks + 2], call
            state = opened(disk.after_kill())
            if state != opened(disk.after_power_cut()) or not marks:
                key = frozenset(disk.after_kill()) if not torn else len(killed)
                killed[key, marks, frozenset(disk.after_power_cut().items())] = (
                    copy.deepcopy(disk),
                    state,
                )
    return list(killed.values()), opened


def cut_after_every_kill(tmp_path, killed, opened, torn):
    """A server that starts after a kill may promise all that it has read."""
    roots = [tmp_path / f"killed-{number}" for number in range(len(killed))]
    for root, (disk, _) in zip(roots, killed, strict=True):
        write_image(disk.after_kill(), root)
        disk.root = root.resolve()
    for calls, (disk, state) in zip(power.recorded(power.only_start, roots), killed, strict=True):
        allowed = [opened(disk.after_power_cut()), state]
        for call in calls:
            allowed = [state] if call is None else allowed
            if call is None or disk.follow(call):
                for image in power.cuts(disk, torn):
                    assert opened(image) in allowed, call


@pytest.mark.parametrize(("script", "release"), CASES)
def test_a_power_cut_at_any_call_and_after_any_kill_loses_nothing(tmp_path, script, release):
    killed, opened = cut_at_every_call(tmp_path, script, release, torn=0)
    assert len(killed) > 2
    cut_after_every_kill(tmp_path, killed, opened, torn=0)
