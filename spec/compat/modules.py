"""The modules and names of `spec` that have moved; `raft_ref.compat.moves` has the notation."""

from raft_ref.compat.moves import Homes

MOVED: dict[str, Homes] = {
    # --- after d06e224 ---
    "spec.chain": "spec.observation.shared_log",
    "spec.conduct": (
        "spec.observation.observed_step: * Conduct=ObservedStep watch=observe",
        "spec.observation.shared_log: differences",
    ),
    "spec.forms": "spec.property_forms",
    "spec.freest": "spec.most_general.server: * Choice=AllowedStep Freest=MostGeneralServer",
    "spec.judge": "spec.monitor.checker: * Judge=RuleChecker single_steps=atomic_steps",
    "spec.profiles": "spec.monitor.profiles",
    "spec.properties": (
        "spec.properties.figure_3: RaftStep Leadership ElectionSafety LeaderAppendOnly "
        "CommittedEntry Elected=ElectedLeader Reign=CommitHistory Applied",
        "spec.properties.figure_3_fast: LogMatching LeaderCompleteness StateMachineSafety",
        "spec.compat.signatures: rename_entry rename_log",
        "spec.properties.auxiliary: MonotonicTerm VoteOncePerTerm CommitStability",
    ),
    "spec.property_forms": "spec.property_forms: Happening=Observable",
    "spec.rule": "spec.rules.rule: * Group=RuleGroup Function=CoreFunction Broken=Mismatch",
    "spec.rules": (
        "spec.rules.append: append_leader append_truthful append_commit ack_term ack_confirmed",
        "spec.rules.apply: apply_committed",
        "spec.rules.commit: commit_monotonic commit_quorum commit_current_term commit_confirmed "
        "commit_claimed commit_stable",
        "spec.rules.election: elect_quorum elect_candidate",
        "spec.rules.log: leader_append_only leader_entry_term log_source follower_current_term "
        "follower_prev_match follower_splice_source follower_splice_conflict",
        "spec.rules.message: message_well_formed",
        "spec.rules.restart: restart_term restart_vote restart_log",
        "spec.rules.term: term_monotonic term_adopt term_step_down",
        "spec.rules.vote: vote_once vote_self vote_requested vote_up_to_date vote_truthful "
        "vote_grant_term vote_request_truthful",
    ),
    "spec.shadow": (
        "spec.observation.evidence",
        "spec.observation.events: Unread=UnknownMessage Witnessed=ObservedEvent",
        "spec.observation.monitor_state: * Shadow=MonitorState",
    ),
    "spec.speech": "spec.most_general.messages: * Speech=AllowedMessages",
    "spec.universe": "spec.most_general.scope: * Universe=Scope",
    "spec.proof.abstraction": "spec.proof.interpretation",
    "spec.proof.action": "spec.proof.actions.action",
    "spec.proof.actions.elections": "spec.proof.actions.election",
    "spec.proof.actions.logs": "spec.proof.actions.log",
    "spec.proof.actions.outputs": "spec.proof.actions.output",
    "spec.proof.completeness": (
        "spec.proof.invariants.completeness",
        "spec.proof.invariants.commit",
    ),
    "spec.proof.consequences": "spec.proof.invariants.consequences",
    "spec.proof.election": "spec.proof.invariants.election",
    "spec.proof.evaluation": "spec.proof.logic.evaluation",
    "spec.proof.expansion": "spec.proof.finite_domains",
    "spec.proof.extended.lemma": "spec.proof.lemma",
    "spec.proof.guards.commits": ("spec.proof.guards.commit", "spec.proof.guards.apply"),
    "spec.proof.guards.elections": (
        "spec.proof.guards.election",
        "spec.proof.guards.restart",
        "spec.proof.guards.term",
        "spec.proof.guards.vote",
    ),
    "spec.proof.guards.logs": "spec.proof.guards.log",
    "spec.proof.guards.messages": ("spec.proof.guards.message", "spec.proof.guards.append"),
    "spec.proof.invariant": "spec.proof.invariants.invariant",
    "spec.proof.logs": "spec.proof.invariants.log_matching",
    "spec.proof.obligations": (
        "spec.proof.obligations: ARGUMENTS=USABLE_LAYERS",
        "spec.proof.induction: ObligationKind PROPERTY_LAYERS Kind=ObligationKind "
        "PROPERTY_ARGUMENTS=PROPERTY_LAYERS",
    ),
    "spec.proof.properties": (
        "spec.proof.properties: OfMoment=StateProperty OfStep=ActionProperty "
        "OF_MOMENTS=STATE_PROPERTIES OF_STEPS=ACTION_PROPERTIES"
    ),
    "spec.proof.smtlib": "spec.proof.logic.smtlib",
    "spec.proof.splitting": "spec.proof.decomposition",
    "spec.proof.step": (
        "spec.proof.step: ServerTerms=SymbolicServer EvidenceTerms=SymbolicEvidence "
        "EventTerms=SymbolicEvent OutputTerms=SymbolicOutput StepTerms=SymbolicStep"
    ),
    "spec.proof.terms": (
        "spec.proof.logic.formulas: * Term=Expr Function=FunctionSymbol term_of=expr_of both=And "
        "either=Or negation=Not implies=Implies equal=Equal differ=Distinct choose=If every=ForAll "
        "some=Exists goals=subgoals subterms=subexpressions"
    ),
    "spec.proof.vocabulary": (
        "spec.proof.vocabulary: common=common_member is_alone=is_majority_alone is_grant=is_vote "
        "carries=has_entry_for LogTerms=SymbolicLog"
    ),
    "spec.proof.world": "spec.proof.state",
    # --- after 2b9d725 ---
    "spec.rules.rule": "spec.rule_forms",
    "spec.rules.text": "spec.rule_text",
    "spec.rules.prevote": "spec.extensions.elections.prevote",
    "spec.rules.contact": "spec.extensions.elections.contact",
    "spec.rules.transfer": "spec.extensions.elections.transfer",
    "spec.observation.elections": "spec.extensions.elections.evidence",
    "spec.rules.snapshot": "spec.extensions.snapshots.rules",
    "spec.observation.compaction": "spec.extensions.snapshots.compaction",
    "spec.rules.read": ("spec.extensions.reads.rules", "spec.extensions.leases.rules"),
    "spec.observation.reads": "spec.extensions.reads.evidence",
    "spec.properties.clocks": "spec.extensions.leases.clocks",
    "spec.rules.membership": "spec.extensions.membership.rules",
    "spec.membership_milestones": "spec.extensions.membership.milestones",
    "spec.rules.disk": "spec.extensions.disk.rules",
    "spec.observation.disk": "spec.extensions.disk.evidence",
    # --- after babb078 ---
    "spec.monitor.departures": "spec.monitor.deviations: * Departure=Deviation",
}
