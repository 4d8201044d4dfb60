"""Says for each of Raft's rules which statements usually break it, to locate a bug in the source.

For example, a second vote in a term points to the line that assigns ``votedFor``.

Rafts name their state as the paper does, so patterns find the statement that grants a vote or moves
the commit index in Go, Python, Rust and Java. They are matched against code without white space,
and ignore case. `model_check.locating.slicing` applies them to a run.
"""

import re
from collections.abc import Sequence
from typing import Literal, NamedTuple

Window = Literal["last", "earlier", "between", "before restart", "any server"]
"""The steps in which to look: those of the violation's server up to the violation, those up to the
earlier event of the finding, those between the two, those before the server's restart, or all."""


class Effect(NamedTuple):
    """A kind of statement that may have caused a violation."""

    does: str
    """The words for it in an answer."""
    statement: str = "^"
    context: str = ""
    """A pattern for the lines of its function that have run."""
    window: Window = "last"
    name: str = ""
    """A pattern for the name of its function."""
    along: str = ""
    """A pattern for another statement. If it is given, only that statement's last step counts."""
    alone: str = ""
    """A pattern for what another server must do first. If it is given, the effect counts only if
    the last server to have done that is the same server."""


class Topic(NamedTuple):
    """The code that usually breaks some rules."""

    rules: str
    """A pattern for their names, which may go on with a slash and the key of a finding."""
    words: str = "$^"
    """A pattern for words in its functions' names."""
    effects: Sequence[Effect] = ()
    """The likeliest first."""


# A value that resets a field, such as nil, None, 0 or -1.
_NOTHING = r"""(?:[\w.:]*(?<![a-z])(?:no(?!de)\w*|nil|null|invalid\w*)|0|-1|""|'')(?:[,;]|$)"""
# Variables whose fields are not a server's state: messages, entries and configurations.
_NO_STATE = (
    r"(?:re(?:s|sp|sponse|sult|ply|q|quest)|args|m|msg|message|ae|ar|vr|to_send|e|entry)[.\[]"
    r"|[\w.]*config"
)


def _assigns(field: str, value: str = f"(?!{_NOTHING})") -> str:
    """Return a pattern for an assignment to a server's ``field``, or for a call of its setter. By
    default, a reset does not count."""
    name = f"_*(?:raft_?)?(?:{field})"
    return (
        # The three lines match the field (``r.votedFor``), then ``++`` or an assignment with its
        # value, or else a setter (``.setVotedFor(``).
        rf"""(?:^ *(?!{_NO_STATE})\w[\w.,\[\]]*[.'"]{name}(?:['"]\])?(?:\[.*\])?"""
        rf"(?:\+\+|(?:,[\w.,]*=|[-+]?=(?!=)(?:[^(\n]*,)?+){value}(?P<value>[^;\n]*))"
        rf"""|\.(?:_*(?:set|update|store|persist|save)(?:\(\{{?['"])?{name}['"]?|{name}\.store)"""
        rf"[(:,]{value})"
    )


_VOTE = r"(?:last_?)?voted?(?:_?for\w*)?"
_TERM = "(?:cur[a-z]*_?)?(?:term|epoch)"
_LOG = "logs?|(?:log_?)?entries"
_PREVIOUS = r"prev[\w.]*(?:term|index|idx)|pterm|match_?term"
_STORES = r"(?:persist|stor|save|sync|flush|write|dump|set_?(?:cur|term|vote|hard))\w*[.(]"
_LOADER = r"load|restor|recover|replay|read(?!y)|init|setup|\bnew(?:raft|node|server|\b)|open"
_NO_LOADER = f"^(?!.*(?:{_LOADER}))"


def _unsaved(what: str, statement: str, context: str = "") -> Effect:
    """Return the effect of a ``statement`` that no call of a store follows in its function."""
    does = f"changes {what}, and does not seem to store it"
    unstored = rf"(?![\s\S]*{_STORES})"
    pattern = rf"(?!\.)(?:{statement}){unstored}"
    return Effect(does, pattern, context, "before restart", _NO_LOADER)


