"""`adapter_machine`, which creates a stateful hypothesis test of the Raft behind an adapter."""

import os
import shlex
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING

from model_check.adequacy import OF_ADAPTER, OF_SEARCH
from model_check.raft.setup import NetworkName
from model_check.stateful.machines import (
    SIZES,
    checked_setup,
    checked_sizes,
    checked_untested,
    require_hypothesis,
)
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import STEP_TIMEOUT
from raft_ref.testing.classes import class_command
from raft_ref.testing.conformance import option_pairs

if TYPE_CHECKING:
    from model_check.stateful.rules import RaftMachine

__tracebackhide__ = True  # for pytest


def adapter_machine(
    command: type | str | os.PathLike[str] | Sequence[str | os.PathLike[str]],
    *,
    options: Mapping[str, str] | None = None,
    step_timeout: float = STEP_TIMEOUT,
    servers: int | Iterable[int] = SIZES,
    network: NetworkName = "replayable",
    only: Iterable[str] | None = None,
    ignore: Iterable[str] = (),
    profile: str | None = None,
    allow_untested: Iterable[str] = (),
) -> type[RaftMachine]:
    """As `step_machine`, for the servers behind an adapter, with the features that it declares.

    For a command, each example starts a process and ends it, however the example ends. If the
    adapter is at fault, the test fails with `AdapterFailed`.

    Args:
        command: the words that start the adapter; a string is split as by a shell, and a path is
            one word. Or a class, as for `raft_ref.testing.assert_conforms`.
        options: what the adapter gets at ``init``, as with ``--option``.
        step_timeout: the seconds within which it must answer each request.
        servers: as for `step_machine`; by default, a class keeps its ``fixed_servers``.
        network: as for `step_machine`.
        only: likewise.
        ignore: likewise.
        profile: likewise.
        allow_untested: likewise, and ``answers`` or ``applying`` if the adapter cannot report them.

    Raises:
        ImportError: if hypothesis is not installed.
        TypeError, ValueError: if an argument is wrong.
    """
    require_hypothesis()
    from model_check.stateful.of_adapter import OfAdapter

    # If the user has given no sizes, a class may prescribe its own.
    sizes = checked_sizes((servers is SIZES and getattr(command, "fixed_servers", None)) or servers)
    adapter = Adapter(
        command=class_command(command) if isinstance(command, type) else _words(command),
        servers=sizes[0],
        options=option_pairs(options or {}),
        step_timeout=_step_timeout(step_timeout),
    )
    setup = checked_setup(network, only, ignore, profile)
    allowed = checked_untested(allow_untested, [*OF_SEARCH, *OF_ADAPTER])
    return OfAdapter(setup, sizes, profile is None, adapter, allow_untested=allowed).machine()


def _words(command: object) -> tuple[str, ...]:
    try:
        words = shlex.split(command) if isinstance(command, str) else command
    except ValueError as error:
        raise ValueError(f"command: cannot split {command!r} into words: {error}") from None
    if isinstance(words, os.PathLike):
        words = [words]
    if not isinstance(words, Sequence) or not all(
        isinstance(it, str | os.PathLike) for it in words
    ):
        raise TypeError(
            f"command must be a class, a string or a list of words, not {command!r}; for a "
            "function, use step_machine"
        )
    if not words:
        raise ValueError("command is empty: give the words that start the adapter")
    return tuple(map(os.fspath, words))


def _step_timeout(seconds: object) -> float:
    if not isinstance(seconds, int | float) or not seconds > 0:
        raise ValueError(f"step_timeout must be above 0, in seconds, not {seconds!r}")
    return seconds
