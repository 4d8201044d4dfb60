"""The words of the two kits whose adapters the world runs.

The *world* is the Go program that simulates a user's cluster, and a *kit* is the library on which
the user writes the glue code for it, the *adapter*. A Raft in Go has an adapter with a ``Config``
and a ``Raft``. A Linux program has a subclass of `raft_ref.program.Program`. The world and its
judges serve both, so they give each `Advice` as a key, and the user's `Kit` words it:

>>> GO_KIT.worded(Advice("set-spares")), PROGRAM_KIT.worded(Advice("set-spares"))
('set Config.Spares', 'set Program.spares')

A new key needs words in both tables, as ``tests/world/test_kits.py`` checks.
"""

from collections.abc import Callable
from dataclasses import dataclass, field

from model_check.support.advice import Advice, AdviceWords

ALLOW_POWER_LOSSES = Advice("allow-power-losses")
FINISH_START = Advice("finish-start")
USE_SNAPSHOT_THRESHOLD = Advice("use-snapshot-threshold")


@dataclass(frozen=True, kw_only=True)
class Kit:
    """The terms in which the user of one kit reads a result."""

    thread: str
    panics: str
    """The verb for a server that its runtime or a signal ends."""
    advice: AdviceWords = field(repr=False)
    state_part: Callable[[str], str] = field(default=str, repr=False)
    """Returns this kit's name for a field of the ``State`` in Go."""

    def worded(self, advice: Advice | None) -> str:
        """Return ``advice`` in words; empty if there is none, or if this kit cannot follow it."""
        return advice.worded(self.advice) if advice else ""

    def with_advice(self, problem: str, advice: Advice | None) -> str:
        """Return ``problem``, followed by the words for ``advice`` if there are any."""
        words = self.worded(advice)
        return f"{problem}: {words}" if words else problem


