"""The seeds with which the world plays the scenes of `model_check.scenes`.

The *world* is the Go program that simulates a user's cluster. Its ``scenes.go`` has several scripts
for each scene, its *ways*, and tells which of them a Raft can play. A seed names the scene and the
way, and draws all else. So a scene is repeated, compared with a base and saved like any other run.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice

from model_check.scenes import SCENES, plays
from model_check.world.sources import RunFinding

type Ways = Mapping[str, Sequence[int]]
"""The numbers of the ways that a Raft can play, by the name of their scene."""

_SCENE = 1 << 61
"""The bit of a seed that plays a scene. Its low bits, modulo the number of scenes, say which."""
_WAY_SHIFT = 56
_WAY_MASK = 31
_LOW_BITS = 1 << 40
_PATIENT = 1 << 55
"""The bit of a seed whose scene first waits for all voters to join; see `patient_seed`."""
HASTY = 1 << 53
"""The bit of a seed whose run is cut if it does not recover soon; see the world's ``work.go``."""
_OF_LASTING_FAULTS = "majority-", "minority"
_RANDOM_RUNS_BETWEEN = 2
"""After the first round, this many random runs lie between two scenes."""
_NAMES = [scene.name for scene in SCENES]


def scene_seed(name: str, way: int = 0, seed: int = 0) -> int:
    """Return a seed that plays a scene in one way. ``seed`` chooses the rest of the run.

    >>> scene_of(scene_seed("rivals", 2, seed=77))
    ('rivals', 2)
    """
    low = seed % (_LOW_BITS // len(_NAMES)) * len(_NAMES) + _NAMES.index(name)
    return _SCENE | way << _WAY_SHIFT | low


def scene_of(seed: int) -> tuple[str, int] | None:
    """Return the scene and the way of a seed; None for a random run."""
    if not seed & _SCENE:
        return None
    return _NAMES[seed % _LOW_BITS % len(_NAMES)], seed >> _WAY_SHIFT & _WAY_MASK


def round_length(ways: Ways) -> int:
    """Return the number of runs that play each of ``ways`` once."""
    return sum(map(len, ways.values()))


def with_scenes(seeds: Iterable[int], ways: Ways, draws: Iterator[int]) -> Iterator[int]:
    """Yield a seed for each of ``ways``, and then ``seeds`` with further scenes among them. The
    scenes take their other details from ``draws``.

    >>> planned = with_scenes(range(5), {"rivals": [0, 2]}, iter(range(9)))
    >>> [scene_of(seed) or seed for seed in planned]
    [('rivals', 0), ('rivals', 2), 0, 1, ('rivals', 0), 2, 3, ('rivals', 2), 4]
    """
    playable = [it._replace(plays=len(ways[it.name])) for it in SCENES if it.name in ways]
    played = (
        scene_seed(scene.name, ways[scene.name][number % len(ways[scene.name])], next(draws))
        for scene, number in plays(playable)
    )
    yield from islice(played, round_length(ways))
    for number, seed in enumerate(seeds, start=1):
        yield seed
        if number % _RANDOM_RUNS_BETWEEN == 0:
            yield from islice(played, 1)


def patient_seed(seed: int, findings: Iterable[RunFinding]) -> int | None:
    """Return the seed of the run that must replace a scene with these findings, if any.

    A scene counts its majority among all servers. But a cluster may begin with one voter, and add
    the others only after a while. So a finding that depends on that count must show again in a run
    that first waits as long as for any recovery.
    """
    counts_voters = any(it.signature.key.startswith(_OF_LASTING_FAULTS) for it in findings)
    is_first = seed & _SCENE and not seed & _PATIENT
    return seed | _PATIENT if counts_voters and is_first else None
