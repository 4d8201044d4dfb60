"""Symmetry reduction: of the states that differ only by a renaming, one is explored.

If a system behaves the same under every renaming in a group, a state represents all its renamings,
its *orbit* (C. N. Ip and D. L. Dill, "Better Verification through Symmetry", 1996). The explorer
stores the canonical representative of each orbit.

Symmetry is verified, not assumed. Whenever a step is computed, so is each of its distinct images,
and the results must be each other's images. This takes no more calls of the node than an
exploration without symmetry reduction.

Tables hold the images under *generators* only, and each renaming is a *word* of generators. In a
small group, every renaming is a generator, so that an image is one lookup (`rows.least_image`). In
a large group, the generators are the transversals of a stabilizer chain (C. C. Sims, "Computational
Methods in the Study of Permutation Groups", 1970). For seven nodes and two values, these are the
identity and 22 transpositions, in the place of 10,080 renamings; `labelling` finds representatives.
"""

import zlib
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from model_check.kernel.engine.compiled import UNKNOWN, Int32s, Int64s
from model_check.kernel.engine.layout import GroupTables
from model_check.kernel.explore import AsymmetryError
from spec.property_forms import Renaming

FEW_RENAMINGS = 24
"""Up to this many images, Python compares them faster than numpy."""
LARGEST_SMALL_GROUP = 240
"""The renamings of five nodes and two values. Tables of all images grow with the square of this."""

_NOT_CLOSED = "the renamings are not closed under composition"
_NO_IDENTITY = "the identity renaming changes a value"
_TWO_IMAGES = "a value has two different images under the same renaming"


class RenamingGroup:
    """A group of renamings, which begins with the identity. Without renamings, it is trivial.

    Raises:
        AsymmetryError: if the first renaming is not the identity, one is not a bijection or given
            twice, or the renamings are not closed under composition.
    """

    def __init__(
        self,
        nodes: int,
        renamings: Iterable[Renaming] = (),
        check_deadline: Callable[[], None] = lambda: None,
    ) -> None:
        """``check_deadline`` is called regularly, and may raise an exception to stop."""
        self.renamings = tuple(renamings) or (Renaming(tuple(range(1, nodes + 1))),)
        self.is_large = len(self) > LARGEST_SMALL_GROUP
        points = _permutations(self.renamings, nodes)
        if self.is_large:  # see `GroupTables.blocks`
            order = np.argsort(_keys(np.argsort(points)))
            self.renamings = tuple(self[each] for each in order.tolist())
            points = points[order]
        self.checksum = zlib.crc32(points.tobytes())
        levels = _transversals(points) if self.is_large else [list(range(len(self)))]
        generators = sorted({each for level in levels for each in level})
        self.generators = tuple(self[each] for each in generators)
        """The first is the identity."""
        self.levels = [[generators.index(each) for each in level] for level in levels]
        """The generators, grouped so that each renaming is a unique product of one from each level,
        applied in order."""
        numbers_of = _numbering(points, check_deadline)
        self.appended = np.array([numbers_of(points[each][points]) for each in generators])
        """By generator and renaming: the renaming, followed by the generator."""
        self.prepended = np.array([numbers_of(points[:, points[each]]) for each in generators])
        """By generator and renaming: the generator, followed by the renaming."""
        self.products = np.zeros(1, np.int64)
        """The renaming for each choice of generators. That of the first level varies fastest."""
        for level in self.levels:
            self.products = self.appended[level][:, self.products].ravel()
        if len(self.products) != len(self):
            raise AsymmetryError(_NOT_CLOSED)
        self.origins: Int64s = np.argsort(points[:, :nodes])
        """By renaming and node, both from 0: the node that gets this node's name."""
        # By renaming and k: whether it keeps the names of the first k + 1 nodes.
        fixes = np.logical_and.accumulate(self.origins == np.arange(nodes), axis=1)
        blocks = np.array([len(self), *fixes.sum(axis=0)], np.int64)
        self.tables = GroupTables(self.origins, self._words(), blocks, _swaps(points, nodes))

    def __len__(self) -> int:
        return len(self.renamings)

    def __getitem__(self, number: int) -> Renaming:
        return self.renamings[number]

    def word(self, renaming: int) -> list[int]:
        """The generators that a renaming consists of, in the order in which they are applied."""
        return [each for each in self.tables.words[renaming].tolist() if each]

    def images(self, rename: Callable[[int, int], int]) -> Images:
        """The images of numbered values. ``rename`` computes that of a value by a generator."""
        return Images(self, rename)

    def orbit(self, value: int, images: list[int]) -> dict[int, list[int]]:
        """In a small group: the images of each of the ``images`` of ``value``.

        Raises:
            AsymmetryError: if they contradict each other.
        """
        if images[0] != value:
            raise AsymmetryError(_NO_IDENTITY)
        rows = np.array(images)[self.appended.T].tolist()
        orbit = dict(zip(images, rows, strict=True))
        if len(orbit) < len(rows) and [orbit[each] for each in images] != rows:
            raise AsymmetryError(_TWO_IMAGES)
        return orbit

    def representatives(self, *images: Int32s) -> list[int]:
        """The first renaming for each distinct combination of ``images``, which are indexed by
        renaming. For example, [7, 7, 8, 8] and [1, 1, 1, 2] give [0, 2, 3]."""
        return self.classes(*images)[0]

    def classes(self, *images: Int32s) -> tuple[list[int], Int64s]:
        """The `representatives`, and by renaming the position of the one with the same images."""
        if len(self) <= FEW_RENAMINGS:
            rows = list(zip(*(each.tolist() for each in images), strict=True))
            places = {row: place for place, row in enumerate(dict.fromkeys(rows))}
            return [*map(rows.index, places)], np.array([places[row] for row in rows], np.int64)
        # Combine the images of each renaming into one number, digit by digit. Before that would
        # overflow, replace the numbers so far by their ranks.
        keys = np.zeros(len(self), np.int64)
        bound = 1
        for each in images:
            radix = int(each.max()) + 1
            if bound * radix >= 1 << 63:
                keys = np.unique(keys, return_inverse=True)[1]
                bound = len(self)
            keys = keys * radix + each
            bound = bound * radix
        _, first, inverse = np.unique(keys, return_index=True, return_inverse=True)
        order = first.argsort()
        return first[order].tolist(), order.argsort()[inverse]

    def _words(self) -> Int32s:
        """`GroupTables.words`. Generator 0 is the identity, so it is moved to the end of a word."""
        words = np.zeros((len(self), len(self.levels) + 1), np.int32)
        choices = np.arange(len(self))
        for column, level in enumerate(self.levels):
            choices, choice = np.divmod(choices, len(level))
            words[self.products, column] = np.array(level)[choice]
        return np.take_along_axis(words, np.argsort(words == 0, kind="stable"), axis=1)


