"""The search for covering runs obeys a deadline in each of its phases."""

from collections.abc import Callable

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.cover import cover
from model_check.raft.system import RaftNode
from model_check.support.deadline import Deadline, OutOfTime

BOUNDS = Bounds(servers=2, values=1, only_timeout=(1,))


class WorkClock:
    """A clock that does not depend on the machine: each call of a counted function is a second."""

    def __init__(self) -> None:
        self.now = 0.0

    def counted(self, function: Callable[..., object]) -> Callable[..., object]:
        """``function``, which advances this clock."""

        def call(*arguments: object) -> object:
            self.now += 1
            return function(*arguments)

        return call


@pytest.mark.expensive
def test_a_cover_ends_soon_after_its_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = WorkClock()
    for name in ("step", "rename"):
        monkeypatch.setattr(RaftNode, name, clock.counted(getattr(RaftNode, name)))
    cover(BOUNDS)
    whole = clock.now
    for share in (0.1, 0.3, 0.5, 0.7, 0.9):
        clock.now = 0.0
        with pytest.raises(OutOfTime):
            cover(BOUNDS, deadline=Deadline(share * whole, clock=lambda: clock.now))
        assert clock.now < (share + 0.1) * whole