# Elections.
_GRANTS = Effect("grants the vote", rf"{_assigns(_VOTE)}|grant\w*=true")
_CLEARS = Effect("clears the vote", _assigns(_VOTE, f"(?={_NOTHING})"), window="between")
_STANDS = Effect(
    "stands for election, and does not seem to record its own vote",
    _assigns(_TERM),
    rf"\A(?![\s\S]*{_assigns(_VOTE)})",
    name="elect|campaign|candid",
)
REFUSES = Effect(
    "decides on a vote",
    r"if.*(?:vote|up_?to_?date)",
    window="any server",
    name="request_?vote|vote_?req|pre_?vote$",
)
_COMPARES = Effect("compares the logs", name="up_?to_?date")
_VOTES = [it._replace(window="any server") for it in (_COMPARES, _GRANTS._replace(context="grant"))]
_TAKES_OFFICE = r"[._]\w*(?:become|to)_?leader\(", _assigns("state|role", r"(?=[\w.:'\"]*leader)")
_WINS = [Effect("makes the server leader", it) for it in _TAKES_OFFICE]
_WINS_ALONE = [it._replace(window="any server", alone=_assigns(_VOTE)) for it in _WINS]
_TALLIES = Effect(
    "decides whether a vote counts",
    "(?:if|case).*(?:grant|vote_?re[ps])",
    along="|".join(_TAKES_OFFICE),
)
# Replication.
_SPLICES = _assigns(_LOG, r"(?=.*[\[(+])") + rf"|(?:{_LOG})(?:\[.*\]|\+)=(?!=)"
_CHANGES_LOG = (
    rf"{_SPLICES}|^ *del.*(?:{_LOG})\[|(?:{_LOG})\.(?:append|extend|add|push|pop|trunc|del)"
    r"|\._*(?:(?:append|store|trunc[a-z]*|delete)_?(?:to)?_?(?:logs?|wal|entr\w+|range)|append)\("
)
_APPENDS = Effect("changes the log", _CHANGES_LOG)
_FOLLOWS = _APPENDS._replace(context=_PREVIOUS, name=_NO_LOADER)
_HANDLES = [_FOLLOWS, Effect("checks the previous entry", f"if.*(?:{_PREVIOUS})"), _APPENDS]
_COMMIT = _assigns("(?:last_?)?commit(?:t?ed)?_?(?:index|idx|len[a-z]*)?")
COMMITS = Effect("moves the commit index", _COMMIT, along=_COMMIT)
_OBEYS = COMMITS._replace(context=_PREVIOUS)
_COUNTS = COMMITS._replace(context=rf"\A(?![\s\S]*(?:{_PREVIOUS}))")
# If a reply has led to the commit, the count was probably right, and the match index wrong.
_MATCH = _assigns(r"match(?:ed)?_?(?:ind[a-z]+|idx)?|acked\w*")
_MATCHES = Effect("sets the match index", _MATCH, "success|reject|reply|next", along=_COMMIT)
ACKNOWLEDGES = Effect(
    "acknowledges the entries", r"success(?:,[\w.]+)*[=:]true", _PREVIOUS, "before restart"
)
COUNTED = _COUNTS._replace(window="earlier")
GIVES_UP = Effect(
    "handles a failed request",
    "^(?:return|continue)$",
    r"err!=nil\{\n(?:.*\n){0,4}(?:return|continue)$",
    window="any server",
    name="send|replic|append|exchange",
)
_COMMITS_ALONE = [it._replace(window="earlier", alone=_CHANGES_LOG) for it in (_MATCHES, _COUNTS)]
_ALONE = [*_WINS_ALONE, *_COMMITS_ALONE]
# Storage.
_LOADS = Effect("loads the state", _assigns(f"{_VOTE}|{_TERM}"), name=_LOADER)
_NO_STORE = rf"\A(?![\s\S]*{_STORES})[\s\S]*grant"
_FORGETS = _GRANTS._replace(context=_NO_STORE, window="before restart", along=_GRANTS.statement)
_GROWS = rf"{_SPLICES}|^.*(?:{_LOG})\.(?:app|ext)end\("
_CUTS = Effect(
    "cuts the stored log", window="before restart", name="trunc|compact|delete_?(?:entr|range|log)"
)
_READS_LOG = Effect(
    "reads the stored log", r"\.read(?:file|all|full|at|lines?)?\(", "entr", name=_LOADER
)
_WRITES_AHEAD = r"(?:wal|journal|stor[a-z]*)\.(?:append|write|save)"
_UNSAVED_LOG = _unsaved("the log", _GROWS, rf"\A(?![\s\S]*{_WRITES_AHEAD})[\s\S]*(?:prev|leader)")
_LOSES_LOG = [_UNSAVED_LOG, _CUTS, _READS_LOG]
SYNCS = Effect("decides whether to sync", "if.*(?:must|needs?|should)_?sync", "", "before restart")
INSTALLS = Effect(
    "installs the snapshot",
    name="^(?!send|.*(?:reply|resp))(?:.*install_?snap|.*handle_?snap)|restore",
)
RESTORES = Effect("restores the state machine", window="any server", name="^restore$")
_TAKES = Effect("takes the snapshot", r"\.(?:get_?)?snapshot\(", "index|appl", "any server")
TAKES = _TAKES, Effect(_TAKES.does, window="any server", name="(?:take|create|^)_?snap|compact")
# Members.
_MEMBERS = r"members|voters|conf(?:ig(?:uration)?)?s?"
SETS_MEMBERS = Effect(
    "sets the members", rf"^ *\w+\.(?:{_MEMBERS})(?:(?:,[\w.]+)*=(?!=)|\.(?:re)?(?:set|store)\()"
)
_IGNORES_MEMBERS = Effect(
    "installs the snapshot, and does not seem to take its members",
    context=rf"\A(?![\s\S]*(?:{_MEMBERS}|peers))",
    name="^install_?snap",
    statement=r"\.\w*(?:reset|restore|trunc|compact|log)",
)
_SAVES_MEMBERS = Effect(
    "puts the members into the snapshot",
    rf"[{{,]?\b(?:{_MEMBERS}):",
    window="any server",
    name="snap|compact",
)
OF_RESTORED_MEMBERS = _IGNORES_MEMBERS, _SAVES_MEMBERS
# The state machine and its clients.
_APPLIES = Effect("moves the applied index", _assigns("(?:last_?)?applied_?(?:index|idx)?"))
_WAITERS = r"\._*\w*(?:pending|waiting|waiter|inflight|callback|future|notif)\w*[.\[]"
_ANSWERS = Effect("answers the client", _WAITERS, "appl|commit", "earlier", "^(?!.*send_?app)")
_OF_READS = r"read_?(?:index|only)|pending_?read|(?<!re)lease|(?:verify|confirm)_?leader"
_WAITS = Effect("lets the read wait for the applied index", "if.*appl.*[<>]", name="read(?!y)")
CHOOSES_READ_INDEX = Effect(
    "chooses the index of the read", "commit", window="any server", name="read(?!y)|query|lineariz"
)
_CONFIRMS = Effect("confirms the leadership", name="(?<!re)lease|confirm|verify")
OF_DEPOSED_LEADER = _CONFIRMS, CHOOSES_READ_INDEX._replace(window="last")
_NUMBERS = Effect(
    "numbers a command, perhaps anew for a retry",
    r"(?:seq|serial)\w*\+\+|next_?(?:seq|serial)\w*\(",
    window="any server",
    name="^(?!next)",
)
_DEDUPLICATES = Effect(
    "decides whether a command is a repetition",
    "if.*(?:seq|session|dup|serial|request_?id|client_?id)",
    window="any server",
    name="appl|exec|dup",
)
_READS = Effect("decides on the read", f"(?:if|case).*(?:{_OF_READS})", name="^(?!.*config|new)")

