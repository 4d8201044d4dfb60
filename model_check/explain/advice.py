"""Advice on what to do after a check that was stopped before it reached a verdict."""

from collections.abc import Mapping

from model_check.support.caller import for_caller
from model_check.support.stop_reason import StopLimit, limit_of

_ADVICE_BY_LIMIT: Mapping[StopLimit | None, str] = {
    "time": f"run it again with a larger {for_caller('budget')}",
    "interrupt": "run it again, and let it finish",
}


def advice_after_stop(stopped_by: str | None, otherwise: str) -> str:
    """Return the advice for a check that ran out of time or was interrupted, else ``otherwise``.

    ``stopped_by`` must be the search's own `StopReason`: a string that also records which limit was
    reached. A plain string with the same words gives ``otherwise``.
    """
    return _ADVICE_BY_LIMIT.get(limit_of(stopped_by), otherwise)
