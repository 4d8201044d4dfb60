"""Subjects and small plans for the tests of `model_check.plan`."""

import json
import pickle
from concurrent.futures import Executor, Future
from dataclasses import replace
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest
from jsonschema import Draft202012Validator

from model_check.adequacy import OF_SEARCH
from model_check.plan.plan import SEARCHES, plan_of
from model_check.plan.results import SearchResult
from model_check.plan.search import PlannedSearch, SubjectKind
from model_check.plan.subject import Subject
from spec import formats
from spec.monitor.profiles import Profile
from tests.support.paths import PEERS

PLAIN = plan_of("core", "quick", frozenset())[:3]
TOY = PEERS / "toy/adapter.py"
REACHED = {milestone: 3 for needs in OF_SEARCH.values() for milestone in needs}


def search_named(kind: SubjectKind, name: str) -> PlannedSearch:
    return next(each for each in SEARCHES[kind] if each.name == name)


class Prepared(Subject[str]):
    """Each search gives the next of these fields of a result, or raises it."""

    kind = "core"
    is_reference = True
    events = features_to_exercise = frozenset()

    def __init__(self, *results: dict[str, Any] | BaseException) -> None:
        self._results = iter(results)

    def search(self, search: PlannedSearch, *_: object, goes_on: bool = False) -> SearchResult[str]:
        fields = next(self._results, {})
        if isinstance(fields, BaseException):
            raise fields
        return replace(SearchResult[str](search=search, reached=REACHED), **fields)

    def observed(self, finding):
        pytest.fail("its findings have no run")

    confirmed = observed

    def obeys(self, finding: str, profile: Profile) -> bool:
        return any(each.id == finding for each in profile.deviations)


class Copying(Executor):
    """Gives each call copies of its arguments, as a process gets them; and makes it at once."""

    def submit(self, function, /, *arguments):
        future = Future()
        future.set_result(function(*pickle.loads(pickle.dumps(arguments))))  # noqa: S301 - ours
        return future


FILES = ("--json", "report.json", "--junit", "junit.xml", "--workers", "1")


def written(schema: str) -> tuple[Any, ElementTree.Element]:
    report = json.loads(Path("report.json").read_text("utf-8"))
    Draft202012Validator(formats.schema(schema)).validate(report)
    return report, ElementTree.parse("junit.xml").getroot()  # noqa: S314 - written just now