_COMMON_ADVICE = {
    "allow-upgrades": "if versions may mix, set rolling_upgrades = true in raft-ref.toml",
    "give-base": "add --against REVISION",
    "use-three-servers": "use 3 servers",
}
"""The advice that names no part of an adapter."""
_GO_ADVICE = {
    # For a run that cannot be made.
    "call-main": "call goroutines.Main before anything that blocks or exits",
    "finish-start": (
        "the adapter's start function has not returned. If the Raft's start blocks for good, call "
        "it in a goroutine"
    ),
    "give-address": (
        "if that is a server, return from Config.Address the host and port at which its peers "
        "reach it; if not, turn that connection off"
    ),
    "give-one-size": "remove either the project's number or Config.Servers",
    "return-written-value": 'return the Value of a Command, or "" for a key without one',
    "stay-in-foreground": "",
    "use-local-read": (
        "set Raft.ReadAll only for a state machine that keeps every write, and else set Raft.Local"
    ),
    # For faults and commands that no run has.
    "allow-clock-jumps": "remove ClockJumps from Config.Without",
    "allow-dead-connections": "remove DeadConnections from Config.Without",
    "allow-directory-order": "remove DirectoryOrder from Config.Without",
    "allow-large-commands": "remove LargeCommands from Config.Without",
    "allow-long-pauses": "remove LongPauses from Config.Without",
    "allow-power-losses": "remove PowerLosses from Config.Without",
    "allow-resets": "remove Resets from Config.Without",
    "allow-restarts": "remove Restarts from Config.Without",
    "allow-short-reads": "remove ShortReads from Config.Without",
    "allow-small-buffers": "remove SmallBuffers from Config.Without",
    "define-add-server": "set Raft.AddServer",
    "define-compare-and-set": "set Raft.CompareAndSet",
    "define-delete": "set Raft.Delete",
    "define-remove-server": "set Raft.RemoveServer",
    "pass-whole-value": "pass on the whole Value",
    "see-disk-faults": "see Config.DiskFaults",
    "set-clock-drift": "set Config.ClockDrift",
    "set-spares": "set Config.Spares",
    "store-in-files": "store the state in files, or call TryWrite, TrySync and TryRead",
    "use-limit": "use s.Limit",
    "use-snapshot-threshold": "use s.SnapshotThreshold()",
    # For checks that do not apply.
    "define-decode": "",
    "define-read": "give Read",
    "define-write": "give Write",
    "name-message-types": "name its types in Config.MessageTypes",
    "report-applied": "give Applied, or call Apply",
    "report-only-effects": "call Apply only if a command takes effect",
    "report-restores": "call Restore when the Raft loads a snapshot",
    "report-restores-or-log": "call Restore, or report the Log",
    "report-state": "give a State with {0}",
    "show-writes": "give Read or Applied",
    # For a check that cannot pass.
    "check-timeout": "check Config.ElectionTimeout, or give a greater --depth",
    "decide-on-long-values": (
        "fix that, or add LargeCommands to Config.Without if the adapter takes only short values"
    ),
    "decide-on-messages": (
        "fix that, or set Config.IgnoreMessages if their fields mean something else"
    ),
    "decide-on-restarts": (
        "if they are meant to survive a crash, set Config.ForceRestarts; if not, add Restarts to "
        "Config.Without"
    ),
    "decide-on-snapshots": (
        "give the Raft s.SnapshotThreshold(), or add Snapshots to Config.Without if it takes none"
    ),
    "show-anything": "give the adapter a State, Applied, or Write and Read",
    "show-applying": "call s.ApplyAt or s.Apply, or give Local",
    "show-commits": (
        "if the Raft commits, give the adapter Write, Applied, or a State with Log and Commit"
    ),
    "show-leaders": "give the adapter a State with the running server's Term and Role",
    "show-lost-entry": (
        "give the adapter Write and Read, or call s.ApplyAt, or give a State with the running "
        "server's Log and Commit"
    ),
    "show-progress": "set Raft.Write or State.Commit, or call s.Apply",
    "show-steps": (
        "check Config.ElectionTimeout, give the adapter a State with Term, VotedFor, Role and Log, "
        "or give a greater --depth"
    ),
    "show-stale-read": "let Read return the Value of the last committed Command with that Key",
    # For a finding.
    "see-addresses": "see Config.Address",
    "see-bare-posix": "see Config.BarePOSIX",
    "skip-repetitions": (
        "skip a repeated command; only if the Raft promises no more, set Config.AtLeastOnce"
    ),
}
_PROGRAM_ADVICE = {
    # For a run that cannot be made.
    "call-main": "",
    "finish-start": "the adapter's command has not listened on a socket",
    "give-address": (
        "if that is a server, use its address in Program.hosts; if not, turn that connection off"
    ),
    "give-one-size": "remove either the project's number or Program.servers",
    "return-written-value": "return a written value, or None for a key without one",
    "stay-in-foreground": "a server must stay in the foreground",
    "use-local-read": (
        "define Program.read_all only for a state machine that keeps every write, and else define "
        "Program.local"
    ),
    # For faults and commands that no run has.
    "allow-clock-jumps": "remove clock_jumps from Program.without",
    "allow-dead-connections": "remove dead_connections from Program.without",
    "allow-directory-order": "remove directory_order from Program.without",
    "allow-large-commands": "remove large_commands from Program.without",
    "allow-long-pauses": "remove long_pauses from Program.without",
    "allow-power-losses": "remove power_losses from Program.without",
    "allow-resets": "remove resets from Program.without",
    "allow-restarts": "remove restarts from Program.without",
    "allow-short-reads": "remove short_reads from Program.without",
    "allow-small-buffers": "remove small_buffers from Program.without",
    "define-add-server": "define Program.add_server",
    "define-compare-and-set": "define Program.compare_and_set",
    "define-delete": "define Program.delete",
    "define-remove-server": "define Program.remove_server",
    "pass-whole-value": "pass on the whole value",
    "see-disk-faults": "see Program.disk_faults",
    "set-clock-drift": "set Program.clock_drift",
    "set-spares": "set Program.spares",
    "store-in-files": "store the state in files",
    "use-limit": "use Program.limit",
    "use-snapshot-threshold": "use Program.snapshot_threshold",
    # For checks that do not apply. A program does not report each command that it applies.
    "define-decode": "define Program.decode_messages",
    "define-read": "define Program.read",
    "define-write": "define Program.write",
    "name-message-types": "define Program.decode_messages",
    "report-applied": "let Program.state return applied",
    "report-only-effects": "",
    "report-restores": "let Program.state return log and first_index",
    "report-restores-or-log": "",
    "report-state": "let Program.state return {0}",
    "show-writes": "define Program.read",
    # For a check that cannot pass.
    "check-timeout": "check Program.election_timeout, or give a greater --depth",
    "decide-on-long-values": (
        "fix that, or add large_commands to Program.without if the adapter takes only short values"
    ),
    "decide-on-messages": (
        "fix that, or set Program.ignore_messages if their fields mean something else"
    ),
    "decide-on-restarts": (
        "if they are meant to survive a crash, set Program.force_restarts; if not, add restarts to "
        "Program.without"
    ),
    "decide-on-snapshots": (
        "give the Raft Program.snapshot_threshold, or add snapshots to Program.without if it takes "
        "none"
    ),
    "show-anything": "define Program.read",
    "show-applying": "define Program.read or Program.local",
    "show-commits": "if the Raft commits, define Program.read",
    "show-leaders": "let Program.state return the term and the role",
    "show-lost-entry": "define Program.read, or let Program.state return log and commit",
    "show-progress": "let Program.write return only once the write is committed",
    "show-steps": (
        "check Program.election_timeout, define Program.state, or give a greater --depth"
    ),
    "show-stale-read": "let Program.read return the key's last committed value",
    # For a finding.
    "see-addresses": "use Program.hosts",
    "see-bare-posix": "",
    "skip-repetitions": (
        "skip a repeated command; only if the Raft promises no more, set Program.at_least_once"
    ),
}

GO_KIT = Kit(thread="goroutine", panics="panics", advice=_COMMON_ADVICE | _GO_ADVICE)
PROGRAM_KIT = Kit(
    thread="thread", panics="crashes", advice=_COMMON_ADVICE | _PROGRAM_ADVICE, state_part=str.lower
)
