"""Sets of vectors of link contents, as multi-valued decision diagrams.

A diagram has one *level* for each link. A vertex has arcs to vertices of later levels, each
labelled with a set of contents of its link. A vector is in the set if it labels a path to
`ALL_IDLE`. The form is canonical, so equal sets have the same number:

- the labels of a vertex are disjoint and not empty, and its arcs have distinct targets;
- no arc leads to `NO_VECTORS`;
- a vertex whose only label is `IDLE` is left out, so links that are not used cost nothing.

Libraries for binary decision diagrams want their variables and relations encoded in bits. Here the
contents of a link and their changes are only discovered during the search.
"""

from collections.abc import Callable, Iterable, Sequence

from model_check.kernel.interning import Memo, Numbering
from model_check.kernel.symbolic.links import IDLE, UNCHANGED, ContentSet, LinkChange, LinkContents

type Vectors = int
"""A set of vectors: the number of the first vertex of its diagram."""
NO_VECTORS: Vectors = 0
ALL_IDLE: Vectors = 1

type Relation = int
"""The id of a step's effect on the network: one `LinkChange` for each link."""
IDENTITY: Relation = 0

type Arcs = tuple[tuple[Vectors, ContentSet], ...]

CHECK_INTERVAL = 4096
"""New vertices between two checks of the budget."""


