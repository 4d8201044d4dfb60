"""The adapter of a variant, for servers whose ids begin at 0 and have gaps.

It takes the arguments of `server`. The proof is about the ids 1 to n, so a search on this adapter
looks for the usual mistakes with others, such as ``not state.voted_for``.
"""

import sys

from model_check.proof.variants.server import VariantServer, load
from raft_ref.adapter import Json, serve


def id_of(node: int) -> int:
    """The id that the variant has at the checker's server ``node``: 0, 3, 8, 15 and so on."""
    return node * node - 1


class RenamedServer(VariantServer):
    """A server that has the id of `id_of`, and shows the checker's."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        super().__init__(id_of(node), [*map(id_of, nodes)], options)
        self._nodes = {id_of(each): each for each in nodes}

    def state(self) -> Json:
        """The fields of Figure 2."""
        state = super().state()
        vote = state["voted_for"]
        return {**state, "voted_for": None if vote is None else self._nodes[vote]}

    def _node_of(self, server: int) -> int:
        return self._nodes[server]


if __name__ == "__main__":
    load(*sys.argv[2:])
    serve(sys.argv[1], RenamedServer)
