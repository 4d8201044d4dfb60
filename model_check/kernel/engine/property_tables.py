"""Evaluates the safety properties in Python, so that the compiled search can look their results up.

There are two kinds of question. A property on history keeps a *memory*, to which a step may add a
*fact*, such as "node 2 leads term 3": what is the new memory, and is it a violation? A property on
pairs compares a *view* of each of two nodes: are these two a violation? `tables` asks each question
once, by the numbers of the values. The answer has the *rank* of the violated property, if any.
"""

from collections.abc import Hashable

from model_check.kernel.contracts import ContractError
from model_check.kernel.engine.values import Alternatives, Number, Values
from model_check.kernel.explore import AsymmetryError


class PropertyTables[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
    """The answers of the monitor about the numbered ``values``.

    Raises:
        AsymmetryError: from any method, if a renaming changes the answer.
    """

    def __init__(self, values: Values[S, E, O, M, Q, H]) -> None:
        self._values = values
        self._monitor = values.system.monitor
        self._symmetric_pairs: set[tuple[Number, Number]] = set()

    def memory_after(self, memory: Number, step_fact: Number) -> Number:
        """``memory`` with one of `Values.step_facts` added."""
        fact, alternatives = self._values.step_facts[step_fact]
        if self._values.is_symmetric:
            self._require_symmetric(memory, alternatives)
        return self._remember(memory, fact)

    def _require_symmetric(self, memory: Number, alternatives: Alternatives) -> None:
        """Raise `AsymmetryError` unless renaming commutes with adding these facts to ``memory``."""
        values = self._values
        after = [values.memory_images[self._remember(memory, fact)] for fact in alternatives]
        images = values.memory_images[memory]
        fact_images = values.alternative_images[values.alternatives.number(alternatives)]
        for renaming in values.group.representatives(images, fact_images, *after):
            image = int(images[renaming])
            facts = int(fact_images[renaming])
            memories = sorted(self._remember(image, fact) for fact in values.alternatives[facts])
            if memories != sorted(int(row[renaming]) for row in after):
                described = " or ".join(str(values.facts[fact]) for fact in alternatives)
                raise AsymmetryError(f"a renaming changes how the properties remember {described}")

    def pair_rank(self, view: Number, other: Number) -> int:
        """The rank of the violation by two nodes with these views."""
        rank = self._check_pair(view, other)
        if self._values.is_symmetric and (view, other) not in self._symmetric_pairs:
            ones = self._values.view_images[view]
            others = self._values.view_images[other]
            chosen = self._values.group.representatives(ones, others)
            images = list(zip(ones[chosen].tolist(), others[chosen].tolist(), strict=True))
            if {self._check_pair(*pair) for pair in images} != {rank}:
                views = self._values.views
                raise AsymmetryError(
                    f"a renaming changes how the properties compare {views[view]} and "
                    f"{views[other]}"
                )
            self._symmetric_pairs.update(images)
        return rank

    def _remember(self, memory: Number, fact: Number) -> Number:
        values = self._values
        original = values.facts[fact]
        after = self._monitor.remember(values.memories[memory], original)
        # Only `LIMITED` steps can be subtracted from the transitions: they share no entries.
        if self._monitor.exceeds_limit(after) and not self._monitor.is_limited(original):
            raise ContractError(
                f"is_limited is false of {original}, but it leads to {after}, for which "
                "exceeds_limit is true"
            )
        return values.memory(after)

    def _check_pair(self, view: Number, other: Number) -> int:
        node, node_view = self._values.views[view]
        other_node, other_view = self._values.views[other]
        violation = self._values.system.check_pair(node, node_view, other_node, other_view)
        return self._values.rank(violation)
