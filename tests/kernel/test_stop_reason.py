"""The reason for a stop keeps its limit on the way to the code that branches on it."""

import pickle

import pytest

from model_check.support.deadline import Deadline, OutOfTime
from model_check.support.stop_reason import limit_of


def test_a_deadline_that_passes_in_a_worker_is_a_limit_of_time():
    with pytest.raises(OutOfTime) as raised:
        Deadline(0).check()
    reason = Deadline().interrupted(pickle.loads(pickle.dumps(raised.value)))  # noqa: S301
    assert (reason, limit_of(reason)) == ("the budget of 0 seconds", "time")


def test_ctrl_c_is_an_interrupt():
    assert limit_of(Deadline().interrupted(KeyboardInterrupt())) == "interrupt"


def test_the_words_alone_name_no_limit():
    assert limit_of(Deadline().interrupted(OutOfTime("the budget of 5 seconds"))) is None
