"""The models of clocks and of chance. Some path must allow whatever the real function returns."""

import datetime
import os
import random
import secrets
import time
import uuid
from typing import Any

from tests.proof.symbolic.drawn import for_each
from tests.proof.symbolic.programs.records import attempt


@for_each(
    *(time.time, time.monotonic, time.perf_counter, time.process_time, os.getpid, uuid.uuid4),
    *(time.time_ns, time.monotonic_ns, time.perf_counter_ns, time.process_time_ns),
    *(datetime.datetime.now, datetime.datetime.utcnow, random.random),
)
def without_arguments(function: Any) -> object:
    return function()


@for_each(
    *(random.randrange, random.getrandbits, random.expovariate, time.strftime),
    *(os.urandom, secrets.token_bytes, secrets.token_hex),
)
def with_an_argument(function: Any, i: int, s: str) -> object:
    return attempt(function, s if function is time.strftime else i)


@for_each(random.randint, random.randrange, random.uniform, random.gauss)
def between(function: Any, i: int, j: int, f: float) -> object:
    return attempt(function, i, j), attempt(function, i, f % 4)


def among(xs: list[int]) -> object:
    own = xs[:3]
    return attempt(random.choice, own), random.shuffle(own), own


@for_each(random.Random, random.SystemRandom)
def generators(kind: Any, i: int, x: Any) -> object:
    own = kind(i)
    return own.randint(i, 6), isinstance(own, random.Random), attempt(lambda: bool(kind(x)))


def seeding(x: Any) -> object:
    return attempt(random.seed, x)


def sleeping(i: int, s: str) -> object:
    return attempt(time.sleep, min(i, 0)), attempt(time.sleep, s)
