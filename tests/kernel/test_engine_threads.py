"""The threads of the compiled engine take turns with each other and with the main thread."""

import time
from contextlib import closing

import pytest

from model_check.kernel.engine.compiled import INTERPRETER
from model_check.kernel.engine.threads import Threads


@pytest.mark.parametrize("count", [1, 2])
def test_no_more_threads_are_busy_than_there_are_workers(
    count: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(INTERPRETER, "is_used", False)
    busy: set[object] = set()
    seen: list[int] = []

    def be_busy(name: object) -> None:
        busy.add(name)
        time.sleep(0.001)
        seen.append(len(busy))
        busy.remove(name)

    def work(number: int, letter: str) -> str:
        for _ in range(5):
            be_busy(number)
            threads.pause()
        return letter * number

    with closing(Threads(count)) as threads:
        results, _ = threads.run(work, "abc", lambda: be_busy("main"))
    assert results == ["", "b", "cc"]
    assert len(seen) == 16
    assert max(seen) <= count


def test_the_jobs_end_before_an_interrupt_of_the_main_thread_is_passed_on() -> None:
    ended: list[int] = []

    def interrupted() -> None:
        raise KeyboardInterrupt

    with closing(Threads(2)) as threads:
        with pytest.raises(KeyboardInterrupt):
            threads.run(lambda number, _: ended.append(number), "abc", interrupted)
        assert sorted(ended) == [0, 1, 2]
