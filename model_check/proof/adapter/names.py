"""The names that a user's Raft gives to the servers, and their ranks as one server sees them.

A server has *rank* 0 for itself, and 1, 2, ... for its peers. Unknowns are named by ranks, so the
steps of all servers give the same formulas if the code treats them alike, and the solver is asked
only once. Nothing is assumed by that: each server's code is still run.
"""

from collections.abc import Hashable, Iterator, Mapping

from model_check.proof.symbolic.descriptions import Compound, Constant, Description
from model_check.proof.symbolic.heap import built


class ServerNames:
    """The numbers of the servers, and any other values by which the code knows them."""

    def __init__(self, initial: Mapping[int, Description]) -> None:
        """``initial`` has the first state of each server. A field that is different in each, such
        as ``"n1"`` and ``"n2"``, names it."""
        self.nodes = tuple(initial)
        self._spellings: list[dict[int, Hashable]] = [{node: node for node in self.nodes}]
        fields = {node: dict(_constants(state, ())) for node, state in initial.items()}
        for place in fields[self.nodes[0]]:
            names = {node: own.get(place) for node, own in fields.items()}
            is_new = not any(self.node_of(each) for each in names.values())
            if all(name == node - 1 for node, name in names.items()):
                self._spellings[0] = names  # its servers are numbered from 0
            elif is_new and len({*names.values()} - {None}) == len(names):
                self._spellings.append(names)

    def node_of(self, value: object) -> int | None:
        """The server that a value names."""
        if not _is_name(value):
            return None
        found = (node for own in self._spellings for node, name in own.items() if name == value)
        return next(found, None)

    def spelt_like(self, value: object, own: int) -> list[Hashable]:
        """The names of all servers of the same sort as ``value``, by their ranks at ``own``."""
        names = next(each for each in self._spellings if value in each.values())
        return [names[node] for node in self.by_rank(own)]

    def by_rank(self, own: int) -> list[int]:
        """The servers in the order of their ranks at one of them."""
        return [own, *(node for node in self.nodes if node != own)]

    def rank(self, node: int, own: int) -> int:
        """The rank of a server at another."""
        return self.by_rank(own).index(node)


def _is_name(value: object) -> bool:
    """Whether a value may name a server. One that only equals a name, as True does, may not."""
    parts = value if type(value) is tuple else (value,)
    return all(type(each) is int or type(each) is str for each in parts)


def _constants(
    value: Description, place: tuple[Hashable, ...]
) -> Iterator[tuple[object, Hashable]]:
    """The numbers, strings and constant pairs in the attributes of an object, with their places."""
    if isinstance(value, Constant) and type(value.value) in (str, int):
        yield place, value.value
    elif isinstance(value, Compound):
        if value.kind is tuple and all(isinstance(each, Constant) for each in value.parts):
            whole = built(value)
            yield from [(place, whole)] if _is_name(whole) and len(whole) == 2 else ()
        for key, part in zip(value.keys, value.parts, strict=False):
            yield from _constants(part, (*place, key))
