"""The stateful test finds the variant of a step function behind its decorators."""

from dataclasses import dataclass
from functools import cache, partial, update_wrapper
from types import FunctionType

import pytest

from model_check import step_machine
from raft_ref import step as reference_step
from spec import Variant
from tests.variants import epochs, stamps


def enclosed(step):
    return lambda *arguments: step(*arguments)


def as_default(step):
    return lambda config, state, event, inner=step: inner(config, state, event)


def call(step, config, state, event):
    return step(config, state, event)


class Logged:
    def __init__(self, step):
        self.inner = step

    def __call__(self, config, state, event):
        return self.inner(config, state, event)


@dataclass(frozen=True, slots=True)
class Server:
    inner: object

    def step(self, config, state, event):
        return self.inner(config, state, event)


WRAPPERS = {
    "cache": cache,
    "partial": partial,
    "closure": enclosed,
    "default": as_default,
    "argument": lambda step: partial(call, step),
    "object": Logged,
    "method": lambda step: Server(step).step,
}


def variant_tested_with(step, **arguments):
    return step_machine(step, **arguments).implementation.setup.additions.variant


@pytest.mark.parametrize("outer", WRAPPERS)
@pytest.mark.parametrize("inner", WRAPPERS)
def test_the_variant_is_found_behind_any_two_wrappers(outer, inner):
    assert variant_tested_with(WRAPPERS[outer](WRAPPERS[inner](epochs.step))) is epochs.variant


@pytest.mark.parametrize("wrapper", WRAPPERS)
def test_the_wrapped_core_has_no_variant(wrapper):
    assert variant_tested_with(WRAPPERS[wrapper](reference_step)) == Variant()


@pytest.mark.parametrize("wrapped", [reference_step, stamps.step])
def test_a_variant_that_wraps_another_step_is_tested_as_itself(wrapped):
    step = update_wrapper(FunctionType(epochs.step.__code__, vars(epochs)), wrapped)
    assert variant_tested_with(step) is epochs.variant


def test_a_helper_of_a_variant_does_not_bring_that_variant():
    def step(config, state, event, helper=stamps.with_clock):
        return reference_step(config, state, event)

    assert variant_tested_with(step) == Variant()


def test_a_step_may_call_itself():
    def step(config, state, event):
        return step(config, state, event)

    assert variant_tested_with(step) == Variant()


def test_the_user_chooses_between_two_wrapped_variants():
    def step(config, state, event, one=epochs.step, other=stamps.step):
        return one(config, state, event)

    with pytest.raises(ValueError, match=r"variants\.epochs and .*variants\.stamps.*variant="):
        step_machine(step)
    assert variant_tested_with(step, variant=epochs.variant) is epochs.variant
