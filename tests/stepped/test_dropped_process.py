"""An interrupt may come before a caller can close its adapter."""

from copy import copy

import psutil

from model_check.stepped.protocol.process import AdapterProcess


def test_an_adapter_that_nobody_holds_is_killed():
    others = {*psutil.Process().children()}
    adapter = AdapterProcess(["sleep", "60"])
    (child,) = {*psutil.Process().children()} - others
    reused = copy(adapter)
    del adapter
    assert child.is_running()
    del reused
    assert not child.is_running()
