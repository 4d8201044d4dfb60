"""Answers each request of the *explorer*, in which a reader steps through a Raft run in a browser.

The same code runs behind a local web server, and inside the reader's browser. An *address* is a
URL's query, with the cluster, the run and the position in it. A *move* is one action of the run,
such as ``timeout-1``.

A request is an address, and any of these, in this order:

===============  ================================================================
``open=NAME``    the address of a scenario, a finding, a mutant or a rule
``do=MOVES``     these moves, at the position
``path=MOVES``   these moves, from the beginning: a position on any branch
``search=``      the moves to the nearest moment that reaches ``goal=NAME``
``copy=FORM``    also show the run in this form
===============  ================================================================
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cache
from http import HTTPStatus
from typing import NamedTuple
from urllib.parse import parse_qsl, urlencode

from model_check.explorer.address import (
    MOST_MOVES,
    OPTIONS,
    SWITCH,
    ClusterAddress,
    RunAddress,
    parse_address,
)
from model_check.explorer.empty_runs import why_empty
from model_check.explorer.exports import exports
from model_check.explorer.moves import AddressError, Moves, parse_moves, write_moves
from model_check.explorer.page import RunPage
from model_check.explorer.recordings import finding_files, read_recording
from model_check.explorer.run import LivePosition, SubjectAction, beginning, moves_for
from model_check.explorer.scenarios import SCENARIOS
from model_check.explorer.search import MOST_SECONDS, VIOLATION, nearest
from model_check.explorer.subjects import ExploredSubject, core_subject, subject_without
from model_check.explorer.traces import TracedRun, traced_run
from model_check.explorer.watched_files import WatchedFiles
from model_check.kernel.contracts import ContractError
from model_check.kernel.means import EngineName
from model_check.pages.environment import environment
from model_check.raft.additions import usual_size
from model_check.raft.mutants.catalogue import ALL_MUTANTS, breaking
from model_check.raft.named_core import NamedCore
from model_check.raft.runs.stored import kept_actions
from model_check.raft.setup import Setup
from model_check.raft.variants import additions_of
from model_check.stepped.describe import SERVER_NAMES
from model_check.stepped.protocol.process import AdapterFailed
from model_check.trace.check import check_trace
from model_check.trace.files import read_trace
from spec.monitor.profiles import Profile
from spec.rules import RULES_BY_ID

_VERBS = frozenset({"open", "do", "path", "search", "goal", "copy"})


class PageAnswer(NamedTuple):
    """A page, or the part of it that depends on the address."""

    status: HTTPStatus
    html: str


class ExplorerPages:
    """All pages of an explorer."""

    def __init__(
        self,
        engine: EngineName = "compiled",
        site: str | None = None,
        given: Mapping[str, ExploredSubject | TracedRun] | None = None,
        arguments: Sequence[str] = (),
        own: NamedCore | None = None,
        profile: Profile | None = None,
    ) -> None:
        """``given`` holds the adapter or trace that these ``arguments`` of the command name.

        ``own`` is what the user has named on the command line, or in the file that it opens. No
        other code of theirs is imported, whatever an address names. ``profile`` is for any core.
        """
        self._engine = engine
        self._given = given or {}
        self._arguments = arguments
        self._own = own if own and own.is_own else None
        self._profile = profile
        self.inputs = WatchedFiles()
        """The files from which the pages are made. Each page names those that have changed."""
        self._remarks: dict[tuple[ClusterAddress, Moves], str] = {}
        self.templates = environment(__package__, site=site)
        # Also on the site, a rule opens on the page, so that the reader keeps the run in sight.
        self.templates.filters |= {"moves": write_moves, "rule_href": "#{}".format}
        self.templates.globals |= {
            "engine": engine,
            "findings": finding_files(),
            "most_seconds": MOST_SECONDS,
            "mutants": ALL_MUTANTS,
            "options": OPTIONS,
            "own": self._own or NamedCore(),
            "scenarios": SCENARIOS,
            "switch": SWITCH,
        }

    def answer(self, query: str, is_part: bool = False) -> PageAnswer:
        """The page that ``query`` asks for, or one that says why there is none."""
        error = self.templates.get_template("error.html.j2")
        try:
            status, part = HTTPStatus.OK, self.part(query)
        except AddressError as wrong:
            status, part = HTTPStatus.NOT_FOUND, error.render(title="No such run", error=wrong)
        except AdapterFailed as failed:
            status = HTTPStatus.BAD_GATEWAY
            part = error.render(title="The adapter failed", error=failed)
        except ContractError as broken:
            status = HTTPStatus.BAD_GATEWAY
            part = error.render(title="Your code cannot be checked", error=broken)
        whole = self.templates.get_template("explorer.html.j2")
        return PageAnswer(status, part if is_part else whole.render(part=part, script="explorer"))

    def part(self, query: str) -> str:
        """Return the part of the page that depends on the request.

        Raises:
            AddressError: if it leads nowhere.
            AdapterFailed: if the adapter is at fault.
        """
        address, note = self.requested(query)
        page = self.page(address)
        asked = dict(parse_qsl(query, keep_blank_values=True))
        named = address.cluster.named_core
        arguments = [*(named.arguments if named.is_own else ()), *self._arguments]
        forms = exports(address, page.positions[: page.at + 1], arguments)
        if (form := asked.get("copy")) is not None and form not in forms:
            raise AddressError(f"this run can be copied as {', '.join(forms)}, not as {form!r}")
        remark = self._remarks.get((address.cluster, address.run))
        with SERVER_NAMES.set(page.trace.names if page.trace else ()):
            return self.templates.get_template("position.html.j2").render(
                page=page,
                remarks=[*why_empty(address), *filter(None, (remark, note))],
                goal=asked.get("goal", VIOLATION),
                forms=forms,
                form=form,
                changed=self.inputs.changed(),
            )

    def requested(self, query: str) -> tuple[RunAddress, str]:
        """Return the address to which a request leads, and the note of its search, if it has one.

        Raises:
            AddressError: if it leads nowhere.
        """
        pairs = parse_qsl(query, keep_blank_values=True)
        asked = {name: value for name, value in pairs if name in _VERBS}
        opened = self.opened(asked["open"]).pairs() if "open" in asked else []
        address = parse_address(urlencode([it for it in (*opened, *pairs) if it[0] not in _VERBS]))
        if "do" in asked:
            address = address.then(*parse_moves(asked["do"]))
        elif "path" in asked:
            address = replace(address, at=0).then(*parse_moves(asked["path"]))
        if "search" in asked and isinstance(here := self.page(address).here, LivePosition):
            moves, note = nearest(here, asked.get("goal", VIOLATION), self._engine)
            return address.then(*moves), note
        return address, ""

    def remark_on(self, address: RunAddress, text: str) -> None:
        """Show ``text`` on each page of the run of ``address``."""
        self._remarks[address.cluster, address.run] = text

    def page(self, address: RunAddress) -> RunPage:
        """The contents of the page of ``address``.

        Raises:
            AddressError: if it names no run.
        """
        return RunPage(address, self._source(address.cluster))

    def opened(self, name: str) -> RunAddress:
        """The address of a scenario or a finding, or of the kept run of a mutant or a rule.

        Raises:
            AddressError: if there is none of that name.
        """
        if name in SCENARIOS:
            return SCENARIOS[name].address()
        if name in ALL_MUTANTS:
            return self.address_of(ClusterAddress(mutant=name), kept_actions(name))
        # Safety holds without such a rule, so a mutant that breaks it is opened, if there is one.
        if name in RULES_BY_ID and RULES_BY_ID[name].serves_liveness:
            mutant = next(iter(breaking(RULES_BY_ID[name])), "")
            return replace(self.opened(mutant) if mutant else RunAddress(), rule=name)
        if name in RULES_BY_ID:
            return self.address_of(ClusterAddress(without=name), kept_actions(name))
        if name not in finding_files():
            raise AddressError(f"there is no scenario, mutant, rule or finding {name!r}")
        return self.address_of(ClusterAddress(of=name), _finding(name)[1])

    def address_of(self, cluster: ClusterAddress, actions: Sequence[SubjectAction]) -> RunAddress:
        """The address of the end of a run; for a trace, that of its violation.

        Raises:
            AddressError: if one of the actions is not possible.
        """
        source = self._source(cluster)
        if isinstance(source, TracedRun):
            return RunAddress(cluster=cluster, at=source.first_shown)
        # One move too many is enough for the address to be refused.
        moves = moves_for(beginning(source), actions[: MOST_MOVES + 1])
        return RunAddress(cluster=cluster, run=moves)

    def _source(self, cluster: ClusterAddress) -> ExploredSubject | TracedRun:
        if cluster.without:
            return subject_without(cluster.without)
        # The address names the user's own code, a core or a mutant from outside the catalogue.
        if (named := cluster.named_core).is_own:
            if named != self._own:
                raise AddressError(
                    f"this is a run of {named}. An address cannot make the explorer run code: if "
                    f"you trust that code, start raft-ref explore with {named.option}"
                )
            return core_subject(_own_setup(cluster), self._profile)
        if not cluster.of:
            return core_subject(cluster.setup(), self._profile)
        if cluster.of in self._given:
            return self._given[cluster.of]
        if cluster.of in finding_files():
            return _finding(cluster.of)[0]
        raise AddressError(f"{cluster.of!r} is no finding, and was not given to raft-ref explore")


def _own_setup(cluster: ClusterAddress) -> Setup:
    """The setup of ``cluster`` with the user's code, whose variant may choose the servers."""
    named = cluster.named_core
    sizes = additions_of(named).stated.sizes
    if sizes and "servers" not in dict(cluster.options):
        cluster = replace(cluster, options=(("servers", str(usual_size(sizes))), *cluster.options))
    try:
        return replace(cluster.setup(), core=named.core, mutant=named.mutant)
    except ValueError as error:  # the variant does not support the options
        raise AddressError(str(error)) from None


@cache
def _finding(name: str) -> tuple[ExploredSubject | TracedRun, Sequence[SubjectAction]]:
    path = finding_files()[name]
    if path.suffix != ".json":
        return traced_run(check_trace(read_trace([path], "raft-ref"))), ()
    subject, schedule = read_recording(path)
    return replace(subject, name=f"{subject.name}, as recorded for {name}"), schedule.actions
