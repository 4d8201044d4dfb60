"""The URL of a page in the *explorer*, in which a reader steps through a Raft run in a browser.

This *address* holds all that the page shows: a cluster, a run, a position in that run, and the
view. So the server keeps no state, and a link shares a run. The *core* is raft-ref's own Raft, and
a *mutant* is the core with a planted bug.

An example is ``servers=5&window=2&run=timeout-1.deliver-1.deliver-5&at=2``. The bounds have the
names of the options of ``raft-ref check``.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, urlencode

from model_check.explorer.moves import AddressError, Move, Moves, parse_moves, write_moves
from model_check.kernel.option import Option, options_of
from model_check.raft.age import ClusterAge
from model_check.raft.bounds import OF_THE_CORE, Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.named_core import NamedCore
from spec.properties import PROPERTY_NAMES
from spec.rules import RULES_BY_ID

MOST_SERVERS = 9
MOST_MOVES = 1000
MOST_IN_BRANCHES = 20_000
"""Limits, so that no address keeps the program busy. The last counts the moves of all branches."""

UNBOUNDED = Bounds(
    max_term=10**20,
    max_log=10**20,
    values=99,
    max_writes=10**9,
    max_rounds=10**9,
    restarts=True,
    redirects=True,
)
_OF_SERVERS = (*OF_THE_CORE, "voters")
_OF_BOUNDS = ("servers", "max_term", "max_log", *_OF_SERVERS, "clocks")
_OF_NETWORK = ("network", "max_in_flight", "loss")
_OF_AGE = {
    "initial_term": Option(least=1, help="The term in which all servers begin."),
    "initial_index": Option(least=0, help="All servers begin with a snapshot up to this index."),
}
"""The options for a cluster that begins at a high term or index, as if it had run for long."""
OPTIONS = {
    **{name: options_of(Bounds)[name] for name in _OF_BOUNDS},
    **{name: options_of(Setup)[name] for name in _OF_NETWORK},
    **_OF_AGE,
    "any_events": Option(
        help="The run may have events for which there is no button, as a saved run may: a leader's "
        "election timeout, say."
    ),
}
"""The options that an address may set."""
SWITCH = {"on": True, "off": False}
VIEWS = {
    "next": "What can happen",
    "run": "The run",
    "checks": "Properties and rules",
    "detail": "In detail",
    "copy": "Copy",
}
"""The title of each view. A page shows one view below the picture."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterAddress:
    """The part of an address that says which servers there are. By default, they run the core.

    Raises:
        AddressError: if there is no such cluster.
    """

    core: str = ""
    mutant: str = ""
    """As the options of ``raft-ref check``. An address only names the user's code; see `setup`."""
    without: str = ""
    """A rule: the servers do anything that the other rules allow."""
    of: str = ""
    """The name of a finding; or ``adapter``, ``trace`` or ``wire`` for the command line's."""
    options: tuple[tuple[str, str], ...] = ()
    """The given `OPTIONS`, as names and values. Others are as the mutant needs, or unbounded."""

    def __post_init__(self) -> None:
        if self.core and self.mutant:
            raise AddressError("choose a core or a mutant: mutants change the reference core")
        if self.mutant and self.mutant not in ALL_MUTANTS and not self.named_core.is_own:
            raise AddressError(f"there is no mutant {self.mutant!r}")
        if self.without and self.without not in RULES_BY_ID:
            raise AddressError(f"there is no rule {self.without!r}")
        if self.without and RULES_BY_ID[self.without].serves_liveness:
            raise AddressError(f"safety does not need {self.without}: open a mutant that breaks it")
        if sum(map(bool, (self.core or self.mutant or self.options, self.without, self.of))) > 1:
            raise AddressError("'without' and 'of' each name a whole cluster: give nothing else")
        self.setup()

    @property
    def named_core(self) -> NamedCore:
        """The code that the servers run, unless `without` or `of` is given."""
        return NamedCore(self.core or None, self.mutant or None)

    def with_any_events(self) -> ClusterAddress:
        """Return this cluster, on which a run may also have events that no button offers."""
        return replace(self, options=(*self.options, ("any_events", "on")))

    def setup(self) -> Setup:
        """The bounds, the network, and a mutant of the catalogue.

        It leaves out the user's code, since a `Setup` imports that, and anyone can write addresses.
        """
        mutant = self.mutant if self.mutant in ALL_MUTANTS else None
        given: dict[str, Any] = {name: _value(name, text) for name, text in self.options}
        if (servers := given.get("servers", 0)) > MOST_SERVERS:
            raise AddressError(f"servers must be at most {MOST_SERVERS}, not {servers}")
        others = {name: given.pop(name) for name in (*_OF_NETWORK, "any_events") if name in given}
        term, index = (given.pop(name, 0) for name in _OF_AGE)
        age = ClusterAge(term=term or 1, index=index) if term or index else None
        # A mutant brings the cluster and the extensions that its bug needs, unless others are
        # given.
        if mutant:
            needed = ALL_MUTANTS[mutant].bounds
            given = {name: getattr(needed, name) for name in ("servers", *_OF_SERVERS)} | given
        given["learners"] = given.get("membership", "none") != "none"
        if given.get("voters") and not given["learners"]:
            raise AddressError("voters needs membership")
        try:
            bounds = replace(UNBOUNDED, **given)
            bounds.config(1)  # which refuses extensions that do not go together
            return Setup(bounds=bounds, properties=PROPERTY_NAMES, mutant=mutant, age=age, **others)
        except ValueError as error:
            raise AddressError(str(error)) from None


