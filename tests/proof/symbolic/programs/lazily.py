"""A module that `newest` imports during a symbolic run."""


def _limits() -> list[int]:
    return [*range(2, 4)]


LIMITS = _limits()