class _Member(NamedTuple):
    """A value in its orbit."""

    orbit: Int32s
    """By renaming: the image of the value by which the orbit was found."""
    renaming: int
    """A renaming that turns that value into this one."""
    by_generator: list[int]
    node_classes: Int64s
    """By node: the least node that it can be renamed to without changing the orbit's first
    value."""


class Images:
    """The images of numbered values. They are computed and stored once for each orbit."""

    def __init__(self, group: RenamingGroup, rename: Callable[[int, int], int]) -> None:
        self._group = group
        self._rename = rename
        self._members: dict[int, _Member] = {}

    def __getitem__(self, value: int) -> Int32s:
        """The image of ``value`` under each renaming."""
        member = self._member(value)
        images = member.orbit
        # In a small group, every renaming is a generator.
        word = self._group.word(member.renaming) if self._group.is_large else [member.renaming]
        for generator in word:
            images = images[self._group.prepended[generator]]
        return images

    def by_generator(self, value: int) -> list[int]:
        """The image of ``value`` under each generator."""
        return (self._members.get(value) or self._member(value)).by_generator

    def colours(self, value: int) -> Int64s:
        """By node: a number for the part that the node has in ``value``.

        Two pairs of a value and a node have the same colour exactly if a renaming turns one into
        the other.
        """
        member = self._member(value)
        classes: Int64s = member.node_classes[self._group.origins[member.renaming]]
        return int(member.orbit[0]) * len(classes) + classes

    def enter(self, images: Int32s) -> None:
        """Enter the images of one value, and with them those of all values in its orbit.

        Raises:
            AsymmetryError: if they contradict each other, or images that were entered before.
        """
        if int(images[0]) in self._members:
            if not np.array_equal(self[int(images[0])], images):
                raise AsymmetryError(_TWO_IMAGES)
            return
        # The images of an image follow by composition. So the group acts correctly on the numbers
        # even if the node would rename an image wrongly.
        first, inverse = self._group.classes(images)
        values = images[first]
        further = images[self._group.appended]
        by_generator = further[:, first]
        is_new = self._members.keys().isdisjoint(values.tolist())
        if not is_new or not np.array_equal(by_generator.take(inverse, axis=1), further):
            raise AsymmetryError(_TWO_IMAGES)
        classes = self._group.origins[images == images[0]].min(axis=0)
        members = zip(values.tolist(), first, by_generator.T.tolist(), strict=True)
        for value, renaming, row in members:
            self._members[value] = _Member(images, renaming, row, classes)

    def _member(self, value: int) -> _Member:
        if value not in self._members:
            # Apply the generators level by level, and rename each distinct value only once.
            found = np.array([value], np.int32)
            for level in self._group.levels:
                is_one = len(found) == 1
                distinct, inverse = (
                    (found, [0]) if is_one else np.unique(found, return_inverse=True)
                )
                renamed = [[self._rename(each, by) for each in distinct.tolist()] for by in level]
                if renamed[0] != distinct.tolist():
                    raise AsymmetryError(_NO_IDENTITY)
                found = np.array(renamed, np.int32)[:, inverse].ravel()
            images = np.empty_like(found)
            images[self._group.products] = found
            self.enter(images)
        return self._members[value]


