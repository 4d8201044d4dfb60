"""The modules and names of `spec` that have moved; `raft_ref.compat.moves` has the notation."""

from raft_ref.compat.moves import Homes

MOVED: dict[str, Homes] = {
    # --- after d06e224 ---
    ".chain": ".observation.shared_log",
    ".conduct": (
        ".observation.observed_step: * Conduct=ObservedStep watch=observe",
        ".observation.shared_log: differences",
    ),
    ".forms": ".property_forms",
    ".freest": ".most_general.server: * Choice=AllowedStep Freest=MostGeneralServer",
    ".judge": ".monitor.checker: * Judge=RuleChecker single_steps=atomic_steps",
    ".profiles": ".monitor.profiles",
    ".properties": (
        ".properties.figure_3: RaftStep Leadership ElectionSafety LeaderAppendOnly CommittedEntry "
        "Elected=ElectedLeader Reign=CommitHistory Applied",
        ".properties.figure_3_fast: LogMatching LeaderCompleteness StateMachineSafety",
        ".compat.signatures: rename_entry rename_log",
        ".properties.auxiliary: MonotonicTerm VoteOncePerTerm CommitStability",
    ),
    ".property_forms": "Happening=Observable",
    ".rule": ".rules.rule: * Group=RuleGroup Function=CoreFunction Broken=Mismatch",
    ".rules": (
        ".rules.append: append_leader append_truthful append_commit ack_term ack_confirmed",
        ".rules.apply: apply_committed",
        ".rules.commit: commit_monotonic commit_quorum commit_current_term commit_confirmed "
        "commit_claimed commit_stable",
        ".rules.election: elect_quorum elect_candidate",
        ".rules.log: leader_append_only leader_entry_term log_source follower_current_term "
        "follower_prev_match follower_splice_source follower_splice_conflict",
        ".rules.message: message_well_formed",
        ".rules.restart: restart_term restart_vote restart_log",
        ".rules.term: term_monotonic term_adopt term_step_down",
        ".rules.vote: vote_once vote_self vote_requested vote_up_to_date vote_truthful "
        "vote_grant_term vote_request_truthful",
    ),
    ".shadow": (
        ".observation.evidence",
        ".observation.events: Unread=UnknownMessage Witnessed=ObservedEvent",
        ".observation.monitor_state: * Shadow=MonitorState",
    ),
    ".speech": ".most_general.messages: * Speech=AllowedMessages",
    ".universe": ".most_general.scope: * Universe=Scope",
    ".proof.abstraction": ".proof.interpretation",
    ".proof.action": ".proof.actions.action",
    ".proof.actions.elections": ".proof.actions.election",
    ".proof.actions.logs": ".proof.actions.log",
    ".proof.actions.outputs": ".proof.actions.output",
    ".proof.completeness": (".proof.invariants.completeness", ".proof.invariants.commit"),
    ".proof.consequences": ".proof.invariants.consequences",
    ".proof.election": ".proof.invariants.election",
    ".proof.evaluation": ".proof.logic.evaluation",
    ".proof.expansion": ".proof.finite_domains",
    ".proof.extended.lemma": ".proof.lemma",
    ".proof.guards.commits": (".proof.guards.commit", ".proof.guards.apply"),
    ".proof.guards.elections": (
        ".proof.guards.election",
        ".proof.guards.restart",
        ".proof.guards.term",
        ".proof.guards.vote",
    ),
    ".proof.guards.logs": ".proof.guards.log",
    ".proof.guards.messages": (".proof.guards.message", ".proof.guards.append"),
    ".proof.invariant": ".proof.invariants.invariant",
    ".proof.logs": ".proof.invariants.log_matching",
    ".proof.obligations": (
        "ARGUMENTS=USABLE_LAYERS",
        ".proof.induction: ObligationKind PROPERTY_LAYERS Kind=ObligationKind "
        "PROPERTY_ARGUMENTS=PROPERTY_LAYERS",
    ),
    ".proof.properties": (
        "OfMoment=StateProperty OfStep=ActionProperty OF_MOMENTS=STATE_PROPERTIES "
        "OF_STEPS=ACTION_PROPERTIES"
    ),
    ".proof.smtlib": ".proof.logic.smtlib",
    ".proof.splitting": ".proof.decomposition",
    ".proof.step": (
        "ServerTerms=SymbolicServer EvidenceTerms=SymbolicEvidence EventTerms=SymbolicEvent "
        "OutputTerms=SymbolicOutput StepTerms=SymbolicStep"
    ),
    ".proof.terms": (
        ".proof.logic.formulas: * Term=Expr Function=FunctionSymbol term_of=expr_of both=And "
        "either=Or negation=Not implies=Implies equal=Equal differ=Distinct choose=If "
        "every=ForAll some=Exists goals=subgoals subterms=subexpressions"
    ),
    ".proof.vocabulary": (
        "common=common_member is_alone=is_majority_alone is_grant=is_vote carries=has_entry_for "
        "LogTerms=SymbolicLog"
    ),
    ".proof.world": ".proof.state",
    # --- after 2b9d725 ---
    ".rules.rule": ".rule_forms",
    ".rules.text": ".rule_text",
    ".rules.prevote": ".extensions.elections.prevote",
    ".rules.contact": ".extensions.elections.contact",
    ".rules.transfer": ".extensions.elections.transfer",
    ".observation.elections": ".extensions.elections.evidence",
    ".rules.snapshot": ".extensions.snapshots.rules",
    ".observation.compaction": ".extensions.snapshots.compaction",
    ".rules.read": (".extensions.reads.rules", ".extensions.leases.rules"),
    ".observation.reads": ".extensions.reads.evidence",
    ".properties.clocks": ".extensions.leases.clocks",
    ".rules.membership": ".extensions.membership.rules",
    ".membership_milestones": ".extensions.membership.milestones",
    ".rules.disk": ".extensions.disk.rules",
    ".observation.disk": ".extensions.disk.evidence",
    # --- after babb078 ---
    ".monitor.departures": ".monitor.deviations: * Departure=Deviation",
}