def cluster_of(setup: Setup) -> ClusterAddress:
    """The servers and the network of a check, without its limits on terms and logs."""

    def written(of: Setup) -> Iterator[tuple[str, str]]:
        for name in ("servers", *_OF_SERVERS, "clocks", *_OF_NETWORK):
            value = getattr(of if name in _OF_NETWORK else of.bounds, name)
            yield name, "on" if value is True else str(value or "off")
        if of.age is not None:
            yield from zip(_OF_AGE, map(str, (of.age.term, of.age.index)), strict=True)

    plain = ClusterAddress(core=setup.core or "", mutant=setup.mutant or "")
    default = set(written(plain.setup()))
    if setup.additions.stated.sizes:  # without the option, the variant would choose
        default.discard(("servers", str(setup.bounds.servers)))
    return replace(plain, options=tuple(each for each in written(setup) if each not in default))


def _value(name: str, text: str) -> object:
    declared = OPTIONS[name]
    if declared.least is not None:
        is_off = text == "off" and getattr(UNBOUNDED, name, 0) is None
        return None if is_off else parse_number(name, text)
    words: Mapping[str, object] = {each: each for each in declared.choices} or SWITCH
    if text not in words:
        raise AddressError(f"{name} must be one of {', '.join(words)}, not {text!r}")
    return words[text]


