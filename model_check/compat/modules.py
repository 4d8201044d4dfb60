"""The modules and names of `model_check` that have moved; see `raft_ref.compat.moves`."""

from raft_ref.compat.moves import Homes

MOVED: dict[str, Homes] = {
    # --- after d06e224: the kernel ---
    "model_check.counterexample": "model_check.kernel.counterexample: * shorten=minimal_replay",
    "model_check.explore": (
        "model_check.kernel.explore: * Verdict AsymmetryError MistakenClaim=UnsoundReductionError "
        "Budget UNLIMITED Beam Figures Exploration Parents Recorder TICK=PROGRESS_INTERVAL ignore "
        "explore verdict",
        "model_check.kernel.deadline: INTERRUPT",
    ),
    "model_check.interned": (
        "model_check.kernel.interning: * LATEST=NETWORK_CACHE InternedWatch=InternedMonitor"
    ),
    "model_check.network": "model_check.kernel.network",
    "model_check.relaxed": "model_check.kernel.relaxation: * Move=RelaxedStep Possible=EnabledStep",
    "model_check.system": (
        "model_check.kernel.system",
        "model_check.kernel.node: Node Outcome NotTheNode=ExternalFailure",
        "model_check.kernel.actions: Action Occur Deliver Lose",
        "model_check.kernel.network: Network Addressed",
        "model_check.kernel.monitor: Watch=Monitor Observation Violation TOTALITY",
        "model_check.kernel.contracts: attempt",
    ),
    "model_check.watch": "model_check.kernel.monitor: * PropertyWatch=PropertyMonitor",
    "model_check.workers": "model_check.kernel.worker_processes",
    "model_check.engine": "model_check.kernel.engine",
    "model_check.engine.arrays": "model_check.kernel.engine.arrays: * Column=GrowingArray",
    "model_check.engine.derived": (
        "model_check.kernel.engine.derived: * derive_left=derive_remaining "
        "derive_cut=derive_disconnected derive_forgotten=derive_pruned",
        "model_check.kernel.engine.component_steps",
        "model_check.kernel.engine.derived_images",
    ),
    "model_check.engine.explorer": (
        "model_check.kernel.engine.explorer",
        "model_check.kernel.engine.search: BATCH ROOM Options=EngineOptions Search=CompiledSearch",
        "model_check.kernel.engine.layout: NO_PARENT",
        "model_check.kernel.engine.storage: HIGHEST_NUMBER",
        "model_check.kernel.machine: SHARE_OF_MEMORY",
    ),
    "model_check.engine.judgements": (
        "model_check.kernel.engine.property_tables: * Judgements=PropertyTables"
    ),
    "model_check.engine.kernels": (
        "model_check.kernel.engine.kernels: * forget=prune follow_eager=eager_successor",
        "model_check.kernel.engine.rows",
    ),
    "model_check.engine.storage": (
        "model_check.kernel.engine.storage: * Partition=StatePartition",
        "model_check.kernel.machine",
    ),
    "model_check.engine.storing": "model_check.kernel.engine.insertion",
    "model_check.engine.symmetry": "model_check.kernel.engine.symmetry: * Group=RenamingGroup",
    "model_check.engine.uses": "model_check.kernel.engine.first_uses: * Use=FirstUse",
    # --- after d06e224: linearizability ---
    "model_check.linearizability.check": (
        "model_check.linearizability.check: Budget=SearchBudget Undecided=UndecidedHistory "
        "Verdict=LinearizabilityVerdict"
    ),
    "model_check.linearizability.format": (
        "model_check.linearizability.format: Line=OperationLine AnyLine=AnyOperationLine"
    ),
    "model_check.linearizability.history": (
        "model_check.linearizability.history: Operation=ClientOperation"
    ),
    "model_check.linearizability.models": (
        "model_check.compat.sequential_models: Read Write RegisterAction Register Append ReadAll "
        "ListAction Items AppendOnlyLists"
    ),
    "model_check.linearizability.report": "model_check.present.json.linearizable",
    "model_check.linearizability.search": (
        "model_check.linearizability.search: Configuration=SearchState Refusal=RejectedOperation "
        "Search=LinearizationSearch"
    ),
    "model_check.linearizability.witness": (
        "model_check.linearizability.witness: unexplained=refutation"
    ),
    "model_check.linearizability.words": "model_check.linearizability.explanation",
    # --- after d06e224: Raft as a system ---
    "model_check.check": (
        "model_check.raft.check: * EngineName NetworkName RaftReplay ENGINE_NAMES NETWORK_NAMES "
        "Setup CheckResult vacuous Means FASTEST check explore_system replayed"
    ),
    "model_check.cover": "model_check.raft.cover",
    "model_check.freest": (
        "model_check.raft.most_general: * Sent=MessageOrForged FreestRun=MostGeneralRun "
        "FreestSystem=MostGeneralSystem FreestNode=MostGeneralNode "
        "freest_system=most_general_system"
    ),
    "model_check.judged": (
        "model_check.raft.monitored: * Judged=MonitoredState judged=monitored "
        "JudgedNode=MonitoredNode Obeyed=RuleProperty Bench=StepChecker "
        "obeyed_rules=rule_properties judged_system=monitored_system",
        "spec.monitor.checker: STRICT",
        "spec.monitor.run: Breach=RuleViolation Docket=RunMonitor breaches=rule_violations",
    ),
    "model_check.mutants": "model_check.raft.mutants",
    "model_check.mutants.commit": (
        "model_check.raft.mutants.commit",
        "model_check.raft.mutants.apply: applied_before_committed",
    ),
    "model_check.mutants.controls": (
        "model_check.raft.mutants.controls: * "
        "candidate_takes_its_votes_along=candidate_keeps_votes_in_new_term"
    ),
    "model_check.mutants.election": (
        "model_check.raft.mutants.election: * "
        "leader_takes_its_office_along=leader_keeps_role_in_new_term"
    ),
    "model_check.mutants.mutant": "model_check.raft.mutants.mutant: * Kind=MutantKind",
    "model_check.mutants.replication": (
        "model_check.raft.mutants.replication: * "
        "leader_gives_in_to_rejection=leader_truncates_on_rejection"
    ),
    "model_check.mutants.run": "model_check.raft.mutant_run",
    "model_check.mutants.runs": "model_check.raft.known_runs",
    "model_check.raft": (
        "model_check.raft.bounds: Bounds",
        "model_check.raft.scripts: scripted",
        "model_check.raft.system: RaftAction RaftNetwork RaftSystem RaftNode environment_events "
        "raft_system",
    ),
    "model_check.renaming": (
        "spec.renaming: rename_state=rename rename_persistent=rename rename_role=rename "
        "rename_evidence=rename rename_message=rename rename_event=rename"
    ),
    "model_check.strategies": "model_check.raft.strategies",
    # --- after d06e224: the oracle ---
    "model_check.conformance": "model_check.oracle",
    "model_check.conformance.confirm": "model_check.oracle.learn.confirm",
    "model_check.conformance.consequence": (
        "model_check.stepped.exploring.escalation: * consequence=escalation"
    ),
    "model_check.conformance.explore": (
        "model_check.stepped.exploring.exploration",
        "model_check.stepped.setup",
    ),
    "model_check.conformance.finding": (
        "model_check.oracle.learn.finding: * first_breach=first_rule_violation until=cut_after"
    ),
    "model_check.conformance.learner": (
        "model_check.stepped.exploring.learner",
        "model_check.stepped.protocol.cluster",
    ),
    "model_check.conformance.likeness": (
        "model_check.stepped.play.similarity: * Likeness=Similarity closest=most_similar"
    ),
    "model_check.conformance.node": (
        "model_check.stepped.exploring.foreign_node: * ForeignWatch=ForeignMonitor",
        "model_check.stepped.protocol.observed: ForeignReplay=AdapterReplay",
        "model_check.stepped.setup: judgeable",
    ),
    "model_check.conformance.observed": (
        "model_check.stepped.protocol.observed: * Sent=AdapterSend observe=observed_state "
        "witnessed=observed_event"
    ),
    "model_check.conformance.plan": "model_check.oracle.play.plan",
    "model_check.conformance.play": "model_check.stepped.play.player",
    "model_check.conformance.process": "model_check.stepped.protocol.process",
    "model_check.conformance.protocol": (
        "model_check.oracle.adapter.protocol: * ProtocolError=AdapterProtocolError "
        "Part=ProtocolPart Reply=AdapterReply",
        "model_check.stepped.protocol.requests",
    ),
    "model_check.conformance.redo": (
        "model_check.stepped.exploring.replay: * Redone=ReplayResult redo=replay_schedule"
    ),
    "model_check.conformance.report": (
        "model_check.present.json.conform: * trial_report=campaign_report"
    ),
    "model_check.conformance.schedule": (
        "model_check.stepped.protocol.schedule: * Part=ScheduleValue DeliverPart=ScheduledDelivery "
        "LosePart=ScheduledLoss ActionPart=ScheduledAction"
    ),
    "model_check.conformance.suspicion": (
        "model_check.stepped.exploring.potential_violations: * Suspicion=PotentialViolation "
        "Hearing=RuleCheck JudgedForeignNode=MonitoredLearntNode judged_node=monitored_node "
        "hear=check_rules"
    ),
    "model_check.conformance.table": "model_check.stepped.exploring.table",
    "model_check.conformance.trial": (
        "model_check.stepped.play.campaign: * Progress=CampaignProgress Trial=Campaign "
        "try_out=run_campaign accusation=confirmed_finding"
    ),
    "model_check.conformance.walks": "model_check.oracle.play.walks",
    "model_check.conformance.witness": (
        "model_check.stepped.exploring.witness: * Testimony=WitnessResult follow_up=find_witness"
    ),
    "model_check.traces": "model_check.oracle.traces",
    "model_check.traces.court": (
        "model_check.recorded.traces.estimator: * MOST_WAYS=MAX_BELIEFS Judged=CheckedStep "
        "WatchedServer=EstimatedServer allowed=allowed_changes",
        "model_check.recorded.traces.describe: describe_belief",
    ),
    "model_check.traces.doubts": "model_check.recorded.traces.inconclusive",
    "model_check.traces.etcd": (
        "model_check.recorded.traces.etcd.reader: read",
        "model_check.recorded.traces.etcd.variants: Line=LoggedLine",
    ),
    "model_check.traces.etcd_lines": (
        "model_check.recorded.traces.etcd.lines: * MOST_DIGITS=MAX_DIGITS MOST_ENTRIES=MAX_ENTRIES "
        "told_by=message_of"
    ),
    "model_check.traces.etcd_steps": "model_check.recorded.traces.etcd.steps",
    "model_check.traces.foresight": (
        "model_check.recorded.traces.lookahead: * MOST_ENDS=MAX_ENDS Foresight=Lookahead "
        "ends_of=log_ends hints_of=log_hints"
    ),
    "model_check.traces.happening": (
        "model_check.recorded.traces.steps: * Counted=ElidedEntries Unreadable=OpaqueMessage "
        "counted=elided Told=ObservedMessage from_whom=source_of Arrived=MessageArrival "
        "Beyond=UnmodelledEvent Spliced=LogChange Base=LogBase Seen=ObservedFields "
        "NOTHING_SEEN=NOTHING_OBSERVED Sending=MessageSent Applying=EntryApplied "
        "Happening=TraceStep",
        "model_check.recorded.traces.whole: Trace",
    ),
    "model_check.traces.ledger": (
        "model_check.recorded.traces.cluster_properties: * Violated=PropertyViolation "
        "Standing=LogPosition Committed=FirstCommit Elected=LeaderOfTerm Ledger=ClusterProperties"
    ),
    "model_check.traces.lines": (
        "model_check.recorded.traces.native.lines: * SeenPart=ObservedFieldsPart "
        "ToldPart=ObservedMessagePart Line=TraceLine BeyondLine=UnmodelledLine "
        "AnyLine=AnyTraceLine CountedFields=ElidedEntriesFields"
    ),
    "model_check.traces.outcomes": (
        "model_check.recorded.traces.candidates: * MOST_PARTS=MAX_PREFIXES MOST_GROWTH=MAX_GROWTH "
        "Situation=StepContext outcomes=candidates"
    ),
    "model_check.traces.own": "model_check.recorded.traces.native.reader",
    "model_check.traces.own_parts": "model_check.recorded.traces.native.parts",
    "model_check.traces.post": (
        "model_check.recorded.traces.delivery: * Key=MessageKey Post=Delivery",
        "model_check.recorded.traces.order: in_order",
    ),
    "model_check.traces.report": "model_check.recorded.traces.report",
    "model_check.traces.verdict": (
        "model_check.recorded.traces.verdict: * Offence=TraceViolation Doubt=InconclusiveStep"
    ),
    "model_check.traces.words": (
        "model_check.recorded.traces.describe: * describe_told=describe_observed_message "
        "describe_happening=describe_step describe_seen=describe_observed_fields"
    ),
    "model_check.vectors": "model_check.oracle.vectors",
    "model_check.vectors.bugs": "model_check.stepped.vectors.bugs: * Suspects=BugAnswers",
    "model_check.vectors.format": (
        "model_check.stepped.vectors.format: * RulePart=VectorRulePart ActionPart=TraceActionPart "
        "StepFile=StepCaseFile TraceFile=TraceCaseFile"
    ),
    "model_check.vectors.taken": (
        "model_check.stepped.vectors.taken_steps: * Taken=TakenStep happening=event_of"
    ),
    # --- after d06e224: studies ---
    "model_check.bench": "model_check.studies.bench: * Configuration=BenchConfiguration",
    "model_check.cluster.bench": "model_check.bench.cluster",
    "model_check.cluster.questions": (
        "model_check.studies.cluster.checks: * Answer=ClusterAnswer Judgement=ClusterJudgement "
        "alive=no_errors counted=exactly_once"
    ),
    "model_check.necessity": (
        "model_check.studies.necessity: * Search=SearchScope explore_freest=explore_most_general"
    ),
    "model_check.proof.examples": (
        "model_check.studies.proof.finite_models: * WORLDS=DOMAINS "
        "Counterexample=CounterexampleToInduction why=find_counterexample possible=is_possible"
    ),
    "model_check.proof.prove": (
        "model_check.proof.prove: Verdict=ProofVerdict Try=Strategy TRIES=STRATEGIES "
        "Question=ProofQuestion Finding=ObligationResult Proof=ProofResult settle=discharge"
    ),
    "model_check.proof.run": (
        "model_check.studies.proof.execution: * Happening=ProofStep RUN=EXECUTION"
    ),
    "model_check.proof.walk": "model_check.studies.proof.replay: * Passage=StepResult walk=replay",
    "model_check.tlc": "model_check.studies.tlc",
    # --- after d06e224: presentation and the command line ---
    "model_check.graph": (
        "model_check.present.graph",
        "model_check.kernel.state_graph: GRAPH_LIMIT GraphTooLarge",
        "model_check.compat.graph: state_graph",
    ),
    "model_check.render": (
        "model_check.stepped.describe",
        "model_check.stepped.state_changes",
        "model_check.present.text.runs",
        "model_check.present.pytest_file",
    ),
    "model_check.report": (
        "model_check.present.json.check",
        "model_check.present.json.report",
        "model_check.raft.json_actions: ReportError encode_action decode_action",
    ),
    "model_check.study": "model_check.present.html",
    "model_check.study.environment": (
        "model_check.present.html.environment",
        "model_check.stepped.describe: describe_log",
    ),
    "model_check.study.judgement": (
        "model_check.present.html.verdict: * write_judgement=write_verdict"
    ),
    "model_check.study.proof": "model_check.present.html.proof: * Row=ProofRow Column=ProofColumn",
    "model_check.cli": "model_check.cli.main: cli run main EXIT_USAGE EXIT_INCONCLUSIVE",
    "model_check.commands": "model_check.cli",
    "model_check.commands.account": (
        "model_check.present.text.verdict_text: * Account=VerdictText "
        "account_of_replay=text_of_replay account_of_failure=text_of_failure"
    ),
    "model_check.commands.conformance": (
        "model_check.present.text.conformance: * account_of_conformance=text_of_conformance"
    ),
    "model_check.commands.outlets": "model_check.cli.sinks: * Outlets=Sinks",
    "model_check.commands.summary": "model_check.present.text.summary",
    "model_check.commands.trial": (
        "model_check.present.text.campaign: * account_of_trial=text_of_campaign"
    ),
    "model_check.pytest_plugin": "raft_ref.entry.pytest_plugin",
    # --- after 2b9d725 ---
    "model_check.plan.search": (
        "model_check.plan.plan: RUNGS=SEARCHES",
        "model_check.plan.search: Rung=PlannedSearch PlayedRuns=PlayedSchedules",
    ),
    "model_check.raft.check": (
        "model_check.kernel.means: EngineName ENGINE_NAMES COMPILED_ENGINES ADDRESS_HELP",
        "model_check.raft.setup: NetworkName NETWORK_NAMES",
        "model_check.raft.vacuity: unexercised",
    ),
    "model_check.raft.option": "model_check.kernel.option",
    "model_check.oracle.adapter.protocol": (
        "model_check.stepped.protocol.replies",
        "model_check.stepped.protocol.declarations",
        "model_check.stepped.protocol.states",
        "model_check.stepped.protocol.requests: PROTOCOL_VERSION",
        "model_check.encoding.decoding",
        "model_check.encoding.messages",
        "model_check.encoding.values",
    ),
    "model_check.raft.json_parts": "model_check.encoding.parts",
    "model_check.studies.ladder": "model_check.ladder",
    "model_check.present.json.ladder": "model_check.plan.report",
    "model_check.present.text.ladder": "model_check.plan.text",
    "model_check.present.junit": "model_check.plan.junit",
    "model_check.raft.liveness": "model_check.liveness",
    "model_check.studies.liveness": "model_check.liveness",
    "model_check.oracle.learn.liveness": "model_check.liveness.foreign",
    "model_check.present.json.liveness": "model_check.liveness.report",
    "model_check.present.text.liveness": "model_check.liveness.text",
    "model_check.studies.necessity": "model_check.rules.necessity",
    "model_check.studies.departures": "model_check.rules.departures",
    "model_check.studies.membership": "model_check.rules.membership",
    "model_check.present.json.rules": "model_check.rules.report",
    "model_check.studies.proof": "model_check.proof",
    "model_check.present.json.prove": "model_check.proof.report",
    "model_check.studies.cluster.bench": "model_check.bench.cluster",
    "model_check.studies.cluster.catch_up": "model_check.bench.catch_up",
    "model_check.studies.cluster": "model_check.cluster",
    "model_check.present.json.cluster": "model_check.cluster.report",
    "model_check.studies.bench": "model_check.bench.engines",
    "model_check.studies.bench_engine": "model_check.bench.profile",
    "model_check.studies.bench_oracle": "model_check.bench.conform",
    "model_check.studies.bench_ray": "model_check.bench.on_ray",
    "model_check.studies.tlc": "model_check.bench.tlc",
    "model_check.present.json.bench": "model_check.bench.report",
    "model_check.present.json.bench_cluster": "model_check.bench.cluster_report",
    "model_check.present.html": "model_check.pages",
    "model_check.raft.known_runs": "model_check.raft.runs.stored",
    "model_check.studies.kept_runs": (
        "model_check.raft.runs.stored",
        "model_check.raft.runs.replays",
        "model_check.rules.runs",
    ),
    "model_check.studies.fixed_runs": "model_check.raft.runs.replays",
    "model_check.cli.cluster": "model_check.cli.cluster.commands: * cluster_command",
    "model_check.cli.adapter_options": "model_check.cli.options.adapter",
    "model_check.cli.checkpoint_options": "model_check.cli.options.checkpoints",
    "model_check.cli.profile_option": "model_check.cli.options.profile",
    "model_check.cli.cluster_demo": "model_check.cli.cluster.demo",
    "model_check.cli.cluster_run": "model_check.cli.cluster.run",
    "model_check.cli.cluster_simulate": "model_check.cli.cluster.simulate",
    "model_check.cli.cluster_torture": "model_check.cli.cluster.torture",
    "model_check.oracle.learn.confirm": "model_check.stepped.confirming.confirm",
    "model_check.oracle.learn.finding": "model_check.stepped.confirming.finding",
    "model_check.oracle.learn.difference": "model_check.stepped.confirming.difference",
    "model_check.oracle.play.live_run": "model_check.stepped.play.recording",
    "model_check.oracle.play.catch_up": "model_check.stepped.play.translation",
    "model_check.oracle.play.goals": "model_check.runs.consequences.guides",
    "model_check.oracle.play.survey": "model_check.plan.adapter.played",
    "model_check.oracle.play.live_servers": "model_check.stepped.confirming.live_servers",
    "model_check.oracle.play.generators": "model_check.drive.choosers.phases",
    "model_check.oracle.play.generators.batches": "model_check.runs.choosers.phases.kinds",
    "model_check.oracle.schedules.episodes": "model_check.runs.choosers.phases.partitions",
    "model_check.oracle.play.walks": "model_check.oracle.play.generators.walks",
    "model_check.oracle.play.partitions": "model_check.oracle.play.generators.partitions",
    "model_check.oracle.play.elections": "model_check.oracle.play.generators.elections",
    "model_check.oracle.play.snapshots": "model_check.oracle.play.generators.snapshots",
    "model_check.oracle.play.reads": "model_check.oracle.play.generators.reads",
    "model_check.oracle.play.membership": "model_check.oracle.play.generators.membership",
    "model_check.stepped.exploring.foreign_node": (
        "model_check.stepped.exploring.learnt_node: * ForeignNode=LearntNode",
        "model_check.stepped.confirming.servers: ForeignMilestone=AdapterMilestone "
        "ForeignMonitor=AdapterMonitor ForeignSystem=AdapterSystem foreign_system=adapter_system",
        "model_check.stepped.confirming.step: in_core_terms",
    ),
    "model_check.stepped.exploring.table": (
        "model_check.stepped.exploring.table_file: TABLE_VERSION",
        "model_check.stepped.confirming.step: LearntStep=AdapterStep learnt_from=step_in_outcome "
        "kind_of_failure",
    ),
    "model_check.raft.mutants.election": "model_check.raft.mutants.voters",
    "model_check.raft.mutants.replication": (
        "model_check.raft.mutants.acknowledgements",
        "model_check.raft.mutants.leaders",
    ),
    "model_check.raft.mutants.controls": "model_check.raft.mutants.log_controls",
    # --- after fe6c759 ---
    "model_check.oracle.guided.servers": "model_check.runs.servers",
    "model_check.oracle.guided.core": "model_check.runs.core",
    "model_check.oracle.guided.run": "model_check.runs.run",
    "model_check.oracle.guided.judge": "model_check.drive.judge",
    "model_check.oracle.guided.details": "model_check.runs.details",
    "model_check.oracle.guided.rarity": "model_check.runs.rarity",
    "model_check.oracle.guided.shortening": "model_check.runs.shorten",
    "model_check.oracle.guided.retaking": "model_check.drive.retaking",
    "model_check.oracle.guided.goals": (
        "model_check.runs.healing.goals",
        "model_check.runs.healing.exemptions",
        "model_check.drive.healing.lack: Lack",
        "model_check.runs.healing.reads: MOST_READS",
    ),
    "model_check.oracle.guided.healing": "model_check.runs.healing.phase",
    "model_check.oracle.guided.healed": "model_check.runs.healing.healed",
    "model_check.oracle.guided.environment": "model_check.runs.choosers.environment",
    "model_check.oracle.guided.rates": "model_check.runs.choosers.rates",
    "model_check.oracle.guided.requests": "model_check.runs.choosers.requests",
    "model_check.oracle.guided.search": "model_check.runs.guided.search",
    "model_check.oracle.guided.survey": "model_check.drive.guided.survey",
    "model_check.oracle.guided.precursors": "model_check.drive.guided.precursors",
    "model_check.oracle.stall": "model_check.drive.stall",
    "model_check.oracle.cost": "model_check.drive.cost",
    "model_check.raft.strategies.machines": "model_check.stepped.stateful.rules",
    "model_check.raft.strategies.cluster": (
        "model_check.stepped.stateful.cluster",
        "model_check.stepped.stateful.rules: Implementation",
    ),
    "model_check.oracle.consequences.driver": "model_check.runs.goals",
    "model_check.oracle.consequences": "model_check.drive.consequences",
    "model_check.stepped.protocol.configurations": (
        "model_check.runs.configurations: last_members is_requestable change_towards"
    ),
    "model_check.oracle.guided.situations": "model_check.drive.situations",
    "model_check.oracle.guided.replay": (
        "model_check.stepped.schedules.healing",
        "model_check.runs.healing.replay: replay_healed",
    ),
    "model_check.stepped.confirming.failures": (
        "model_check.runs.failures: MOST_KINDS MOST_WASTE TOO_MANY is_failure is_known"
    ),
    "model_check.stepped.setup": "model_check.runs.configurations: voters_at_start",
    "model_check.wiretap.lab.repeatable": "model_check.oracle.libraries.go_runtime",
    # --- after e4ae29f ---
    "model_check.drive.baseline": "model_check.findings",
    "model_check.drive.baseline.signature": "model_check.findings.signature: * ENOUGH=MIN_SAMPLES",
    "model_check.runs.bursts": (
        "model_check.runs.bursts: FEWEST_LAPS=MIN_REPETITIONS LONGEST_LAP=MAX_PERIOD"
    ),
    "model_check.runs.choosers.backlogs": (
        "model_check.runs.choosers.backlogs: SKIPPED=SKIP_CHANCE PATIENCE=SETTLING_MOVES"
    ),
    "model_check.runs.choosers.environment": (
        "model_check.runs.choosers.environment: RESENT=RESEND_CHANCE"
    ),
    "model_check.runs.choosers.phases.partitions": (
        "model_check.runs.choosers.phases.partitions: LATE=LATE_CHANCE REORDERED=REORDER_CHANCE "
        "CRASH=CRASH_CHANCE IMPATIENT=EARLY_HEARTBEAT TORN=EARLY_CRASH PATIENCE=MAX_EXCHANGE"
    ),
    "model_check.runs.choosers.rates": (
        "model_check.runs.choosers.rates: Happening=EnvironmentActivity"
    ),
    "model_check.runs.choosers.scripted": (
        "model_check.runs.chooser: ScriptMoves=ChosenMoves",
        "model_check.runs.choosers.scripted: PATIENCE=MAX_MOVES_PER_SERVER "
        "KEPT_BACK=MAX_OLD_MESSAGES",
    ),
    "model_check.drive.consequences.attacks": (
        "model_check.runs.consequences.violation_strategies: * Attacks=ViolationStrategies"
    ),
    "model_check.runs.consequences.causes": (
        "model_check.runs.consequences.causes: serve_liveness=are_liveness_rules"
    ),
    "model_check.drive.consequences.culprits": (
        "model_check.runs.consequences.cause_names: * Culprits=CauseNames"
    ),
    "model_check.runs.consequences.guides": (
        "model_check.runs.consequences.guides: Cue=GuideStep Following=GuideFollower"
    ),
    "model_check.drive.consequences.hazards": (
        "model_check.runs.consequences.risk: * FAR=MAX_MISSING_VOTES Hazards=RiskScores "
        "Outlook=RiskEstimator"
    ),
    "model_check.runs.consequences.monitor": (
        "model_check.runs.consequences.monitor: HarmJudge=ConsequenceChecker"
    ),
    "model_check.runs.consequences.search": (
        "model_check.runs.consequences.search: GUIDED=GUIDED_SHARE LONGEST=MAX_MOVES_PER_SERVER "
        "KEPT=RUNS_PER_BUCKET GREED=CLOSENESS_FACTOR HEALING=FAULT_FREE_SHARE"
    ),
    "model_check.drive.consequences.tactics": (
        "model_check.runs.consequences.strategies: * Tactics=Strategies"
    ),
    "model_check.drive.cost": (
        "model_check.findings.cost: * ANSWERS=CLIENT_ANSWERS DAMAGE=DATA_DAMAGE "
        "SAFETY=SAFETY_VIOLATIONS HARM=CASCADING_VIOLATIONS"
    ),
    "model_check.runs.failures": (
        "model_check.runs.failures: RESTART=RESTART_COST HANG=HANG_COST",
        "model_check.findings.crashes: NO_ANSWER",
    ),
    "model_check.runs.goals": (
        "model_check.runs.goals: OF_ELECTIONS=ELECTION_MESSAGES OF_LOGS=LOG_MESSAGES"
    ),
    "model_check.runs.guided.large": "model_check.runs.guided.large: FOR_LAPS=LOAD_SHARE",
    "model_check.drive.guided.precursors": (
        "model_check.runs.guided.earlier_violations: * Precursors=EarlierViolations"
    ),
    "model_check.runs.guided.search": (
        "model_check.runs.guided.search: EXTENSION=EXTENSION_SHARE FRESH=FRESH_SHARE "
        "LONGEST=MAX_LENGTH_FACTOR WITH_BURST=BURST_SHARE TOURNAMENT=TOURNAMENT_SIZE "
        "IN_VAIN=TIMEOUT_PENALTY Reach=SearchCoverage"
    ),
    "model_check.drive.guided.survey": (
        "model_check.runs.guided.continuing: * SurveyJudge=ContinuingChecker "
        "Survey=ContinuingSearch"
    ),
    "model_check.runs.healing.healed": (
        "model_check.runs.healing.healed: SHARE=HEALING_SHARE AGAIN=HEAL_AGAIN_SHARE"
    ),
    "model_check.runs.healing.phase": (
        "model_check.runs.healing.healer: LOGS_GROW LONGEST_CIRCLE MOST_LUCKY_ELECTIONS"
    ),
    "model_check.drive.healing.lack": "model_check.runs.healing.unmet: * Lack=UnmetGoal",
    "model_check.drive.healing.patience": (
        "model_check.runs.healing.limits: * Patience=RecoveryLimits"
    ),
    "model_check.drive.judge": (
        "model_check.runs.run_checker: * Judge=RunChecker PropertyJudge=PropertyChecker"
    ),
    "model_check.runs.links": "model_check.runs.links: Sending=SentMessage",
    "model_check.drive.rejuvenation": (
        "model_check.runs.age_reduction: * Rejuvenation=AgeReduction"
    ),
    "model_check.drive.retaking": (
        "model_check.runs.move_removal: * DENSE=CHECKPOINTED_TAIL Retaking=MoveRemoval"
    ),
    "model_check.runs.servers": "model_check.runs.servers: M=MessageT",
    "model_check.runs.shorten": (
        "model_check.runs.shorten: LONG=COSTLY_LENGTH FOR_ELECTIONS=ELECTION_REMOVAL_BUDGET "
        "LARGE=LARGE_RUN_MOVES FOR_LARGE=LARGE_RUN_BUDGET"
    ),
    "model_check.runs.situation_observer": (
        "model_check.runs.situation_observer: stance_at=state_class_at"
    ),
    "model_check.drive.situations": (
        "model_check.raft.situations: * Stance=ServerStateClass stance_of=state_class_of"
    ),
    "model_check.drive.stall": "model_check.findings.stall",
    "model_check.plan.aged": "model_check.plan.aged: AgedSurvey=OldClusterSearch",
    "model_check.ladder.climb": (
        "model_check.plan.execution: * AFTER_SAFE=SEARCHES_AFTER_HARMLESS "
        "FOR_COSTS=CONSEQUENCE_SHARE climb=run_plan"
    ),
    "model_check.plan.costs": (
        "model_check.plan.consequences: * OF_LIVENESS=LIVENESS_DIVISOR SHORTENING=SHORTENING_STEPS "
        "LOSS=LOST_COMMIT AFTER_DIVERGENCE=DIVERGENCE_DIVISOR"
    ),
    "model_check.plan.adapter.results": (
        "model_check.plan.adapter.results: rung_fault=search_finding"
    ),
    "model_check.plan.guided": (
        "model_check.plan.guided: RESERVE=RESERVED_SECONDS HURRY=SHORTEN_AT_ONCE_SHARE"
    ),
    "model_check.plan.large": "model_check.plan.large: MOST_ADDED=MOST_ADDED_STEPS",
    "model_check.plan.measure": "model_check.plan.measure: LIMIT=SECONDS_PER_CELL",
    "model_check.plan.plan": (
        "model_check.plan.plan: UNMEASURED=UNMEASURED_SECONDS cost=estimated_seconds"
    ),
    "model_check.plan.adapter.played": "model_check.plan.adapter.played: PlayedSurvey=PlayedSearch",
    "model_check.plan.reference": (
        "model_check.plan.reference: SHARE=STEP_SHARE OFTEN=MIN_OCCURRENCES"
    ),
    "model_check.plan.speculation": "model_check.plan.speculation: Scouts=SpeculativeSearches",
    "model_check.plan.subject": (
        "model_check.plan.results: F=CounterexampleT RungFault=SearchFinding"
    ),
    "model_check.plan.text": (
        "model_check.plan.notes: notes_on_uncombined",
        "model_check.plan.plan_table: rungs_table=searches_table",
    ),
    "model_check.plan.verdict": (
        "model_check.plan.verdict: Climb=PlanResult MARGIN=ESTIMATE_MARGIN START=STARTUP_SECONDS"
    ),
    "model_check.oracle.baseline_file": "model_check.findings.baseline_file",
    "model_check.oracle.libraries": "model_check.libraries",
    "model_check.oracle.play.recalling": (
        "model_check.stepped.servers.caching: * RecallingServers=CachingServers"
    ),
    "model_check.present.json.report": "model_check.present.json.report: P=StructT",
    "model_check.present.text.answer": "model_check.findings.severity: Severity",
    "model_check.present.text.story": (
        "model_check.present.text.clauses: NOISE MINOR USUAL MOST_LISTED"
    ),
    "model_check.present.text.wording": "model_check.present.text.notes: note_rows",
    "model_check.raft.most_general": "model_check.raft.most_general: SentMessage=MessageOrForged",
    "model_check.recorded.wire.calls": (
        "model_check.recorded.wire.calls: OF_LEADERS=LEADER_REQUESTS EntryPlace=EntryIndexTerm"
    ),
    "model_check.recorded.wire.checks": (
        "model_check.recorded.wire.checks: WireBreach=WireViolation"
    ),
    "model_check.recorded.wire.files": (
        "model_check.recorded.wire.files: judge_file=check_wire_file "
        "read_and_judge=read_and_check_wire"
    ),
    "model_check.recorded.wire.hints": (
        "model_check.recorded.wire.hints: RECENT=HASTY_ELECTION_MS MANY=MIN_REPEATS "
        "OF_STALLS=STALL_HINTS"
    ),
    "model_check.wiretap.judge": (
        "model_check.recorded.wire.verdict: * judge_wire=check_wire judge_recording=check_recording"
    ),
    "model_check.recorded.lab.edits": "model_check.recorded.lab.edits: RENAMED=RENAMED_PREFIX",
    "model_check.recorded.lab.plan": (
        "model_check.recorded.lab.runs: * SLEEPERS=REAL_TIME_RUNS_PER_JOB JudgedRun=CheckedLabRun "
        "LabPlan=LabRuns",
        "model_check.recorded.lab.check: judge_lab=check_lab",
    ),
    "model_check.stepped.servers.adapter": "model_check.stepped.servers.confirmation: confirmed",
    "model_check.wiretap.lab.process": "model_check.recorded.runner.process: * RunOrder=RunSpec",
    "model_check.recorded.lab.report": "model_check.recorded.lab.report: LabWord=LabVerdictName",
    "model_check.wiretap.lab.toolchain": (
        "model_check.targets.go: * OLDEST=OLDEST_MINOR GoToolchain=GoInstallation"
    ),
    "model_check.recorded.maelstrom.dialect": (
        "model_check.recorded.maelstrom.dialect: OF_LEADERS=LEADER_REQUESTS "
        "MessageGist=MessageMeaning"
    ),
    "model_check.recorded.maelstrom.network": (
        "model_check.recorded.maelstrom.network: NodeFlight=MessageInFlight"
    ),
    "model_check.recorded.maelstrom.report": (
        "model_check.recorded.maelstrom.report: NodesWord=MaelstromVerdictName"
    ),
    "model_check.recorded.maelstrom.runs": (
        "model_check.recorded.maelstrom.runs: JudgedNodes=MaelstromResult judge_nodes=check_nodes"
    ),
    "model_check.recorded.maelstrom.steering": (
        "model_check.recorded.maelstrom.steering: PATIENCE=MIN_ELECTION_WAIT "
        "MOMENT=REACTION_SECONDS"
    ),
    "model_check.recorded.wire.names": (
        "raft_ref.field_names: * OF_RAFT=RAFT_FIELD OF_MEMBERSHIP=MEMBERSHIP_FIELD "
        "OF_CHANGE=CHANGE_FIELD HARMLESS_FLAG=TRANSFER_FLAG"
    ),
    "model_check.recorded.wire.origins": (
        "model_check.recorded.wire.origins: OriginSurvey=OriginEvidence"
    ),
    "model_check.wiretap.promises": (
        "model_check.recorded.wire.acknowledgements: * PromisedEntry=RequiredEntry "
        "TermPledges=TermActivity ServerPledges=ServerActivity "
        "PromiseChecks=AcknowledgementChecks"
    ),
    "model_check.recorded.wire.report": (
        "model_check.recorded.wire.report: WireWord=WireVerdictName"
    ),
    "model_check.recorded.wire.storage": "model_check.recorded.wire.storage: V=ValueT",
    "model_check.recorded.threaded.causes": "model_check.findings.severity: gravity=severity_class",
    "model_check.wiretap.threaded.rates": "model_check.findings.rates",
    "model_check.recorded.threaded.runs": (
        "model_check.recorded.threaded.runs: judged_run=run_and_check"
    ),
    # --- after ed56409 ---
    "model_check.stepped.protocol.observed": (
        "model_check.stepped.protocol.reported_state: observed_state",
        "model_check.stepped.protocol.reported_outputs: reported_outputs lost_reads "
        "require_begun_rounds",
    ),
    # --- after babb078 ---
    "model_check.cli.ladder": "model_check.cli.plan",
    "model_check.ladder.rungs": "model_check.plan.search",
    "model_check.ladder.searches": "model_check.plan.speculation",
    "model_check.drive": "model_check.runs",
    "model_check.explorer": "model_check.web.explorer",
    "model_check.ladder": "model_check.plan",
    "model_check.libraries": "model_check.targets",
    "model_check.oracle": "model_check.stepped",
    "model_check.oracle.adapter": "model_check.stepped.protocol",
    "model_check.oracle.foreign": "model_check.stepped.confirming",
    "model_check.oracle.guided": "model_check.stepped.servers",
    "model_check.oracle.kits": "model_check.adapters.kits",
    "model_check.oracle.learn": "model_check.stepped.exploring",
    "model_check.oracle.skeletons": "model_check.adapters.skeletons",
    "model_check.oracle.traces": "model_check.recorded.traces",
    "model_check.oracle.wire": "model_check.encoding",
    "model_check.pages": "model_check.web.pages",
    "model_check.present.json.trace": "model_check.recorded.traces.report",
    "model_check.present.text.trace": "model_check.recorded.traces.text",
    "model_check.symbolic": "model_check.proof.interpreter",
    "model_check.wiretap": "model_check.recorded.wire",
    "model_check.wiretap.lab": "model_check.recorded.lab",
    "model_check.wiretap.maelstrom": "model_check.recorded.maelstrom",
    "model_check.wiretap.proxy": "model_check.recorded.proxy",
    "model_check.wiretap.runner": "model_check.recorded.runner",
    "model_check.wiretap.threaded": "model_check.recorded.threaded",
    "model_check.libraries.locating.location": "model_check.findings.location",
    "model_check.recorded.threaded.plan": "model_check.recorded.threaded.search",
    "model_check.targets.projects.trees": (
        "model_check.targets.checkout",
        "model_check.targets.revisions: revision_tree",
    ),
    "model_check.targets.projects.build": "model_check.targets.projects.copies: built_copy",
    "model_check.ladder.foreign": (
        "model_check.plan.adapter.subject: * ForeignSubject=AdapterSubject "
        "foreign_subject=adapter_subject"
    ),
    "model_check.ladder.foreign_results": "model_check.plan.adapter.results",
    "model_check.ladder.foreign_searches": "model_check.plan.adapter.searches",
    "model_check.ladder.lasting": "model_check.plan.adapter.lasting",
    "model_check.ladder.played": "model_check.plan.adapter.played",
    "model_check.ladder.shortcuts": "model_check.plan.adapter.shortcuts",
    "model_check.oracle.play.caching": "model_check.stepped.servers.caching",
    "model_check.oracle.play.plan": (
        "model_check.stepped.play.selection: * Plan=RunSelection PlannedRun=SelectedRun"
    ),
    "model_check.cli.known_bugs": "model_check.conform.known_bugs",
    "model_check.cli.locations": "model_check.conform.locations",
    "model_check.present.text.annotations": "model_check.conform.output.annotations",
    "model_check.present.text.conform_answer": "model_check.conform.output.answer",
    "model_check.cli.probes": "model_check.cli.options.building",
    "model_check.libraries.coverage.go": "model_check.targets.coverage.meter",
    "model_check.libraries.coverage.project": "model_check.targets.coverage.meter",
    "model_check.libraries.locating.project": "model_check.targets.locating.locator",
    "model_check.recorded.threaded.answer": "model_check.conform.output.views.threads",
    "model_check.recorded.threaded.report": "model_check.conform.output.threaded_report",
    "model_check.cli.changed_lines": "model_check.targets.measuring",
    "model_check.findings.cost": "model_check.findings.consequence: * Cost=Consequence",
    "model_check.findings.harm": "model_check.findings.lesser_consequences",
    "model_check.liveness.foreign": "model_check.liveness.adapter",
    "model_check.present.text.departures": "model_check.present.text.deviations",
    "model_check.rules.departures": "model_check.rules.deviations",
    # --- after a049b2b ---
    "model_check.stepped.stateful": "model_check.stateful",
    "model_check.stateful.machines": "model_check.stateful.adapter_machine: adapter_machine",
    "model_check.stateful.implementations": "model_check.stateful.of_adapter: OfAdapter",
}