class DecisionDiagrams:
    """All diagrams over ``links``. ``check_budget`` is called regularly, and may raise an exception
    to stop."""

    def __init__(self, links: Sequence[LinkContents], check_budget: Callable[[], None]) -> None:
        self.links = links
        self._check_budget = check_budget
        # By number: the level and the arcs. The first two are `NO_VECTORS` and `ALL_IDLE`.
        self._vertices: list[tuple[int, Arcs]] = [(len(links), ())] * 2
        self._numbers: dict[tuple[int, Arcs], Vectors] = {}
        self._relations: Numbering[tuple[int, LinkChange, Relation]] = Numbering()
        """The first level that changes, its change, and the relation for later levels."""
        self._relations.number((len(links), UNCHANGED, IDENTITY))
        self._unions = Memo(self._compute_union)
        self._images = Memo(self._compute_image)
        self._closures = Memo(self._compute_closure)
        self._by_level = Memo(self._split)
        self.sizes = Memo(self._compute_size)
        """By set: the number of its vectors."""
        self.actions = Memo(self._compute_actions)
        """By set: how often its vectors enable the delivery of each message, and a `links.LOSS`."""

    def __len__(self) -> int:
        """The number of vertices, with those that are no longer in use."""
        return len(self._numbers)

    def relation(self, changes: Sequence[LinkChange]) -> Relation:
        """The relation that has this change for each link."""
        relation = IDENTITY
        for level, change in reversed(list(enumerate(changes))):
            if change != UNCHANGED:
                relation = self._relations.number((level, change, relation))
        return relation

    def changes(self, relation: Relation) -> list[LinkChange]:
        """The change that ``relation`` has for each link."""
        changes = [UNCHANGED] * len(self.links)
        while relation != IDENTITY:
            level, change, relation = self._relations[relation]
            changes[level] = change
        return changes

    def union(self, one: Vectors, other: Vectors) -> Vectors:
        """The vectors that are in either set."""
        if one == other or not one or not other:
            return one or other
        return self._unions[(one, other) if one < other else (other, one)]

    def image(self, relation: Relation, vectors: Vectors) -> Vectors:
        """The vectors to which ``relation`` leads, with any losses on the links that it changes."""
        return self._images[relation, vectors] if relation and vectors else vectors

    def closure(self, relations: frozenset[Relation], vectors: Vectors) -> Vectors:
        """The least set that contains ``vectors`` and its own image under each of ``relations``.

        It is computed by *saturation*, later levels first, which keeps intermediate diagrams small
        (G. Ciardo, G. Luettgen and R. Siminiceanu, "Saturation: An Efficient Iteration Strategy for
        Symbolic State-Space Generation", 2001).
        """
        return self._closures[relations, vectors] if relations and vectors else vectors

    def in_use(self, roots: Iterable[Vectors]) -> set[Vectors]:
        """The vertices of these diagrams."""
        found = {NO_VECTORS, ALL_IDLE}
        new = set(roots)
        while new := new - found:
            found |= new
            new = {target for each in new for target, _ in self._vertices[each][1]}
        return found - {NO_VECTORS, ALL_IDLE}

    def collect(self, roots: Sequence[Vectors]) -> list[Vectors]:
        """Free all but these diagrams, and return their new numbers. All others become invalid."""
        kept = [(each, *self._vertices[each]) for each in sorted(self.in_use(roots))]
        for table in (self._numbers, self._unions, self._images, self._closures):
            table.clear()
        self.sizes.clear()
        self.actions.clear()
        for link in self.links:
            link.images.clear()
            link.actions.clear()
        del self._vertices[2:]
        renumbered = {NO_VECTORS: NO_VECTORS, ALL_IDLE: ALL_IDLE}
        for number, level, arcs in kept:  # a vertex is younger than its targets
            renumbered[number] = self._vertex(level, {renumbered[to]: label for to, label in arcs})
        return [renumbered[root] for root in roots]

    # --- vertices ----------------------------------------------------------------------------

    def _vertex(self, level: int, labels: dict[Vectors, ContentSet]) -> Vectors:
        if not labels:
            return NO_VECTORS
        arcs = tuple(sorted(labels.items()))
        if len(arcs) == 1 and arcs[0][1] == IDLE:
            return arcs[0][0]
        vertex = (level, arcs)
        new = len(self._vertices)
        number = self._numbers.setdefault(vertex, new)
        if number == new:
            self._vertices.append(vertex)
            if new % CHECK_INTERVAL == 0:
                self._check_budget()
        return number

    def _seen_from(self, level: int, vectors: Vectors) -> tuple[int, Arcs]:
        """The level and arcs of a diagram's root. If the root is at a later level than ``level``,
        the omitted idle vertex of ``level`` is returned instead."""
        vertex = self._vertices[vectors]
        return vertex if vertex[0] <= level else (level, ((vectors, IDLE),))

    def _with_arc(
        self, labels: dict[Vectors, ContentSet], target: Vectors, label: ContentSet
    ) -> dict[Vectors, ContentSet]:
        """``labels`` with one more arc, split so that labels stay disjoint.

        For example, adding {b, c} -> Y to {a, b} -> X gives {a} -> X, {b} -> union(X, Y) and {c} ->
        Y.
        """
        merged: dict[Vectors, ContentSet] = {}
        for other, its_label in labels.items():
            if shared := its_label & label:
                both = self.union(target, other)
                merged[both] = merged.get(both, 0) | shared
                label ^= shared
            if shared != its_label:
                merged[other] = merged.get(other, 0) | its_label ^ shared
        if label:
            merged[target] = merged.get(target, 0) | label
        return merged

    # --- operations, each computed once ------------------------------------------------------

    def _compute_union(self, key: tuple[Vectors, Vectors]) -> Vectors:
        one, other = key
        level, arcs = self._seen_from(self._vertices[other][0], one)
        labels = dict(arcs)
        for target, label in self._seen_from(level, other)[1]:
            labels = self._with_arc(labels, target, label)
        return self._vertex(level, labels)

    def _compute_image(self, key: tuple[Relation, Vectors]) -> Vectors:
        relation, vectors = key
        first, change, later = self._relations[relation]
        level, arcs = self._seen_from(first, vectors)
        labels: dict[Vectors, ContentSet] = {}
        if level < first:
            for target, label in arcs:
                if image := self._images[relation, target]:
                    labels[image] = labels.get(image, 0) | label
        else:
            images = self.links[level].images
            for target, label in arcs:
                if (changed := images[change, label]) and (image := self.image(later, target)):
                    labels = self._with_arc(labels, image, changed)
        return self._vertex(level, labels)

    def _split(
        self, relations: frozenset[Relation]
    ) -> tuple[int, list[Relation], frozenset[Relation]]:
        """The first level that any of ``relations`` changes, those that do, and the others."""
        first = min(self._relations[each][0] for each in relations)
        here = sorted(each for each in relations if self._relations[each][0] == first)
        return first, here, relations.difference(here, [IDENTITY])

    def _compute_closure(self, key: tuple[frozenset[Relation], Vectors]) -> Vectors:
        relations, vectors = key
        first, here, later = self._by_level[relations]
        if first == len(self.links):
            return vectors
        level, arcs = self._seen_from(first, vectors)
        if level < first:
            here = []
            later = relations
        labels: dict[Vectors, ContentSet] = {}
        for target, label in arcs:
            closed = self.closure(later, target)
            labels[closed] = labels.get(closed, 0) | label
        # All targets are closed under the later relations, and so is a union of them.
        images = self.links[level].images
        done = dict[Vectors, ContentSet]()
        # Apply this level's relations to the contents that are new, until none is.
        while new := [(to, rest) for to, its in labels.items() if (rest := its & ~done.get(to, 0))]:
            done = labels
            for relation in here:
                _, change, of_later = self._relations[relation]
                for target, label in new:
                    changed = images[change, label]
                    if changed and (image := self.image(of_later, target)):
                        labels = self._with_arc(labels, self.closure(later, image), changed)
        return self._vertex(level, labels)

    def _compute_size(self, vectors: Vectors) -> int:
        if vectors == ALL_IDLE:
            return 1
        _, arcs = self._vertices[vectors]
        return sum(label.bit_count() * self.sizes[target] for target, label in arcs)

    def _compute_actions(self, vectors: Vectors) -> dict[int, int]:
        level, arcs = self._vertices[vectors]
        counts: dict[int, int] = {}
        for target, label in arcs:
            # An action of this link counts for each vector of the later links, and an action of a
            # later link for each content of this one.
            here = self.links[level].actions[label], self.sizes[target]
            for part, times in (here, (self.actions[target], label.bit_count())):
                for action, count in part.items():
                    counts[action] = counts.get(action, 0) + count * times
        return counts