@dataclass(frozen=True, slots=True, kw_only=True)
class RunAddress:
    """The contents of a page.

    Raises:
        AddressError: if it has too many moves or branches, or there is no such view.
    """

    cluster: ClusterAddress = field(default_factory=ClusterAddress)
    scenario: str = ""
    """The scenario whose captions are shown, as long as the run follows it."""
    rule: str = ""
    """A rule that serves liveness, which the reader has asked to leave out; see `empty_runs`."""
    run: Moves = ()
    branches: tuple[Moves, ...] = ()
    """Other runs that the reader has left."""
    at: int | None = None
    """The number of actions that have been taken; None for all."""
    pin: int | None = None
    """The position that states are compared with; None for the one before."""
    only: int | None = None
    """The server whose actions alone are listed, and whose messages are all shown."""
    view: str = ""
    """One of `VIEWS`; by default, the first that the run has."""

    def __post_init__(self) -> None:
        if max(map(len, (self.run, *self.branches))) > MOST_MOVES:
            raise AddressError(f"a run has at most {MOST_MOVES} moves")
        if sum(map(len, self.branches)) > MOST_IN_BRANCHES:
            raise AddressError(
                f"all branches together have at most {MOST_IN_BRANCHES:,} moves: go back, and "
                f"keep only one under '{VIEWS['run']}'"
            )
        if self.rule and not (self.rule in RULES_BY_ID and RULES_BY_ID[self.rule].serves_liveness):
            raise AddressError(f"there is no rule {self.rule!r} that serves liveness")
        if self.view and self.view not in VIEWS:
            raise AddressError(f"view must be one of {', '.join(VIEWS)}, not {self.view!r}")

    @property
    def made(self) -> Moves:
        """The moves up to the position."""
        return self.run[: self.at]

    def then(self, *moves: Move) -> RunAddress:
        """Return the address after ``moves`` from this position. The old run becomes a branch.

        If the run or a branch already continues with ``moves``, it is followed instead. For
        example, in the run ``a.b.c`` at 1, ``b`` only moves to 2, while ``x`` gives the run ``a.x``
        with the branch ``a.b.c``.
        """
        made = (*self.made, *moves)
        runs = dict.fromkeys((self.run, *self.branches))
        run = next((each for each in runs if each[: len(made)] == made), made)
        # A run that is only a beginning of the new one is no branch.
        left = tuple(each for each in runs if run[: len(each)] != each)
        keeps_pin = run[: self.pin] == self.run[: self.pin]
        return replace(
            self,
            run=run,
            branches=left,
            at=None if run == made else len(made),
            pin=self.pin if keeps_pin else None,
        )

    def without_branches(self) -> RunAddress:
        """Return the address of this run alone."""
        return replace(self, branches=())

    def pairs(self) -> list[tuple[str, str]]:
        """Return the names and values of the query string, without defaults."""
        given = (
            *((name, getattr(self.cluster, name)) for name in _SUBJECTS),
            *self.cluster.options,
            ("scenario", self.scenario),
            ("rule", self.rule),
            ("run", write_moves(self.run)),
            *(("branch", write_moves(branch)) for branch in self.branches),
            *((name, getattr(self, name)) for name in _NUMBERS),
            ("view", self.view),
        )
        return [(name, str(value)) for name, value in given if value not in ("", None)]

    def __str__(self) -> str:
        """The address as a query string."""
        return urlencode(self.pairs())


_SUBJECTS = ("core", "mutant", "without", "of")
_NUMBERS = ("at", "pin", "only")


def parse_address(query: str) -> RunAddress:
    """The address that a query string gives. Of two values for a name, the later one counts.

    Raises:
        AddressError: if it is malformed.
    """
    pairs = parse_qsl(query, keep_blank_values=True)
    known = {*_SUBJECTS, *_NUMBERS, *OPTIONS, "scenario", "rule", "run", "branch", "view"}
    if unknown := dict(pairs).keys() - known:
        raise AddressError(f"an address has no part {min(unknown)!r}")
    given = {name: value for name, value in dict(pairs).items() if value}
    return RunAddress(
        cluster=ClusterAddress(
            options=tuple((name, given[name]) for name in OPTIONS if name in given),
            **{name: given.get(name, "") for name in _SUBJECTS},
        ),
        scenario=given.get("scenario", ""),
        rule=given.get("rule", ""),
        view=given.get("view", ""),
        run=parse_moves(given.get("run", "")),
        branches=tuple(parse_moves(value) for name, value in pairs if name == "branch" and value),
        **{name: parse_number(name, given[name]) for name in _NUMBERS if name in given},
    )


def parse_number(name: str, text: str) -> int:
    """The number that is given for ``name``.

    Raises:
        AddressError: if ``text`` is not a number.
    """
    if not text.isdecimal() or len(text) > (20 if name in _OF_AGE else 9):
        raise AddressError(f"{name} must be a number, not {text!r}")
    return int(text)


class BranchNode(NamedTuple):
    """A series of moves that some runs share, with a child for each continuation."""

    start: int
    moves: Moves
    """From the beginning of the runs; those from ``start`` on are this node's own."""
    children: tuple[BranchNode, ...]


def branch_tree(runs: Iterable[Moves], start: int = 0) -> tuple[BranchNode, ...]:
    """``runs``, which share their first ``start`` moves, as a forest."""
    groups: dict[Move, list[Moves]] = {}
    for run in sorted(runs):
        if len(run) > start:
            groups.setdefault(run[start], []).append(run)
    nodes = []
    for group in groups.values():
        # The runs are sorted, so all share what the first and the last share.
        first, last = group[0], group[-1]
        end = next((at for at, move in enumerate(first) if move != last[at]), len(first))
        nodes.append(BranchNode(start, first[:end], branch_tree(group, end)))
    return tuple(nodes)