def mapped(function: Callable[[int], int], values: Int32s) -> Int32s:
    """``function`` of each of ``values``. It is called once for equal ones."""
    distinct, inverse = np.unique(values, return_inverse=True)
    return np.array([function(each) for each in distinct.tolist()], np.int32)[inverse]


def _permutations(renamings: Sequence[Renaming], nodes: int) -> Int64s:
    """By renaming and point: the image. The *points* are the nodes from 0, and then the values."""
    names = list(range(1, nodes + 1))
    by_values = {renaming.values: renaming for renaming in renamings}
    values = list(dict.fromkeys(old for pairs in by_values for old, _ in pairs))
    tails = {
        pairs: tuple(nodes + 1 + values.index(renaming.value(each)) for each in values)
        for pairs, renaming in by_values.items()
        if len(dict(pairs)) == len(pairs) and dict(pairs).keys() == {new for _, new in pairs}
    }
    for renaming in renamings:
        if sorted(renaming.nodes) != names or renaming.values not in tails:
            raise AsymmetryError(f"{renaming} is not a bijection")
    rows = [renaming.nodes + tails[renaming.values] for renaming in renamings]
    if list(rows[0]) != sorted(rows[0]):
        raise AsymmetryError("the first renaming must be the identity")
    if len(set(rows)) < len(rows):
        raise AsymmetryError("no renaming may be given twice")
    return np.array(rows, np.int64) - 1


def _keys(points: Int64s) -> npt.NDArray[np.str_]:
    """Each permutation as one string, so that numpy can sort and search them."""
    return np.ascontiguousarray(points + 1, np.uint32).view(f"U{points.shape[1]}").ravel()


def _numbering(points: Int64s, check_deadline: Callable[[], None]) -> Callable[[Int64s], Int64s]:
    """The function that finds the numbers of permutations in ``points``."""
    order = np.argsort(_keys(points))
    known = _keys(points[order])

    def numbers_of(wanted: Int64s) -> Int64s:
        check_deadline()
        numbers: Int64s = order[np.searchsorted(known, _keys(wanted)) % len(known)]
        if not np.array_equal(points[numbers], wanted):
            raise AsymmetryError(_NOT_CLOSED)
        return numbers

    return numbers_of


def _transversals(points: Int64s) -> list[list[int]]:
    """For each point, from the last: of the renamings that fix all points before it, one for each
    image of the point. It is the one that moves the fewest points: if possible, a transposition."""
    moved = (points != np.arange(points.shape[1])).sum(axis=1)
    stabilizer = np.argsort(moved, kind="stable")
    levels = []
    for point in range(points.shape[1]):
        _, first = np.unique(points[stabilizer, point], return_index=True)
        if len(first) > 1:
            levels.append(stabilizer[first].tolist())
        stabilizer = stabilizer[points[stabilizer, point] == point]
    return levels[::-1]


def _swaps(points: Int64s, nodes: int) -> Int64s:
    """See `GroupTables.swaps`."""
    swaps = np.full((nodes, nodes), UNKNOWN, np.int64)
    moved = points != np.arange(points.shape[1])
    for renaming in np.flatnonzero((moved.sum(axis=1) == 2) & moved[:, :nodes].any(axis=1)):
        one, other = np.flatnonzero(moved[renaming])
        swaps[one, other] = swaps[other, one] = renaming
    return swaps
