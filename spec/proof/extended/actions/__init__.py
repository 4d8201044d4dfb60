"""The actions of a server with a disk and configurations.

Most are those of `spec.proof.actions`, with further ghost variables. Four are new: `disk.submit`,
`disk.complete`, `disk.release` and `crash.crash`.

`action` defines the type. `election` changes the term, vote or role, and `winner` proves that a new
leader has all committed entries. `proposal` appends at a leader, and `log` changes a follower's log
or compacts one. `output` commits, sends and confirms reads. `disk` has the writes, and `crash`
loses them.
"""

from spec.proof.actions import output as basic_output
from spec.proof.actions import read
from spec.proof.extended.actions import crash, disk, election, log, output, proposal
from spec.proof.extended.actions.action import ExtendedAction, extended
from spec.proof.guards import READ_GUARDS

EXTENDED_ACTIONS: tuple[ExtendedAction, ...] = (
    crash.crash(),
    extended(read.forget()),
    extended(read.begin_read()),
    election.enter_term(),
    election.vote(),
    election.change_role(),
    log.append(),
    proposal.propose(),
    log.compact(),
    log.replace_log(),
    log.receive(),
    disk.submit(),
    disk.complete(),
    election.win_election(),
    output.commit(),
    output.check_read(),
    output.send(),
    disk.release(),
    extended(basic_output.apply(), "APPLY-COMMITTED"),
    extended(basic_output.restore(), "APPLY-COMMITTED"),
    extended(read.answer_read(), *(rule for rule in READ_GUARDS if rule != "READ-ROUND")),
    extended(read.drop_read()),
)
"""All actions, in the order in which a step takes them."""
