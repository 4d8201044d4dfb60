"""`step_machine`, which creates a stateful hypothesis test of a step function.

hypothesis is optional, so it is imported only when that function is called.
"""

import os
import sys
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from difflib import get_close_matches
from typing import TYPE_CHECKING, Any

from model_check.adequacy import OF_SEARCH
from model_check.raft.additions import NO_ADDITIONS, Additions
from model_check.raft.bounds import ASYNC_DISK, Bounds
from model_check.raft.named_core import NamedCore
from model_check.raft.setup import NETWORK_NAMES, NetworkName, Setup, StepSetup
from model_check.raft.system import StepFunction
from model_check.raft.variants import additions_of, find_variant
from raft_ref.features import EXCLUSIVE, FEATURES
from raft_ref.support.signatures import signature_of
from spec import Variant
from spec.properties import PROPERTY_NAMES
from spec.rules import RULES_BY_ID

if TYPE_CHECKING:
    from model_check.stateful.rules import RaftMachine

__tracebackhide__ = True  # for pytest

SIZES = (3, 4, 5)
MOST_SERVERS = 9
LINK_CAPACITY = 64
"""The messages that wait on a link that keeps the order; further ones are lost."""


def step_machine(
    step: StepFunction | None = None,
    *,
    mutant: str | None = None,
    variant: Variant | None = None,
    features: Iterable[str] = (),
    optional: Iterable[str] = (),
    servers: int | Iterable[int] | None = None,
    network: NetworkName = "replayable",
    only: Iterable[str] | None = None,
    ignore: Iterable[str] = (),
    profile: str | None = None,
    allow_untested: Iterable[str] = (),
) -> type[RaftMachine]:
    """A state machine of hypothesis that tests ``step``, a function like `raft_ref.step`.

    Assign its ``TestCase`` to a name in a test module, or pass it to
    ``hypothesis.stateful.run_state_machine_as_test``. After each step of a server, it asserts all
    properties and rules that apply. A failure is an `AssertionError` that lists a short run.
    Shrinking by hypothesis can take a minute. With ``phases=[Phase.generate]`` in its settings,
    the run is only shortened by a faster method. If no example fails, the test still fails as
    ``inconclusive`` where ``raft-ref check`` would: see docs/how-to/use-the-core.md.

    Args:
        step: the function to test.
        mutant: instead of ``step``, the core with these functions replaced, as for ``--mutant``.
        variant: what ``step`` adds to Raft; by default, the ``variant`` of the module that defines
            it. If the code declares any other, you must choose; ``Variant()`` stands for none.
        features: the names of the fields of `raft_ref.Config` that are on in every example, and
            ``async_disk`` for asynchronous disks.
        optional: those that hypothesis turns on or off.
        servers: the size of the cluster, or the sizes to choose from. By default, those of the
            variant, or else 3, 4 and 5.
        network: ``replayable`` loses, reorders and repeats messages, ``once`` does not repeat them,
            and ``fifo`` only loses them.
        only: the properties and rules to assert; by default, all.
        ignore: those not to assert.
        profile: the name or file of the deviations from the rules that are allowed. By default,
            the harmless ones that ``raft-ref check`` tolerates; ``strict`` allows none.
        allow_untested: the main properties that may have had no chance to fail, as for
            ``--allow-untested``.

    Raises:
        ImportError: if hypothesis is not installed.
        TypeError, ValueError: if an argument is wrong.
    """
    require_hypothesis()
    from model_check.stateful.implementations import OfStep

    if mutant is None:
        _check_signature(step)
        place = getattr(step, "__module__", None) or "step"
        caller = sys._getframe(1).f_globals
        variant, classes = find_variant([step], place, caller=caller, given=variant)
        additions = Additions(variant, place, classes)
    elif step is None and variant is None:
        additions = additions_of(NamedCore(mutant=mutant))
    else:
        raise TypeError("mutant names a file that has the code: leave out step and variant")
    required, drawn = _features(features, optional)
    additions.require_support((*required, *drawn))
    setup = checked_setup(network, only, ignore, profile, additions)
    setup = (
        replace(setup, mutant=mutant) if step is None else StepSetup.like(setup, step, additions)
    )
    sizes = checked_sizes((additions.stated.sizes or SIZES) if servers is None else servers)
    allowed = checked_untested(allow_untested)
    source = OfStep(setup, sizes, profile is None, required, drawn, step, allow_untested=allowed)
    return source.machine()


