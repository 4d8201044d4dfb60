"""Derives from a failed proof what a search should try: the steps, the sizes and the commands.

A size has three sources. The solver's example of a failed goal may have a large term or log. The
code has `constants`, which matter even if the example is small, since the faulty step may come
before the step that breaks the rule. And some round sizes are always tried.

A constant is only a number. The words of its line suggest which quantity it limits, and the other
quantities get less time.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set

from model_check.conform.after_proof.constants import LEAST_NUMBER, NEAR, RELATED, CodeConstant
from model_check.proof.adapter.result import ExampleStep, SizeProof
from model_check.simulator.aimed.aim import Aim, AimedSize, AimedStep, Quantity
from model_check.stepped.protocol.declarations import EVENT_TYPES

SMALL_SHARE = 1.5
BATCH_SHARE = 2.0
EXAMPLE_SHARE = 8.0
"""The shares of the runs without a large size, of those with the Raft's own batch size, and of
those at a number of an example. That of any other constant is its weight."""
MOST_MINOR_SHARE = 6.0
"""The limit on the sum of all shares below `BATCH_SHARE`."""
USUAL: Mapping[Quantity, float] = {
    "term": 0.7,
    "index": 0.7,
    "batch": 0.3,
    "backlog": 0.3,
    "heartbeats": 0.1,
    "restarts": 0.1,
    "deliveries": 0.1,
}
"""How likely a constant is to limit each quantity, if its line suggests none."""
UNLIKELY = 0.3
"""The further factor if it suggests other quantities."""
MINOR_SHARE = 0.5
"""The share of the runs with unusual commands, and that of very long runs."""
LARGEST: Mapping[Quantity, int] = {
    "term": 100_000,
    "index": 2_100,
    "batch": 130,
    "backlog": 2_100,
    "heartbeats": 100_000,
    "restarts": 100_000,
    "deliveries": 20_000,
}
"""The sizes beyond which a run takes minutes."""
LEAST_BACKLOG = 16
ROUND_SIZES: Mapping[Quantity, Mapping[int, float]] = {
    "term": {10: 0.3, 100: 0.2, 256: 0.2, 1_024: 0.8},
    "index": {10: 0.3, 100: 0.3, 256: 0.8, 1_000: 0.8},
    "batch": {10: 0.2, 32: 0.2},
    "backlog": {256: 0.5, 1_024: 0.4},
}
"""The sizes at which a number gets another digit or byte, with their shares. No constant shows such
a limit if numbers are compared as texts, or by identity. A size also shows most bugs that begin at
a smaller one."""
UNUSUAL_COMMANDS = ' Ünï€𝄞 "A" |b, c:d;e=f\\\n', "x" * 300
"""A command with what an encoding must escape, and one whose length does not fit in a byte."""
BRIEF_AIM = Aim(unusual_commands=UNUSUAL_COMMANDS, unusual_share=0.1)
"""The aim before a proof, when nothing is known of the Raft."""
COMMAND_LENGTHS = range(16, 1 << 17)
"""The numbers that may limit the length of a command."""
MOST_LENGTHS = 3
_WORDS: Mapping[Quantity, str] = {
    "term": "term|epoch",
    "index": r"len\(|ind|idx|log|commit|match|next|nxt|appl|slot|ack|last",
    "batch": r"len\(|batch|entr|rec|window|size|max|lag|behind|gap|\[.*:.*\]",
    "backlog": r"len\(|ind|idx|log|last|batch|entr|window|lag|behind|gap|\[.*:.*\]",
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
    "backlog": ("entry_count", "log_length", "last_log_index"),
}
"""The fields of an example's state and message that show each quantity."""
_LIMIT_OF_BATCH = re.compile(r"(?i)batch|window|max_?entries|\[.*:.*\]")


def aim_of(proof: SizeProof, constants: Sequence[CodeConstant], share: float) -> Aim:
    """Return the aim for the cluster of ``proof``, with all shares multiplied by ``share``."""
    examples = [goal.example for goal in proof.failed if goal.example]
    sizes = defaultdict[AimedSize, float](float)
    for constant in constants:
        for quantity, factor in _quantities_of(constant).items():
            size = AimedSize(quantity, int(constant.value))
            if not _is_worth_trying(size):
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
        size = AimedSize(quantity, _nearest(number, numbers))
        sizes[size] = max(sizes[size], EXAMPLE_SHARE)
    for quantity, values in ROUND_SIZES.items():
        for value, weight in values.items():
            sizes[AimedSize(quantity, _nearest(value, numbers))] += weight
    texts = (it.value for it in constants if isinstance(it.value, str))
    return Aim(
        rules=frozenset(goal.rule for goal in proof.failed if goal.rule),
        steps=tuple(dict.fromkeys(map(_step_of, examples))),
        sizes={size: share * weight for size, weight in sizes.items() if _is_worth_trying(size)},
        small_share=share * SMALL_SHARE,
        commands=tuple(dict.fromkeys((*proof.commands, *texts))),
        unusual_commands=(*UNUSUAL_COMMANDS, *_long_commands(constants)),
        unusual_share=share * MINOR_SHARE,
        long_share=share * MINOR_SHARE,
    )


def _nearest(number: int, known: Set[int]) -> int:
    """Return one of the ``known`` numbers that is `NEAR` to ``number``, or else that itself."""
    return min((it for it in known if abs(it - number) <= NEAR), default=number)


def _is_worth_trying(size: AimedSize) -> bool:
    least = LEAST_BACKLOG if size.quantity == "backlog" else LEAST_NUMBER
    return least <= size.value <= LARGEST[size.quantity]


def _quantities_of(constant: CodeConstant) -> dict[Quantity, float]:
    """Return for each quantity how likely it is that ``constant`` limits it; none for a text."""
    if isinstance(constant.value, str):
        return {}
    context = constant.context.lower()
    suggested = {quantity for quantity, words in _WORDS.items() if re.search(words, context)}
    if not suggested:
        return {**USUAL}
    return {it: 1 if it in suggested else UNLIKELY * usual for it, usual in USUAL.items()}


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


def _long_commands(constants: Sequence[CodeConstant]) -> Iterator[str]:
    """Yield commands at and above the lengths that the weightiest constants may stand for."""
    values = dict.fromkeys(it.value for it in constants if it.weight >= RELATED)
    lengths = [it for it in values if isinstance(it, int) and it in COMMAND_LENGTHS]
    for length in lengths[:MOST_LENGTHS]:
        yield from ("x" * length, "x" * (length + 1))
