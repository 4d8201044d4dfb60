"""Uses of sets that do not depend on their order. In Python, 8 comes before 1 in a small set."""

from typing import Any

_PEERS = frozenset({1, 2, 8})
_NAMES = frozenset({"ann", "bob", "cat"})


def message_to_each(a: int) -> object:
    sent: list[Any] = [("me", a)]
    for peer in _NAMES:
        sent.append((peer, a + 1))  # noqa: PERF401
    sent += [(peer, 0) for peer in ("x", "y")]
    return len(sent), sorted(sent)


def message_to_some(a: int) -> object:
    return sorted([peer for peer in _PEERS if peer > a] + [0])


def dict_by_peer(a: int, b: int) -> object:
    match_index = {peer: a + peer for peer in _PEERS}
    for peer, index in match_index.items():
        match_index[peer] = max(index, b)
    return sorted(match_index.values()), sorted(match_index.items()), match_index[8]


def dict_from_keys(a: int) -> object:
    next_index = dict.fromkeys(_NAMES, a)
    return sorted(next_index.items())


def reductions(a: int) -> object:
    above = sum(peer > a for peer in _PEERS)
    return above, any(peer == a for peer in _PEERS), min(_NAMES), max(a * it for it in _PEERS)


def keys_without_ties(a: int) -> object:
    return sorted(_PEERS, key=lambda it: a - it, reverse=True), max(_PEERS, key=lambda it: -it)


def sets_of_sets(votes: set[int]) -> object:
    return {peer + 1 for peer in _PEERS}, frozenset([*votes]), len([*votes, *_PEERS]), 2 in [*votes]


def text_of_a_set() -> object:
    return str(_PEERS) == "frozenset({8, 1, 2})", ",".join(_NAMES) == "ann,bob,cat"


def one_member(votes: set[int]) -> object:
    return (next(iter(votes)), votes.pop()) if len(votes) == 1 else None


def whole_slices(a: int) -> object:
    peers = [peer + a for peer in _PEERS]
    copy, emptied = peers[:], [0] + peers  # noqa: RUF005
    found = bool(peers), sorted(emptied)
    peers[:] = [a]
    del emptied[:]
    return found, sorted(copy), peers, emptied
