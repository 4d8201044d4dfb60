"""Starts a state-space search from the beginning if it cannot resume from its checkpoint.

A checkpoint (`checkpoints`) may be damaged, or may have been written by other code, so that
resuming would give a wrong verdict. `means` runs the compiled engines through `resume_or_restart`.
"""

from collections.abc import Callable, Hashable
from dataclasses import replace

from model_check.kernel.checkpoints import CheckpointError, UntrustedCheckpoint
from model_check.kernel.engine.resuming import changed_system
from model_check.kernel.engine.search import EngineOptions
from model_check.kernel.explore import Exploration


def resume_or_restart[E: Hashable, M: Hashable](
    explore: Callable[[EngineOptions], Exploration[E, M]], options: EngineOptions
) -> Exploration[E, M]:
    """``explore`` with ``options``. If they resume a checkpoint that is damaged or of other code,
    the search replaces it, and a note says why.

    Raises:
        CheckpointError: if the checkpoint cannot be used for another reason; it stays as it is.
    """
    saved = options.checkpoints
    if saved is None or not saved.resume:
        return explore(options)
    try:
        return explore(options)
    except CheckpointError as error:
        is_changed = error.args == changed_system(saved.directory).args
        if not (is_changed or isinstance(error, UntrustedCheckpoint)):
            raise
        note = f"the search was started again: {error}"
    found = explore(replace(options, checkpoints=replace(saved, resume=False, restart=True)))
    found.notes.insert(0, note)
    return found
