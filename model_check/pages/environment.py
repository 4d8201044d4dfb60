"""Sets up Jinja for raft-ref's HTML pages, such as a counterexample or the explorer of Raft runs.

`environment` loads ``templates/``, and gives the templates the functions that draw states, logs and
diagrams. `write_page` renders one of them to a file that needs neither a network nor scripts.
"""

import inspect
import re
from base64 import b64encode
from collections import defaultdict
from functools import cache
from pathlib import Path
from types import CodeType

from jinja2 import ChoiceLoader, Environment, PackageLoader, StrictUndefined
from jinja2.bccache import Bucket, BytecodeCache
from markupsafe import Markup, escape
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name

from model_check.output.files.kinds import PAGE
from model_check.output.files.writer import write
from model_check.output.rows import by_label, joined
from model_check.pages.captions import alarms_of
from model_check.pages.logs import log_table
from model_check.pages.states import state_view, term_class
from model_check.pages.timeline import timeline
from model_check.stepped.describe import describe_members, server_name
from model_check.stepped.describe_violation import plain_name, violation_clause
from raft_ref import role_name
from raft_ref.support.text import abridged, printable
from spec.rule_forms import CoreFunction
from spec.rules import RULES_BY_ID

PAPER_URL = "https://raft.github.io/raft.pdf"
_CONTROLS = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff]")
_ISSUE = re.compile(r"\b([\w.-]+/[\w.-]+)#(\d+)")


class _CompiledTemplates(BytecodeCache):
    """Keeps templates for later environments: compiling one takes far longer than rendering it."""

    def __init__(self) -> None:
        self._code: dict[tuple[str, str], CodeType | None] = {}

    def load_bytecode(self, bucket: Bucket) -> None:
        bucket.code = self._code.get((bucket.key, bucket.checksum))

    def dump_bytecode(self, bucket: Bucket) -> None:
        self._code[bucket.key, bucket.checksum] = bucket.code


_COMPILED = defaultdict[object, _CompiledTemplates](_CompiledTemplates)
"""A cache for each set of arguments of `environment`: compiled code depends on the filters."""


def environment(*packages: str, site: str | None = None) -> Environment:
    """The environment for all templates, here and in ``packages``. Everything shown is escaped.

    ``site`` is the way from a page to the root of the site. Without it, a page stands alone: it
    holds its style, and the rules that it links to.
    """
    environment = Environment(
        loader=ChoiceLoader([PackageLoader(each) for each in (*packages, __package__)]),
        autoescape=True,
        finalize=_without_controls,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        auto_reload=False,
        bytecode_cache=_COMPILED[packages, site],
    )
    environment.globals |= {"site": site, "rules_by_id": RULES_BY_ID, "state_view": state_view}
    environment.globals |= {"log_table": log_table, "timeline": timeline, "alarms_of": alarms_of}
    environment.globals |= {"by_label": by_label, "joined": joined}
    environment.filters |= {
        "abridged": abridged,
        "clause": violation_clause,
        "plain_name": plain_name,
        "role": role_name,
        "view": state_view,
        "members": describe_members,
        "server": server_name,
        "last_digits": _last_digits,
        "term_class": term_class,
        "prose": _prose,
        "sentence": lambda text: f"{text[:1].upper()}{text[1:]}.",
        "cited": _cited,
        "with_issues": _with_issues,
        "coloured": _coloured,
        "source": inspect.getsource,
        "place": _place,
        "data_url": lambda text: f"data:text/plain;base64,{b64encode(text.encode()).decode()}",
        "rule_href": lambda name: f"#{name}" if site is None else f"{site}{rule_page(name)}",
    }
    return environment


def write_page(pages: Environment, template: str, path: Path, /, **values: object) -> None:
    """Render a ``template`` of ``pages`` with ``values``, and write it to ``path``.

    Raises:
        OSError: if it cannot be written.
    """
    write(path, PAGE, pages.get_template(f"{template}.html.j2").render(values))


def _without_controls(value: object) -> object:
    """HTML has no way to write most control characters, which users' text may have."""
    if type(value) is not str or value.isprintable():
        return value
    return _CONTROLS.sub(lambda found: printable(found[0]), value)


def rule_page(name: str) -> str:
    """The path of a rule's page on the site."""
    return f"gallery/rule-{name}.html"


def _last_digits(number: int | str) -> str:
    """A term or an index for a narrow place. The high ones of a run differ at their ends.

    >>> _last_digits(255), _last_digits(65_536)
    ('255', '…36')
    """
    text = str(number)
    return text if len(text) <= 3 else f"…{text[-2:]}"


def _prose(text: str) -> Markup:
    """Text in which words in backticks become code."""
    parts = str(escape(text)).split("`")
    return Markup(  # noqa: S704 - it has been escaped
        "".join(f"<code>{part}</code>" if number % 2 else part for number, part in enumerate(parts))
    )


def _cited(citation: str) -> Markup:
    """A citation, as a link if it is one of the paper."""
    if "dissertation" in citation.partition(";")[0].lower():
        return _prose(citation)
    page = "#page=4" if re.search(r"Fig(\.|ure) 2", citation) else ""
    return Markup('<a href="{}{}">{}</a>').format(PAPER_URL, page, _prose(citation))


def _with_issues(text: str) -> Markup:
    """Text in which ``owner/repository#1`` becomes a link."""
    link = r'<a href="https://github.com/\1/issues/\2">\g<0></a>'
    return Markup(_ISSUE.sub(link, str(escape(text))))  # noqa: S704 - it has been escaped


@cache
def _coloured(source: str, language: str = "python") -> Markup:
    coloured = highlight(source, get_lexer_by_name(language), HtmlFormatter(nowrap=True))
    return Markup(coloured)  # noqa: S704 - Pygments escapes what it is given


def _place(function: CoreFunction) -> tuple[str, int]:
    """The file of a function in the repository, and its first line."""
    line = inspect.unwrap(function).__code__.co_firstlineno
    return f"{function.__module__.replace('.', '/')}.py", line
