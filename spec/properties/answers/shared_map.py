"""An immutable map whose versions share most of their memory: a hash trie.

The properties on clients' writes remember every write of a run. Runs are copied at many points, so
each version of that history must stay valid, and copying a dict in each step would be too slow.
"""

from collections.abc import Hashable
from typing import Any

_BITS = 5
_HASH_BITS = 64
_WIDTH = 1 << _BITS
type _TrieNode = dict[Any, Any] | list[_TrieNode]


class SharedMap[K: Hashable, V]:
    """A change copies one small node on each level; three levels hold 30,000 keys.

    >>> first = SharedMap().put("a", 1)
    >>> first.put("a", 2).get("a"), first.get("a"), first.get("b")
    (2, 1, None)
    """

    __slots__ = ("_root",)

    def __init__(self, root: _TrieNode | None = None) -> None:
        self._root: _TrieNode = root or {}

    def get(self, key: K) -> V | None:
        """The value of ``key``, if it has one."""
        node = self._root
        rest = hash(key)
        while isinstance(node, list):
            node = node[rest % _WIDTH]
            rest = rest >> _BITS
        return node.get(key)

    def put(self, key: K, value: V) -> SharedMap[K, V]:
        """The map in which ``key`` has this value."""
        return SharedMap(_put(self._root, key, value, 0))


def _put(node: _TrieNode, key: Hashable, value: object, shift: int) -> _TrieNode:
    if isinstance(node, list):
        place = (hash(key) >> shift) % _WIDTH
        node = [*node]
        node[place] = _put(node[place], key, value, shift + _BITS)
        return node
    node = {**node, key: value}
    if len(node) <= _WIDTH or shift >= _HASH_BITS:
        return node
    leaves: list[Any] = [{} for _ in range(_WIDTH)]
    for each, held in node.items():
        leaves[(hash(each) >> shift) % _WIDTH][each] = held
    return leaves
