"""Correct code on values that are not followed. No path of these functions may raise."""

import json
import logging
from collections import deque
from typing import Any

LOGGER = logging.getLogger(__name__)


def timer(now: float, deadline: float | None) -> object:
    is_late = deadline is not None and now - deadline > 0.15
    LOGGER.debug(f"{now:.3f}: {deadline} {is_late}")
    return min(now, 2.0) + max(deadline or 0, 0), int(now * 1000)


def rate(now: float, a: int) -> object:
    return a / now if now > 0 else now / a if a else a / max(now, 1e-9)


def backoff(a: int) -> object:
    return 0.1 * 2 ** min(max(a, 0), 30), 1.5 ** min(abs(a), 50)


def state_machine(table: dict[str, Any], text: str) -> object:
    if text.startswith("del "):
        return table.pop(text[4:], None)
    if "=" in text:
        key, value = text.split("=", 1)
        table[key] = table.get(key, "") + value
        return table[key].upper()
    words = text.split()
    if len(words) == 2 and words[0] == "get":
        return table.get(words[1])
    name, _, number = text.partition("+")
    if name in table and number.isdecimal() and len(number) < 10:
        table[name + "!"] = str(int(number))
        del table[name]
    return json.loads(json.dumps(table, sort_keys=True)), text[0] if text else None


def statistics(tally: dict[str, int], history: list[float], text: str, now: float) -> object:
    tally[text] += 1
    history.append(now)
    if len(history) > 100:
        history.pop(0)
    latest: deque[float] = deque(maxlen=8)
    latest.append(now)
    return sum(latest) / len(latest), f"{tally} {history}"
