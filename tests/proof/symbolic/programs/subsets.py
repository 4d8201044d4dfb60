"""Sets, lists and dicts of some of the servers 1, 2 and 3."""

import json


def membership(a: int, votes: set[int]) -> object:
    return 0 <= a <= 4 and a in votes, 2 in votes, None in votes, bool(votes)


def adding(vote: int | None, votes: set[int]) -> object:
    if vote is not None:
        votes.add(vote)
    votes.discard(3)
    return len(votes)


def removal(votes: set[int]) -> None:
    votes.remove(2)


def operators(votes: set[int]) -> object:
    return votes | {1}, {1, 2} - votes, frozenset({2, 3}) & votes, {*votes, 3}


def operators_with_other_members(votes: set[int]) -> object:
    return votes | {7}, votes ^ {1}, votes <= {1, 2}, votes == {1}


def in_place_operators(votes: set[int]) -> object:
    alias, before = votes, frozenset(votes)
    alias |= {1}
    alias -= {2}
    return before


def loop_over_a_set(a: int, votes: set[int]) -> object:
    return sum(server for server in votes if server > a)


def sorted_members(votes: set[int]) -> object:
    return json.loads(json.dumps(sorted({*votes, 2}))), sorted(votes)[0]


def list_without_duplicates(voters: list[int]) -> object:
    if 1 not in voters:
        voters.append(1)
    return len(voters)


def list_with_a_duplicate(voters: list[int]) -> object:
    voters.append(2)
    return len(voters), len(set(voters))


def order_of_a_list(voters: list[int]) -> object:
    return voters[0]


def lookups(a: int, acks: dict[int, int]) -> object:
    return acks.get(a, -1), acks[2]


def assignment(a: int, acks: dict[int, int]) -> object:
    before = dict(acks)
    acks[1] = max(acks.get(1, 0), a)
    return before, len(acks)


def values(a: int, acks: dict[int, int]) -> object:
    return sum(match >= a for match in acks.values())
