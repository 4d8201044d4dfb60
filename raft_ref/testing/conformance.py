"""`assert_conforms` and `assert_proved`: ``raft-ref conform`` and ``prove`` as calls in a test."""

import json
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Literal

from raft_ref.entry import FINDINGS_DIRECTORY, WITH_KEYWORDS
from raft_ref.entry.checker import Session, message_of, run_command
from raft_ref.entry.cli import EXIT_UNKNOWN, EXIT_USAGE
from raft_ref.entry.findings import findings_directory
from raft_ref.support.systems import require
from raft_ref.testing.classes import class_command, is_adapter_process

__tracebackhide__ = True  # for pytest: a failure is about the Raft, not about this code

_ERRORS = {1: AssertionError, EXIT_UNKNOWN: AssertionError, EXIT_USAGE: ValueError}
"""By exit code. The others say nothing about the Raft, so a test must not take them for a bug."""


def assert_conforms(
    server: type,
    *,
    options: Mapping[str, str] | None = None,
    depth: Literal["quick", "standard", "deep"] = "quick",
    seed: int | None = None,
    servers: int | None = None,
    network: Literal["replayable", "once", "fifo"] | None = None,
    profile: str | os.PathLike[str] | None = None,
    baseline: str | os.PathLike[str] | None = None,
    fail_on: Literal["safety", "failure", "progress", "any"] | None = None,
    allow_untested: str | None = None,
    budget: float | None = None,
    step_timeout: float | None = None,
    workers: int = 1,
) -> None:
    """Check a Raft by the plan of ``raft-ref conform``, up to its first harmful finding.

    ``server`` is a subclass of `raft_ref.aio.AsyncioServer`, `raft_ref.aio.ThreadedServer` or
    `raft_ref.adapter.AdapterServer`.
    Other processes import it anew, so fixtures and patches do not reach it; ``options`` and
    environment variables do. The other arguments are the command's options of the same names.
    A pass prints what was checked. A bug's run is saved below ``raft-ref-findings``.

    Raises:
        AssertionError: with a short run to a bug; or if the check is inconclusive.
        RuntimeError: if the adapter or raft-ref has failed, so that the Raft was not checked.
        TypeError, ValueError: if an argument is wrong.
    """
    _require_test("assert_conforms")
    given = {
        "depth": depth,
        "seed": seed,
        "servers": getattr(server, "fixed_servers", None) if servers is None else servers,
        "network": network,
        "profile": profile,
        "baseline": baseline,
        "fail-on": fail_on,
        "allow-untested": allow_untested,
        "budget": budget,
        "step-timeout": step_timeout,
        "workers": workers,
    }
    chosen = Session.options | {name: value for name, value in given.items() if value is not None}
    words = _option_words(chosen, options)
    if fail_on in (None, "any"):  # or the first finding might be one that is tolerated
        words.append("--stop-at-first")
    _assert_passes("conform", words, server)


def assert_proved(
    server: type,
    *,
    options: Mapping[str, str] | None = None,
    servers: int | Sequence[int] | None = None,
    allow_unproved: str | None = None,
    budget: float | None = None,
    step_timeout: float | None = None,
    workers: int = 1,
) -> None:
    """Prove a Raft safe for unbounded terms and logs, as ``raft-ref prove`` does.

    ``server`` is a subclass of `raft_ref.adapter.AdapterServer`, which other processes import anew,
    as for `assert_conforms`. ``servers`` has the sizes of cluster: by default three, four and five,
    or the class's ``fixed_servers``. The other arguments are the command's options of the same
    names. A pass prints what is proved, and on which assumptions.

    Raises:
        AssertionError: with a short run to a bug; or with the reason why there is no proof.
        RuntimeError: if the adapter or raft-ref has failed, so that the Raft was not checked.
        TypeError, ValueError: if an argument is wrong, or the solver is not installed.
    """
    _require_test("assert_proved")
    sizes = ",".join(map(str, servers)) if isinstance(servers, list | tuple | range) else servers
    given = {
        "servers": sizes,
        "allow-unproved": allow_unproved,
        "budget": budget,
        "step-timeout": step_timeout,
        "workers": workers,
    }
    # A baseline accepts findings, but no proof goes through a bug.
    defaults = {name: value for name, value in Session.options.items() if name != "baseline"}
    chosen = defaults | {name: value for name, value in given.items() if value is not None}
    _assert_passes("prove", _option_words(chosen, options), server)


def _require_test(function: str) -> None:
    if is_adapter_process():
        raise RuntimeError(f"call {function} in a test, not while its file is imported")
    require("adapters")


def _option_words(chosen: Mapping[str, object], options: Mapping[str, str] | None) -> list[str]:
    words = [f"--{name}={value}" for name, value in chosen.items()]
    return words + [f"--option={name}={value}" for name, value in option_pairs(options or {})]


def _assert_passes(command: str, words: Sequence[str], server: type) -> None:
    """Run ``command`` of raft-ref on ``server``. Print a pass, and raise any other answer."""
    words = [*words, "--", *class_command(server)]
    with TemporaryDirectory(prefix="raft-ref-") as folder:
        schedule = Path(folder, "run.json")
        with findings_directory(server.__name__) as findings:
            variables = {FINDINGS_DIRECTORY: findings, WITH_KEYWORDS: "1"}
            done = run_command(
                command, f"--save-schedule={schedule}", *words, environment=variables
            )
        failure = _traceback_in(schedule)
    text = f"{message_of(done)}\n\n{failure}".rstrip()
    if done.returncode:
        raise _ERRORS.get(done.returncode, RuntimeError)(text)
    print(text)


def option_pairs(options: object) -> tuple[tuple[str, str], ...]:
    """Return the names and values of the argument ``options``, which must be a dict of strings."""
    if not isinstance(options, Mapping) or not all(
        isinstance(each, str) for each in (*options, *options.values())
    ):
        raise TypeError(f"options must be a dict of strings, not {options!r}")
    return tuple(options.items())


def _traceback_in(schedule: Path) -> str:
    """Return the whole traceback of a saved run that ends in a crash; else an empty string."""
    finding = str(json.loads(schedule.read_bytes())["finding"]) if schedule.exists() else ""
    return finding.partition("\n")[2] if finding.startswith("Totality") else ""
