"""The seeds of the world's scenes: the scripted runs in its ``scenes.go``.

The *world* is the Go program that simulates a user's cluster. Most of its runs are random, but the
first of a check follow scripts, so that certain situations always occur. A scene is chosen by bits
of the seed, so it is repeated, compared with a base and saved like any other run.
"""

from collections.abc import Iterable

from model_check.world.sources import RunFinding

_SHIFT = 56
_MASK = 31
"""The five bits of a seed from `_SHIFT` on are the number of its scene; 0 means a random run."""
_PATIENT = 1 << 55
"""The bit of a seed whose scene first waits for all voters to join; see `patient_seed`."""
HASTY = 1 << 53
"""The bit of a seed whose run is cut if it does not recover soon; see the world's ``work.go``."""
_OF_LASTING_FAULTS = "majority-", "minority"


def scene_seeds(count: int, seeds: Iterable[int]) -> list[int]:
    """Return the seeds of ``count`` scenes, whose timing ``seeds`` choose.

    >>> [hex(seed) for seed in scene_seeds(2, [7, 8, 9])]
    ['0x100000000000007', '0x200000000000008']
    """
    numbered = zip(range(1, count + 1), seeds, strict=False)
    return [number << _SHIFT | seed % (1 << 40) for number, seed in numbered]


def patient_seed(seed: int, findings: Iterable[RunFinding]) -> int | None:
    """Return the seed of the run that must replace a scene with these findings, if any.

    A scene counts its majority among all servers. But a cluster may begin with one voter, and add
    the others only after a while. So a finding that depends on that count must show again in a run
    that first waits as long as for any recovery.
    """
    counts_voters = any(it.signature.key.startswith(_OF_LASTING_FAULTS) for it in findings)
    is_first = seed >> _SHIFT & _MASK and not seed & _PATIENT
    return seed | _PATIENT if counts_voters and is_first else None