def require_hypothesis() -> None:
    """Raise `ImportError` if hypothesis is not installed."""
    import model_check.raft.strategies  # noqa: F401 - it says how to install hypothesis


def _check_signature(step: object) -> None:
    wanted = "step must be a function of (config, state, event), like raft_ref.step"
    if not callable(step):
        raise TypeError(f"{wanted}, not {step!r}; for a command, use adapter_machine")
    try:
        signature_of(step).bind("config", "state", "event")
    except TypeError as error:
        raise TypeError(f"{wanted}: {error}") from None
    except ValueError:  # a function of an extension module need not have a signature
        pass


def checked_sizes(servers: Any) -> tuple[int, ...]:
    """The cluster sizes that the argument ``servers`` gives."""
    sizes = tuple(servers) if isinstance(servers, Iterable) else (servers,)
    if not sizes or not all(type(each) is int and 1 <= each <= MOST_SERVERS for each in sizes):
        raise ValueError(
            f"servers must be a number from 1 to {MOST_SERVERS}, or several, not {servers!r}"
        )
    return tuple(sorted({*sizes}))


def checked_untested(given: Iterable[str], known: Collection[str] = OF_SEARCH) -> frozenset[str]:
    """The names that the argument ``allow_untested`` gives, as a list or with commas."""
    names = [each.strip() for each in given.split(",")] if isinstance(given, str) else given
    return _names("allow_untested", names, known)


def _names(argument: str, given: object, known: Collection[str]) -> frozenset[str]:
    # The keys of {"pre_vote": False} would turn the feature on.
    if isinstance(given, Mapping) or not isinstance(given, Iterable):
        raise TypeError(f"{argument} must be a list of names, not {given!r}")
    names = frozenset([given] if isinstance(given, str) else given)
    for name in sorted(names.difference(known), key=str):
        close = get_close_matches(str(name), known, n=1)
        advice = f"did you mean {close[0]!r}?" if close else f"there are {', '.join(known)}"
        raise ValueError(f"{argument}: there is no {name!r}; {advice}")
    return names


def _features(
    features: Iterable[str], optional: Iterable[str]
) -> tuple[frozenset[str], tuple[str, ...]]:
    known = (*FEATURES, ASYNC_DISK)
    required = _names("features", features, known)
    drawn = _names("optional", optional, known)
    for pair in EXCLUSIVE:
        if (required | drawn).issuperset(pair) and required.intersection(pair):
            raise ValueError(
                f"{' and '.join(pair)} exclude each other: choose one, or both as optional"
            )
    for name, feature in FEATURES.items():
        if name in required | drawn and not feature.is_supported_by(
            required if name in required else required | drawn
        ):
            raise ValueError(f"{name} needs {' or '.join(feature.needs)}: add it to features")
    return required, tuple(name for name in known if name in drawn - required)


def checked_setup(
    network: NetworkName,
    only: Iterable[str] | None,
    ignore: Iterable[str],
    profile: str | None,
    additions: Additions = NO_ADDITIONS,
) -> Setup:
    """The setup that these arguments of `step_machine` give."""
    if network not in NETWORK_NAMES:
        raise ValueError(f"network must be one of {', '.join(NETWORK_NAMES)}, not {network!r}")
    known = (*PROPERTY_NAMES, *(each.name for each in additions.new_properties), *RULES_BY_ID)
    chosen = _names("only", known if only is None else only, known) - _names(
        "ignore", ignore, known
    )
    if not chosen.isdisjoint(RULES_BY_ID):
        additions.require_figure_3(chosen)
    return Setup(
        bounds=Bounds(),
        network=network,
        max_in_flight=LINK_CAPACITY,
        properties=PROPERTY_NAMES,
        rules=True,
        ignored=frozenset(known) - chosen,
        profile="paper" if profile is None else os.fspath(profile),
    )
