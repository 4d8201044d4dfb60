"""Makes `random`, `secrets`, `uuid` and the order of `asyncio.as_completed` follow from a seed.

The checker returns to a state of a server by repeating its events, so a random election timeout
must come out the same each time. `raft_ref.aio.machine` calls `reseed` for that.
"""

import asyncio
import gc
import os
import random
import uuid
from collections import Counter
from hashlib import shake_128
from typing import Any

from raft_ref.aio.loop import current
from raft_ref.aio.sandbox.patching import replace_in_servers, wrap

_SEED = random.Random.seed
_global_generators: list[random.Random] = []
_draws = Counter[int]()
_seed = ""


def install() -> None:
    """Replace the sources of entropy."""
    replace_in_servers(os, "urandom", _entropy)
    replace_in_servers(uuid, "uuid1", lambda *_, **__: uuid.uuid4())
    random.Random.seed = _seed_repeatably  # type: ignore[method-assign]
    wrap(random, "seed", lambda real, *args, **named: real.__self__.seed(*args, **named))
    wrap(asyncio, "as_completed", _as_completed)


def adopt_global_generators() -> None:
    """Let `reseed` cover the generators that exist now, which all servers share."""
    _global_generators[:] = [each for each in gc.get_objects() if type(each) is random.Random]


def reseed(seed: str) -> None:
    """Let all randomness follow from ``seed``."""
    global _seed
    _seed = seed
    _draws.clear()
    for generator in _global_generators:
        _SEED(generator, seed)


def _entropy(size: int) -> bytes:
    # Counted by size, so that a library's one-time setup does not shift the Raft's identifiers.
    _draws[size] += 1
    return shake_128(f"{_seed} {size} {_draws[size]}".encode()).digest(size)


def _seed_repeatably(self: random.Random, a: Any = None, version: int = 2) -> None:
    _SEED(self, _entropy(19) if a is None and current.loop else a, version)


def _as_completed(real: Any, fs: Any, **options: Any) -> Any:
    """Start coroutines in their given order, not in that of their addresses."""
    return real([*map(asyncio.ensure_future, fs)] if current.loop else fs, **options)
