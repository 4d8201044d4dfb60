"""The actions of a server, each described by guards and by its effect on the cluster's state.

A step may do several things at once. It is then equivalent to a sequence of actions, in the order
of `ACTIONS`. Each action is a step of its own: it changes one thing, and obeys every rule. That
every step can be so decomposed is proved, too (`spec.proof.decomposition`). So an invariant that
every action preserves is preserved by every step that obeys the rules.

An action allows all that the guards allow. Beyond them, there are only the assumptions about the
network (`spec.proof.actions.action.DELIVERY`) and about applying discarded entries
(`spec.proof.discarded`), and updates of evidence and ghost variables.

`action` defines the type. `election` changes the term, vote or role, and `log` the log. `output`
commits, sends and applies. `read` begins, confirms and ends reads, and `snapshot` takes and
installs snapshots.
"""

from spec.proof.actions import election, log, output, read, snapshot
from spec.proof.actions.action import ProofAction

ACTIONS: tuple[ProofAction, ...] = (
    read.forget(),
    read.begin_read(),
    election.enter_term(),
    election.vote(),
    election.change_role(),
    log.append(),
    log.propose(),
    snapshot.compact(),
    snapshot.replace_log(),
    log.receive(),
    election.win_election(),
    output.commit(),
    read.check_read(),
    output.send(),
    output.apply(),
    output.restore(),
    read.answer_read(),
    read.drop_read(),
)
"""All actions, in the order in which a step takes them."""
