"""Checks a *stepped* Raft: an implementation whose every step the checker chooses.

An adapter causes events at the implementation's servers, and reports their states and messages
(`protocol/`). With `vectors/`, the implementation takes given steps by itself. A Raft that cannot
be stepped runs in `model_check.world`. All use the same properties and rules of `spec`.

**A server is a table.** The servers of a cluster interact only through messages. So what a server
does on an event depends on nothing but its own state, and its whole behaviour is a table of local
steps: state and event, then new state and messages sent. `exploring/` fills such a table by asking
the adapter for each step once. The engine then combines the steps with a model of the network, as
it does with our own core. A cluster with millions of global states often has only some thousand
local steps, so a slow implementation can be explored exhaustively. Two assumptions are needed: a
server is deterministic, and its *fingerprint*, the adapter's digest of its state, identifies that
state. Both are checked whenever a step is repeated.

**A run is confirmed on a new process.** A run that was found on the table has never happened.
Before it or any other finding counts, a new adapter process takes the whole run, and every step
must have the same outcome. If one has not, the adapter is at fault, not the implementation.
If an exploration finds nothing, some random runs are confirmed in the same way.

**Rules are checked on the table first.** A property is about the cluster, a rule about one step of
one server, given the messages that arrived before it. To check the rules during the exploration,
these messages would have to be part of the state, which multiplies the number of states. Instead,
each server is examined alone, as if any messages ever sent to it could have arrived in any
combination. A step that breaks a rule there is a *potential violation*. It is real
only if a run of the cluster breaks the rule. A search looks for such a run, the *witness*: it tries
a shortest run to that step first, then all others.

**A broken rule is escalated.** It may break no property within the bounds. So a search beyond the
bounds follows the mutants' runs in which breaking the same rule violates a property.

**Without exhaustive exploration**, `play/` takes the mutants' runs and random runs on the
implementation, and `servers/` lets the searches of `model_check.simulator` run on it. Both check
every step. So does `model_check.stateful`, in which hypothesis chooses the runs. With
`simulation/`, the adapter takes runs by itself, and only the surprising runs are replayed and
checked.

Read `setup` (what is checked), then `protocol/`, `confirming/` (from replies to confirmed
findings), `exploring/` and `play/`, whose docstrings give the order of their modules. `coverage`
and `unreported` decide whether finding nothing means anything, and `describe` turns runs into text.
`describe_violation` and `state_changes` supply words for that. `message_rules` finds the rules that
no message has tested. `self_test/` tests an adapter, and `schedules/` reads and writes runs as
text.
"""