_STORAGE = "persist|stor|save|sync|flush|load|recover|replay|wal|open"
_COMMITTING = "^(?!appl).*commit|match|repl[iy]|resp|result|quorum|major"
_APPENDING = "append|trunc|conflict"
_ELECTING = "vote|elect|campaign|candid|quorum"
# The first topic that matches a rule counts, so the specific ones come first.
_TOPICS = (
    Topic("RESTART-LOG", f"{_STORAGE}|append", _LOSES_LOG),
    Topic("RESTART-VOTE", _STORAGE, [_unsaved("the vote", _assigns(_VOTE)), _FORGETS, _LOADS]),
    Topic("RESTART-TERM", _STORAGE, [_unsaved("the term", _assigns(_TERM)), _LOADS]),
    Topic("TERM-.*|MonotonicTerm", effects=[Effect("sets the term", _assigns(_TERM))]),
    Topic("COMMIT-(CONFIRMED|CLAIMED|MONOTONIC)", _APPENDING, [COMMITS]),
    Topic("COMMIT-STABLE|(FOLLOWER|ACK|LOG)-.*|LogTermOrder", _APPENDING, _HANDLES),
    Topic("LogMatching", f"{_STORAGE}|{_APPENDING}", [*_WINS_ALONE, _FOLLOWS]),
    Topic("COMMIT-QUORUM", _COMMITTING, [_MATCHES, COMMITS]),
    Topic("COMMIT-.*", _COMMITTING, [COMMITS]),
    Topic("LeaderCompleteness", f"{_COMMITTING}|vote", [*_ALONE, *_VOTES]),
    Topic("StateMachineSafety", f"{_COMMITTING}|append|restor", [*_ALONE, _OBEYS, *_VOTES]),
    Topic("ELECT-.*", _ELECTING, [*_WINS, _TALLIES]),
    Topic("ElectionSafety", _ELECTING, [*_WINS_ALONE, _VOTES[1], *_WINS]),
    Topic("VOTE-ONCE", "vote|append", [_CLEARS, _STANDS, _GRANTS]),
    Topic(".*VOTE-UP-TO-DATE", "vote|append", [_COMPARES, _GRANTS]),
    Topic("VOTE-(REQUESTED|TRUTHFUL|GRANT-TERM|DURABLE)", "vote", [_GRANTS]),
    Topic("LEADER-.*|LeaderAppendOnly", "append|replic", [_APPENDS]),
    Topic("APPEND-.*", "append|replic|send|broadcast|heartbeat"),
    Topic("SNAPSHOT-(COMMITTED|APPLIED|TRUTHFUL)", "snap|compact|restor", TAKES),
    Topic("SNAPSHOT-.*", "snap|compact|restor", [INSTALLS]),
    Topic(
        "ClientAnswers/repeated-write", "submit|retr|forward|session|dup", [_NUMBERS, _DEDUPLICATES]
    ),
    Topic("ClientAnswers", "pending|wait|notif|signal|resolve|future|appl|propos|exec", [_ANSWERS]),
    Topic("LinearizableReads|READ-.*|LEASE-.*", "read|lease|get|query|exec", [_WAITS, _READS]),
    Topic("StateMachine.*|APPLY-.*", "appl|commit|restor", [_APPLIES]),
    Topic("Progress/.*no-commit", "commit|quorum|major"),
    Topic("Progress/behind", "append|replic|snap"),
    Topic(".*"),
)


def topic_of(rule: str, key: str = "") -> Topic:
    """Return the topic of a rule or a property, given the ``key`` for the way of breaking it."""
    return next(it for it in _TOPICS if re.match(f"(?:{it.rules})(?:/|$)", f"{rule}/{key}"))
