"""A search that needs POSIX is refused on Windows before it starts, also from Python."""

import pytest

from model_check.kernel.checkpoints import Checkpoints
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check
from raft_ref.support import systems


def test_ray_and_checkpoints_are_refused(monkeypatch, tmp_path):
    monkeypatch.setattr(systems, "is_posix", lambda: False)
    for means in (Means(engine="ray"), Means(checkpoints=Checkpoints(tmp_path))):
        with pytest.raises(systems.UnsupportedSystem, match="not supported on Windows"):
            check(Setup(bounds=Bounds(servers=1)), means=means)
