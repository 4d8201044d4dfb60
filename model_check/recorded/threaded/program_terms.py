"""Rewrites the texts of the world and its judges, which name the parts of a Go adapter, for the
user of a `Program`. The patterns are whole phrases, since a text may quote a server's output."""

import re

from raft_ref.program import Program
from raft_ref.program.settings import FAULTS

NOT_LISTENED = "has not listened on a socket"
_LACKING = (  # advice on parts that a program lacks
    r"give Applied, or call Apply|give a State with Log\b.*|(?<=Role), Log(?:, Commit)?"
    r"|call Restore when .*? snapshot|: name its types in Config\.MessageTypes|, or call TryWrite.*"
    r"|, or call s\.ApplyAt.*|(?<=Read) or Applied"
    r"|\.\nStack: main\.main \(main\.go:\d+\)$|(?<=Config\.Address) to the host and port"
)
_PHRASES = {
    _LACKING: "",
    r"start function has not returned (at .*?): .* in a goroutine": rf"command {NOT_LISTENED} \1",
    r"(?:ends before it calls|does not call) goroutines\.Main(?:: .*? blocks)?": "never loads",
    r"(?<=s of )goroutine(?=s)|goroutine(?=s? pause| of .{2,30} may pause)": "thread",
    r"(?<=\n  exit status 0)$": ". A server must stay in the foreground",
    r"seems to(?= take snapshots)": "may",
    r"panics(?=: signal)": "crashes",
    r"(?:see|Set|return its address from) Config\.Address": "use Program.hosts",
    r'the Value of a Command, or "" for': "a written value, or None for",
    r"Read return the Value of .*? Key": "Raft.Read return the key's last committed value",
    r"(?:(?<=on a )|(?<=the whole ))Value": "value",
    r"give (?:the adapter )?a State with [\w' ]*Term(?:,| and) Role": (
        "let Raft.State return the term and the role"
    ),
    r"give the adapter (?:Write|a State), Applied, .*?(?:Commit|Read)": "give Read",
    r"set Raft\.|give (?:the adapter Write and )?(?=Read\b|Write\b)": "define Raft.",
}
"""The replacements, in their order. `_NAME` then finds the names of the adapter's parts."""
_NAME = re.compile(r"\b(?:Config|Raft|s)\.([A-Z]\w+)|\b([A-Z]\w+)(?= (?:from|to) Config\.Without)")
_NAMES = {it: f"Program.{it}" for it in (*vars(Program), *Program.__annotations__)}
_NAMES = {name.replace("_", ""): it for name, it in (_NAMES | {it: it for it in FAULTS}).items()}


def in_program_terms(text: str) -> str:
    """Return a text, or the JSON of a note, with the names that a program's adapter has."""
    for phrase, replacement in _PHRASES.items():
        text = re.sub(phrase, replacement, text)
    return _NAME.sub(lambda it: _NAMES.get((it[1] or it[2]).lower(), it[0]), text)
