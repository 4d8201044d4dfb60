"""Saves the run that shows an adapter's nondeterminism, and says what to do about it."""

from __future__ import annotations

import shlex

from model_check.cli.short_answers import DETAILS, saved_in_cache
from model_check.conform.answer.failure import REMEDY, RUN_FILE
from model_check.explain.commands import adapter_arguments
from model_check.stepped.confirming.determinism import NotDeterministic
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.schedule import write_schedule


def saved_nondeterminism(failed: AdapterFailed | None) -> tuple[tuple[str, str], ...]:
    """Save the run of ``failed``, and return rows with a remedy and the command that replays it.
    Return no rows for other failures than nondeterminism."""
    if not isinstance(failed, NotDeterministic) or failed.inputs is None:
        return ()
    files = {DETAILS: f"{failed.reason}\n", RUN_FILE: write_schedule(failed.saved_run)}
    try:
        path = str(saved_in_cache(files) / RUN_FILE)
    except OSError as error:
        replay = f"not saved ({error.strerror}): set XDG_CACHE_HOME"
    else:
        arguments = adapter_arguments(failed.inputs.adapter)
        replay = shlex.join(["raft-ref", "conform", "replay", path, *arguments])
    return ("remedy", REMEDY), ("replay", replay)
