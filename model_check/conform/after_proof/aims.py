"""Derives from a failed proof what a search should try: the steps, the sizes and the commands.

A size has three sources. The solver's example of a failed goal may have a large term or log. The
code has `constants`, which matter even if the example is small, since the faulty step may come
before the step that breaks the rule. And some round sizes are always tried a little.

A constant is only a number. The words of its line suggest which quantity it limits, and the other
quantities get less time.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from model_check.conform.after_proof.constants import (
    DECISIVE,
    LEAST_NUMBER,
    NEAR,
    UNRELATED,
    CodeConstant,
)
from model_check.proof.adapter.result import ExampleStep, SizeProof
from model_check.simulator.aimed.aim import Aim, AimedSize, AimedStep, Quantity
from model_check.stepped.protocol.declarations import EVENT_TYPES

SMALL_SHARE = 2.0
BATCH_SHARE = 2.0
EXAMPLE_SHARE = 8.0
"""The shares of the runs without a large size, of those with the Raft's own batch size, and of
those at a number of an example. That of any other constant is its weight."""
MOST_MINOR_SHARE = 6.0
"""The limit on the sum of all shares below `BATCH_SHARE`."""
UNLIKELY = 0.05
"""The factor for a quantity that the line of a constant does not suggest."""
LARGEST: Mapping[Quantity, int] = {
    "term": 20_000,
    "index": 2_100,
    "batch": 2_100,
    "heartbeats": 20_000,
    "restarts": 20_000,
    "deliveries": 20_000,
}
"""The sizes beyond which a run takes minutes."""
ROUND_SIZES: Mapping[Quantity, Sequence[int]] = {
    "term": (10, 128, 256, 1_024),
    "index": (10, 64, 256),
    "batch": (10, 32),
}
"""The sizes at which a number gets another digit or bit, or that are usual limits."""
LONGEST_COMMAND = 1 << 17
_WORDS: Mapping[Quantity, str] = {
    "term": "term|epoch",
    "index": r"len\(|ind|idx|log|commit|match|next|nxt|appl|slot|ack|last",
    "batch": r"len\(|batch|entr|rec|window|size|max|lag|behind|gap|\[.*:.*\]",
    "heartbeats": "beat|tick|ping|count|sent|round",
    "restarts": "restart|boot|incarnation|generation",
    "deliveries": "beat|count|seen|received|handled|messages|requests",
}
_COUNTED_BY: Mapping[str, Quantity] = {"heartbeat_timeout": "heartbeats", "restart": "restarts"}
_FIELDS: Mapping[Quantity, Sequence[str]] = {
    "term": ("current_term", "term", "last_log_term", "prev_log_term"),
    "index": (
        *("log_length", "commit_index", "snapshot_index"),
        *("last_log_index", "prev_log_index", "leader_commit", "match_index"),
    ),
    "batch": ("entry_count",),
}
"""The fields of an example's state and message that show each quantity."""
_LIMIT_OF_BATCH = re.compile(r"(?i)batch|window|max_?entries|\[.*:.*\]")
_LENGTH_OF_COMMAND = re.compile(
    r"(?i)len\([^)]*(?:command|cmd|data|payload|value)|(?:command|cmd)\w*\[[^]]*:"
)


def aim_of(proof: SizeProof, constants: Sequence[CodeConstant], share: float) -> Aim:
    """Return the aim for the cluster of ``proof``, with all shares multiplied by ``share``."""
    examples = [goal.example for goal in proof.failed if goal.example]
    sizes = defaultdict[AimedSize, float](float)
    for constant in constants:
        for quantity, factor in quantities_of(constant).items():
            size = AimedSize(quantity, int(constant.value))
            if size.value > LARGEST[quantity]:
                continue
            # A full batch takes paths that no smaller run does, whatever line is at fault.
            is_limit = quantity == "batch" and _LIMIT_OF_BATCH.search(constant.context)
            weight = max(constant.weight, BATCH_SHARE) if is_limit else constant.weight
            sizes[size] = max(sizes[size], factor * weight)
    # A large Raft has hundreds of numbers, which must not take the time of the likelier runs.
    minor = {size: weight for size, weight in sizes.items() if weight < BATCH_SHARE}
    scale = MOST_MINOR_SHARE / max(sum(minor.values()), MOST_MINOR_SHARE)
    sizes.update({size: scale * weight for size, weight in minor.items()})
    numbers = {size.value for size in sizes}
    for quantity, number in dict.fromkeys(size for it in examples for size in _sizes_in(it)):
        near = (it for it in sorted(numbers) if abs(it - number) <= NEAR)
        size = AimedSize(quantity, next(near, number))
        sizes[size] = max(sizes[size], EXAMPLE_SHARE)
    for quantity, values in ROUND_SIZES.items():
        for value in values:
            # After a refusal, the proof has not seen all comparisons.
            sizes[AimedSize(quantity, value)] += UNRELATED if proof.refusals else UNRELATED / 2
    return Aim(
        rules=frozenset(goal.rule for goal in proof.failed if goal.rule),
        steps=tuple(dict.fromkeys(map(_step_of, examples))),
        sizes={
            size: share * weight
            for size, weight in sizes.items()
            if size.value <= LARGEST[size.quantity]
        },
        small_share=share * SMALL_SHARE,
        commands=tuple(dict.fromkeys((*proof.commands, *_commands_in(constants)))),
    )


def quantities_of(constant: CodeConstant) -> dict[Quantity, float]:
    """Return for each quantity how likely it is that ``constant`` limits it; none for a text."""
    if isinstance(constant.value, str):
        return {}
    context = constant.context.lower()
    suggested = {quantity for quantity, words in _WORDS.items() if re.search(words, context)}
    if not suggested:
        return dict.fromkeys(_WORDS, 2 / len(_WORDS))
    return {quantity: 1 if quantity in suggested else UNLIKELY for quantity in _WORDS}


def _sizes_in(example: ExampleStep) -> Iterator[AimedSize]:
    """Yield the large numbers of ``example``. One that only the user's own fields have is taken to
    count the example's event."""
    shown = {**example.state, **example.message}
    known = []
    for quantity, names in _FIELDS.items():
        largest = max(shown.get(name) or 0 for name in names)
        known.append(largest)
        if largest >= LEAST_NUMBER:
            yield AimedSize(quantity, largest)
    for text in example.fields.values():
        if text.isdecimal() and int(text) > max(LEAST_NUMBER, *known) + NEAR:
            yield AimedSize(_COUNTED_BY.get(example.event, "deliveries"), int(text))


def _step_of(example: ExampleStep) -> AimedStep:
    is_at_leader = example.state.get("role") == "leader"
    return AimedStep(example.server, EVENT_TYPES.get(example.event), example.kind, is_at_leader)


def _commands_in(constants: Sequence[CodeConstant]) -> Iterator[str]:
    """Yield the texts of refused lines, and commands of each length that the code checks for."""
    for value, _, context, weight in constants:
        if isinstance(value, str):
            yield value
        elif weight == DECISIVE and value <= LONGEST_COMMAND and _LENGTH_OF_COMMAND.search(context):
            yield from ("x" * value, "x" * (value + 1))
