"""Random histories of every model as lines, and a checker that follows the definition.

That checker shares no code with the product: it has its own meaning of each operation.
"""

import json
import random
from functools import cache

from model_check.linearizability.format import DECODER

MODELS = {
    "register": ("get", "get", "set"),
    "compare-and-set": ("get", "set", "cas", "cas"),
    "store": ("get", "set", "cas", "del"),
    "append": ("get", "get", "append", "append", "set"),
    "everything": ("get", "append", "set", "cas", "del"),
    "mutex": ("acquire", "release"),
    "transactions": ("txn",),
}


def executed(state, line):
    """The state after an operation, and the operation with the answer that it gets.

    A state is a value, or for transactions the sorted items of the registers.
    """
    name, value = line["operation"], line.get("value")
    if name == "txn":
        registers, steps = dict(state or ()), []
        for kind, register, each in value:
            if kind == "w":
                registers[register] = each
            steps.append([kind, register, registers.get(register)])
        return tuple(sorted(registers.items())), line | {"value": steps, "result": "OK"}
    is_expected = state == line.get("expected")
    after, result = {
        "get": (state, state),
        "set": (value, "OK"),
        "del": (None, int(state is not None)),
        "cas": (value if is_expected else state, int(is_expected)),
        "append": (f"{state or ''}{value}", "OK"),
        "acquire": ("held", "no" if state else "OK"),
        "release": (None, "OK" if state else "no"),
    }[name]
    return after, line | {"result": result}


def is_linearizable(lines, until=None):
    """Whether some order explains all answers, or all until a time. It tries every order."""
    ends = [line.get("responded", float("inf")) for line in lines]
    due = {each for each, end in enumerate(ends) if end < float("inf")}
    due = {each for each in due if until is None or ends[each] <= until}

    @cache
    def search(left, state):
        if due.isdisjoint(left):
            return True
        now = min(ends[each] for each in left)
        for each in left:
            if lines[each]["invoked"] <= now:
                after, answered = executed(state, lines[each])
                is_right = "responded" not in lines[each] or answered == lines[each]
                if is_right and search(left - {each}, after):
                    return True
        return False

    return search(frozenset(range(len(lines))), None)


def random_history(model, seed, most=10, *, is_correct=False):
    """The answers of a correct store, or of one that now and then acts at the wrong time."""
    chance = random.Random(f"{model} {seed}")  # noqa: S311
    count = chance.randint(2, most)
    length, lost = chance.choice((1, 3, 6, 12)), chance.choice((0, 0.1, 0.3, 0.5))
    wrong, values = chance.choice((0, 0.15, 0.4)), chance.choice((2, 3, 5, None))
    keeps_failures = chance.random() < 0.5
    span, timed = chance.choice((1, 2, 4)) * count // 2, []
    for number in range(count):
        invoked = chance.randint(0, span)
        responded = invoked + chance.randint(0, length * chance.choice((1, 1, 1, 4)))
        moment = chance.uniform(invoked, responded)
        moment += chance.uniform(-8, 8) if chance.random() < wrong and not is_correct else 0
        line = {"client": number, "key": "k", "invoked": invoked, "responded": responded}
        if chance.random() < lost:
            del line["responded"]
            moment += chance.choice((0, 0, chance.uniform(0, 2 * count), 1000))
        timed.append((moment, number, line))
    state, lines = None, []
    for _, number, line in sorted(timed):
        state, line = executed(state, line | _request(chance, model, values, number, state))
        if "responded" not in line:
            del line["result"]
        has_failed = line.get("result") == 0 and not keeps_failures
        if line.get("result") != "no" and not has_failed:
            lines.append(line)
    return lines


def _request(chance, model, values, number, state):
    def value():
        return chance.choice(("a", "b", "ab", "", "c")[:values]) if values else f"<{number}>"

    name = chance.choice(MODELS[model])
    if name == "txn":
        count = chance.randint(1, 3)
        steps = [[chance.choice("rw"), chance.choice("xxyyz"), value()] for _ in range(count)]
        return {"operation": name, "key": None, "value": steps}
    request = {"operation": name}
    if name == "cas":
        request["expected"] = chance.choice((state, state, value(), None))
    return request | ({"value": value()} if name in ("set", "cas", "append") else {})


def decoded(lines):
    return [DECODER.decode(json.dumps(each)) for each in lines]
