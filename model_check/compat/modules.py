"""The modules and names of `model_check` that have moved; see `raft_ref.compat.moves`."""

from raft_ref.compat.moves import Homes

MOVED: dict[str, Homes] = {
    # --- after d06e224: the kernel ---
    ".counterexample": ".kernel.counterexample: * shorten=minimal_replay",
    ".explore": (
        ".kernel.explore: * Verdict AsymmetryError MistakenClaim=UnsoundReductionError Budget "
        "UNLIMITED Beam Figures Exploration Parents Recorder TICK=PROGRESS_INTERVAL ignore "
        "explore verdict",
        ".kernel.deadline: INTERRUPT",
    ),
    ".interned": ".kernel.interning: * LATEST=NETWORK_CACHE InternedWatch=InternedMonitor",
    ".network": ".kernel.network",
    ".relaxed": ".kernel.relaxation: * Move=RelaxedStep Possible=EnabledStep",
    ".system": (
        ".kernel.system",
        ".kernel.node: Node Outcome NotTheNode=ExternalFailure",
        ".kernel.actions: Action Occur Deliver Lose",
        ".kernel.network: Network Addressed",
        ".kernel.monitor: Watch=Monitor Observation Violation TOTALITY",
        ".kernel.contracts: attempt",
    ),
    ".watch": ".kernel.monitor: * PropertyWatch=PropertyMonitor",
    ".workers": ".kernel.worker_processes",
    ".engine": ".kernel.engine",
    ".engine.arrays": ".kernel.engine.arrays: * Column=GrowingArray",
    ".engine.derived": (
        ".kernel.engine.derived: * derive_left=derive_remaining derive_cut=derive_disconnected "
        "derive_forgotten=derive_pruned",
        ".kernel.engine.component_steps",
        ".kernel.engine.derived_images",
    ),
    ".engine.explorer": (
        ".kernel.engine.explorer",
        ".kernel.engine.search: BATCH ROOM Options=EngineOptions Search=CompiledSearch",
        ".kernel.engine.layout: NO_PARENT",
        ".kernel.engine.storage: HIGHEST_NUMBER",
        ".kernel.machine: SHARE_OF_MEMORY",
    ),
    ".engine.judgements": ".kernel.engine.property_tables: * Judgements=PropertyTables",
    ".engine.kernels": (
        ".kernel.engine.kernels: * forget=prune follow_eager=eager_successor",
        ".kernel.engine.rows",
    ),
    ".engine.storage": (".kernel.engine.storage: * Partition=StatePartition", ".kernel.machine"),
    ".engine.storing": ".kernel.engine.insertion",
    ".engine.symmetry": ".kernel.engine.symmetry: * Group=RenamingGroup",
    ".engine.uses": ".kernel.engine.first_uses: * Use=FirstUse",
    # --- after d06e224: linearizability ---
    ".linearizability.check": (
        "Budget=SearchBudget Undecided=UndecidedHistory Verdict=LinearizabilityVerdict"
    ),
    ".linearizability.format": "Line=OperationLine AnyLine=AnyOperationLine",
    ".linearizability.history": "Operation=ClientOperation",
    ".linearizability.models": (
        ".compat.sequential_models: Read Write RegisterAction Register Append ReadAll ListAction "
        "Items AppendOnlyLists"
    ),
    ".linearizability.report": ".present.json.linearizable",
    ".linearizability.search": (
        "Configuration=SearchState Refusal=RejectedOperation Search=LinearizationSearch"
    ),
    ".linearizability.witness": "unexplained=refutation",
    ".linearizability.words": ".linearizability.explanation",
    # --- after d06e224: Raft as a system ---
    ".check": (
        ".raft.check: * EngineName NetworkName RaftReplay ENGINE_NAMES NETWORK_NAMES Setup "
        "CheckResult vacuous Means FASTEST check explore_system replayed"
    ),
    ".cover": ".raft.cover",
    ".freest": (
        ".raft.most_general: * Sent=MessageOrForged FreestRun=MostGeneralRun "
        "FreestSystem=MostGeneralSystem FreestNode=MostGeneralNode "
        "freest_system=most_general_system"
    ),
    ".judged": (
        ".raft.monitored: * Judged=MonitoredState judged=monitored JudgedNode=MonitoredNode "
        "Obeyed=RuleProperty Bench=StepChecker obeyed_rules=rule_properties "
        "judged_system=monitored_system",
        "spec.monitor.checker: STRICT",
        "spec.monitor.run: Breach=RuleViolation Docket=RunMonitor breaches=rule_violations",
    ),
    ".mutants": ".raft.mutants",
    ".mutants.commit": (".raft.mutants.commit", ".raft.mutants.apply: applied_before_committed"),
    ".mutants.controls": (
        ".raft.mutants.controls: * "
        "candidate_takes_its_votes_along=candidate_keeps_votes_in_new_term"
    ),
    ".mutants.election": (
        ".raft.mutants.election: * leader_takes_its_office_along=leader_keeps_role_in_new_term"
    ),
    ".mutants.mutant": ".raft.mutants.mutant: * Kind=MutantKind",
    ".mutants.replication": (
        ".raft.mutants.replication: * leader_gives_in_to_rejection=leader_truncates_on_rejection"
    ),
    ".mutants.run": ".raft.mutant_run",
    ".mutants.runs": ".raft.known_runs",
    ".raft": (
        ".raft.bounds: Bounds",
        ".raft.scripts: scripted",
        ".raft.system: RaftAction RaftNetwork RaftSystem RaftNode environment_events raft_system",
    ),
    ".renaming": (
        "spec.renaming: rename_state=rename rename_persistent=rename rename_role=rename "
        "rename_evidence=rename rename_message=rename rename_event=rename"
    ),
    ".strategies": ".raft.strategies",
    # --- after d06e224: the oracle ---
    ".conformance": ".oracle",
    ".conformance.confirm": ".oracle.learn.confirm",
    ".conformance.consequence": ".stepped.exploring.escalation: * consequence=escalation",
    ".conformance.explore": (".stepped.exploring.exploration", ".stepped.setup"),
    ".conformance.finding": (
        ".oracle.learn.finding: * first_breach=first_rule_violation until=cut_after"
    ),
    ".conformance.learner": (".stepped.exploring.learner", ".stepped.protocol.cluster"),
    ".conformance.likeness": ".stepped.play.similarity: * Likeness=Similarity closest=most_similar",
    ".conformance.node": (
        ".stepped.exploring.foreign_node: * ForeignWatch=ForeignMonitor",
        ".stepped.protocol.observed: ForeignReplay=AdapterReplay",
        ".stepped.setup: judgeable",
    ),
    ".conformance.observed": (
        ".stepped.protocol.observed: * Sent=AdapterSend observe=observed_state "
        "witnessed=observed_event"
    ),
    ".conformance.plan": ".oracle.play.plan",
    ".conformance.play": ".stepped.play.player",
    ".conformance.process": ".stepped.protocol.process",
    ".conformance.protocol": (
        ".oracle.adapter.protocol: * ProtocolError=AdapterProtocolError Part=ProtocolPart "
        "Reply=AdapterReply",
        ".stepped.protocol.requests",
    ),
    ".conformance.redo": ".stepped.exploring.replay: * Redone=ReplayResult redo=replay_schedule",
    ".conformance.report": ".present.json.conform: * trial_report=campaign_report",
    ".conformance.schedule": (
        ".stepped.protocol.schedule: * Part=ScheduleValue DeliverPart=ScheduledDelivery "
        "LosePart=ScheduledLoss ActionPart=ScheduledAction"
    ),
    ".conformance.suspicion": (
        ".stepped.exploring.potential_violations: * Suspicion=PotentialViolation "
        "Hearing=RuleCheck JudgedForeignNode=MonitoredLearntNode judged_node=monitored_node "
        "hear=check_rules"
    ),
    ".conformance.table": ".stepped.exploring.table",
    ".conformance.trial": (
        ".stepped.play.campaign: * Progress=CampaignProgress Trial=Campaign try_out=run_campaign "
        "accusation=confirmed_finding"
    ),
    ".conformance.walks": ".oracle.play.walks",
    ".conformance.witness": (
        ".stepped.exploring.witness: * Testimony=WitnessResult follow_up=find_witness"
    ),
    ".traces": ".oracle.traces",
    ".traces.court": (
        ".recorded.traces.estimator: * MOST_WAYS=MAX_BELIEFS Judged=CheckedStep "
        "WatchedServer=EstimatedServer allowed=allowed_changes",
        ".recorded.traces.describe: describe_belief",
    ),
    ".traces.doubts": ".recorded.traces.inconclusive",
    ".traces.etcd": (
        ".recorded.traces.etcd.reader: read",
        ".recorded.traces.etcd.variants: Line=LoggedLine",
    ),
    ".traces.etcd_lines": (
        ".recorded.traces.etcd.lines: * MOST_DIGITS=MAX_DIGITS MOST_ENTRIES=MAX_ENTRIES "
        "told_by=message_of"
    ),
    ".traces.etcd_steps": ".recorded.traces.etcd.steps",
    ".traces.foresight": (
        ".recorded.traces.lookahead: * MOST_ENDS=MAX_ENDS Foresight=Lookahead ends_of=log_ends "
        "hints_of=log_hints"
    ),
    ".traces.happening": (
        ".recorded.traces.steps: * Counted=ElidedEntries Unreadable=OpaqueMessage counted=elided "
        "Told=ObservedMessage from_whom=source_of Arrived=MessageArrival Beyond=UnmodelledEvent "
        "Spliced=LogChange Base=LogBase Seen=ObservedFields NOTHING_SEEN=NOTHING_OBSERVED "
        "Sending=MessageSent Applying=EntryApplied Happening=TraceStep",
        ".recorded.traces.whole: Trace",
    ),
    ".traces.ledger": (
        ".recorded.traces.cluster_properties: * Violated=PropertyViolation Standing=LogPosition "
        "Committed=FirstCommit Elected=LeaderOfTerm Ledger=ClusterProperties"
    ),
    ".traces.lines": (
        ".recorded.traces.native.lines: * SeenPart=ObservedFieldsPart "
        "ToldPart=ObservedMessagePart Line=TraceLine BeyondLine=UnmodelledLine "
        "AnyLine=AnyTraceLine CountedFields=ElidedEntriesFields"
    ),
    ".traces.outcomes": (
        ".recorded.traces.candidates: * MOST_PARTS=MAX_PREFIXES MOST_GROWTH=MAX_GROWTH "
        "Situation=StepContext outcomes=candidates"
    ),
    ".traces.own": ".recorded.traces.native.reader",
    ".traces.own_parts": ".recorded.traces.native.parts",
    ".traces.post": (
        ".recorded.traces.delivery: * Key=MessageKey Post=Delivery",
        ".recorded.traces.order: in_order",
    ),
    ".traces.report": ".recorded.traces.report",
    ".traces.verdict": ".recorded.traces.verdict: * Offence=TraceViolation Doubt=InconclusiveStep",
    ".traces.words": (
        ".recorded.traces.describe: * describe_told=describe_observed_message "
        "describe_happening=describe_step describe_seen=describe_observed_fields"
    ),
    ".vectors": ".oracle.vectors",
    ".vectors.bugs": ".stepped.vectors.bugs: * Suspects=BugAnswers",
    ".vectors.format": (
        ".stepped.vectors.format: * RulePart=VectorRulePart ActionPart=TraceActionPart "
        "StepFile=StepCaseFile TraceFile=TraceCaseFile"
    ),
    ".vectors.taken": ".stepped.vectors.taken_steps: * Taken=TakenStep happening=event_of",
    # --- after d06e224: studies ---
    ".bench": ".studies.bench: * Configuration=BenchConfiguration",
    ".cluster.bench": ".bench.cluster",
    ".cluster.questions": (
        ".studies.cluster.checks: * Answer=ClusterAnswer Judgement=ClusterJudgement "
        "alive=no_errors counted=exactly_once"
    ),
    ".necessity": ".studies.necessity: * Search=SearchScope explore_freest=explore_most_general",
    ".proof.examples": (
        ".studies.proof.finite_models: * WORLDS=DOMAINS Counterexample=CounterexampleToInduction "
        "why=find_counterexample possible=is_possible"
    ),
    ".proof.prove": (
        "Verdict=ProofVerdict Try=Strategy TRIES=STRATEGIES Question=ProofQuestion "
        "Finding=ObligationResult Proof=ProofResult settle=discharge"
    ),
    ".proof.run": ".studies.proof.execution: * Happening=ProofStep RUN=EXECUTION",
    ".proof.walk": ".studies.proof.replay: * Passage=StepResult walk=replay",
    ".tlc": ".studies.tlc",
    # --- after d06e224: presentation and the command line ---
    ".graph": (
        ".present.graph",
        ".kernel.state_graph: GRAPH_LIMIT GraphTooLarge",
        ".compat.graph: state_graph",
    ),
    ".render": (
        ".stepped.describe",
        ".stepped.state_changes",
        ".present.text.runs",
        ".present.pytest_file",
    ),
    ".report": (
        ".present.json.check",
        ".present.json.report",
        ".raft.json_actions: ReportError encode_action decode_action",
    ),
    ".study": ".present.html",
    ".study.environment": (".present.html.environment", ".stepped.describe: describe_log"),
    ".study.judgement": ".present.html.verdict: * write_judgement=write_verdict",
    ".study.proof": ".present.html.proof: * Row=ProofRow Column=ProofColumn",
    ".cli": ".cli.main: cli run main EXIT_USAGE EXIT_INCONCLUSIVE",
    ".commands": ".cli",
    ".commands.account": (
        ".present.text.verdict_text: * Account=VerdictText account_of_replay=text_of_replay "
        "account_of_failure=text_of_failure"
    ),
    ".commands.conformance": (
        ".present.text.conformance: * account_of_conformance=text_of_conformance"
    ),
    ".commands.outlets": ".cli.sinks: * Outlets=Sinks",
    ".commands.summary": ".present.text.summary",
    ".commands.trial": ".present.text.campaign: * account_of_trial=text_of_campaign",
    ".pytest_plugin": "raft_ref.entry.pytest_plugin",
    # --- after 2b9d725 ---
    ".plan.search": (".plan.plan: RUNGS=SEARCHES", "Rung=PlannedSearch PlayedRuns=PlayedSchedules"),
    ".raft.check": (
        ".kernel.means: EngineName ENGINE_NAMES COMPILED_ENGINES ADDRESS_HELP",
        ".raft.setup: NetworkName NETWORK_NAMES",
        ".raft.vacuity: unexercised",
    ),
    ".raft.option": ".kernel.option",
    ".oracle.adapter.protocol": (
        ".stepped.protocol.replies",
        ".stepped.protocol.declarations",
        ".stepped.protocol.states",
        ".stepped.protocol.requests: PROTOCOL_VERSION",
        ".encoding.decoding",
        ".encoding.messages",
        ".encoding.values",
    ),
    ".raft.json_parts": ".encoding.parts",
    ".studies.ladder": ".ladder",
    ".present.json.ladder": ".plan.report",
    ".present.text.ladder": ".plan.text",
    ".present.junit": ".plan.junit",
    ".raft.liveness": ".liveness",
    ".studies.liveness": ".liveness",
    ".oracle.learn.liveness": ".liveness.foreign",
    ".present.json.liveness": ".liveness.report",
    ".present.text.liveness": ".liveness.text",
    ".studies.necessity": ".rules.necessity",
    ".studies.departures": ".rules.departures",
    ".studies.membership": ".rules.membership",
    ".present.json.rules": ".rules.report",
    ".studies.proof": ".proof",
    ".present.json.prove": ".proof.report",
    ".studies.cluster.bench": ".bench.cluster",
    ".studies.cluster.catch_up": ".bench.catch_up",
    ".studies.cluster": ".cluster",
    ".present.json.cluster": ".cluster.report",
    ".studies.bench": ".bench.engines",
    ".studies.bench_engine": ".bench.profile",
    ".studies.bench_oracle": ".bench.conform",
    ".studies.bench_ray": ".bench.on_ray",
    ".studies.tlc": ".bench.tlc",
    ".present.json.bench": ".bench.report",
    ".present.json.bench_cluster": ".bench.cluster_report",
    ".present.html": ".pages",
    ".raft.known_runs": ".raft.runs.stored",
    ".studies.kept_runs": (".raft.runs.stored", ".raft.runs.replays", ".rules.runs"),
    ".studies.fixed_runs": ".raft.runs.replays",
    ".cli.cluster": ".cli.cluster.commands: * cluster_command",
    ".cli.adapter_options": ".cli.options.adapter",
    ".cli.checkpoint_options": ".cli.options.checkpoints",
    ".cli.profile_option": ".cli.options.profile",
    ".cli.cluster_demo": ".cli.cluster.demo",
    ".cli.cluster_run": ".cli.cluster.run",
    ".cli.cluster_simulate": ".cli.cluster.simulate",
    ".cli.cluster_torture": ".cli.cluster.torture",
    ".oracle.learn.confirm": ".stepped.confirming.confirm",
    ".oracle.learn.finding": ".stepped.confirming.finding",
    ".oracle.learn.difference": ".stepped.confirming.difference",
    ".oracle.play.live_run": ".stepped.play.recording",
    ".oracle.play.catch_up": ".stepped.play.translation",
    ".oracle.play.goals": ".runs.consequences.guides",
    ".oracle.play.survey": ".plan.adapter.played",
    ".oracle.play.live_servers": ".stepped.confirming.live_servers",
    ".oracle.play.generators": ".drive.choosers.phases",
    ".oracle.play.generators.batches": ".runs.choosers.phases.kinds",
    ".oracle.schedules.episodes": ".runs.choosers.phases.partitions",
    ".oracle.play.walks": ".oracle.play.generators.walks",
    ".oracle.play.partitions": ".oracle.play.generators.partitions",
    ".oracle.play.elections": ".oracle.play.generators.elections",
    ".oracle.play.snapshots": ".oracle.play.generators.snapshots",
    ".oracle.play.reads": ".oracle.play.generators.reads",
    ".oracle.play.membership": ".oracle.play.generators.membership",
    ".stepped.exploring.foreign_node": (
        ".stepped.exploring.learnt_node: * ForeignNode=LearntNode",
        ".stepped.confirming.servers: ForeignMilestone=AdapterMilestone "
        "ForeignMonitor=AdapterMonitor ForeignSystem=AdapterSystem foreign_system=adapter_system",
        ".stepped.confirming.step: in_core_terms",
    ),
    ".stepped.exploring.table": (
        ".stepped.exploring.table_file: TABLE_VERSION",
        ".stepped.confirming.step: LearntStep=AdapterStep learnt_from=step_in_outcome "
        "kind_of_failure",
    ),
    ".raft.mutants.election": ".raft.mutants.voters",
    ".raft.mutants.replication": (".raft.mutants.acknowledgements", ".raft.mutants.leaders"),
    ".raft.mutants.controls": ".raft.mutants.log_controls",
    # --- after fe6c759 ---
    ".oracle.guided.servers": ".runs.servers",
    ".oracle.guided.core": ".runs.core",
    ".oracle.guided.run": ".runs.run",
    ".oracle.guided.judge": ".drive.judge",
    ".oracle.guided.details": ".runs.details",
    ".oracle.guided.rarity": ".runs.rarity",
    ".oracle.guided.shortening": ".runs.shorten",
    ".oracle.guided.retaking": ".drive.retaking",
    ".oracle.guided.goals": (
        ".runs.healing.goals",
        ".runs.healing.exemptions",
        ".drive.healing.lack: Lack",
        ".runs.healing.reads: MOST_READS",
    ),
    ".oracle.guided.healing": ".runs.healing.phase",
    ".oracle.guided.healed": ".runs.healing.healed",
    ".oracle.guided.environment": ".runs.choosers.environment",
    ".oracle.guided.rates": ".runs.choosers.rates",
    ".oracle.guided.requests": ".runs.choosers.requests",
    ".oracle.guided.search": ".runs.guided.search",
    ".oracle.guided.survey": ".drive.guided.survey",
    ".oracle.guided.precursors": ".drive.guided.precursors",
    ".oracle.stall": ".drive.stall",
    ".oracle.cost": ".drive.cost",
    ".raft.strategies.machines": ".stepped.stateful.rules",
    ".raft.strategies.cluster": (
        ".stepped.stateful.cluster",
        ".stepped.stateful.rules: Implementation",
    ),
    ".oracle.consequences.driver": ".runs.goals",
    ".oracle.consequences": ".drive.consequences",
    ".stepped.protocol.configurations": (
        ".runs.configurations: last_members is_requestable change_towards"
    ),
    ".oracle.guided.situations": ".drive.situations",
    ".oracle.guided.replay": (".stepped.schedules.healing", ".runs.healing.replay: replay_healed"),
    ".stepped.confirming.failures": (
        ".runs.failures: MOST_KINDS MOST_WASTE TOO_MANY is_failure is_known"
    ),
    ".stepped.setup": ".runs.configurations: voters_at_start",
    ".wiretap.lab.repeatable": ".oracle.libraries.go_runtime",
    # --- after e4ae29f ---
    ".drive.baseline": ".findings",
    ".drive.baseline.signature": ".findings.signature: * ENOUGH=MIN_SAMPLES",
    ".runs.bursts": "FEWEST_LAPS=MIN_REPETITIONS LONGEST_LAP=MAX_PERIOD",
    ".runs.choosers.backlogs": "SKIPPED=SKIP_CHANCE PATIENCE=SETTLING_MOVES",
    ".runs.choosers.environment": "RESENT=RESEND_CHANCE",
    ".runs.choosers.phases.partitions": (
        "LATE=LATE_CHANCE REORDERED=REORDER_CHANCE CRASH=CRASH_CHANCE IMPATIENT=EARLY_HEARTBEAT "
        "TORN=EARLY_CRASH PATIENCE=MAX_EXCHANGE"
    ),
    ".runs.choosers.rates": "Happening=EnvironmentActivity",
    ".runs.choosers.scripted": (
        ".runs.chooser: ScriptMoves=ChosenMoves",
        "PATIENCE=MAX_MOVES_PER_SERVER KEPT_BACK=MAX_OLD_MESSAGES",
    ),
    ".drive.consequences.attacks": (
        ".runs.consequences.violation_strategies: * Attacks=ViolationStrategies"
    ),
    ".runs.consequences.causes": "serve_liveness=are_liveness_rules",
    ".drive.consequences.culprits": ".runs.consequences.cause_names: * Culprits=CauseNames",
    ".runs.consequences.guides": "Cue=GuideStep Following=GuideFollower",
    ".drive.consequences.hazards": (
        ".runs.consequences.risk: * FAR=MAX_MISSING_VOTES Hazards=RiskScores Outlook=RiskEstimator"
    ),
    ".runs.consequences.monitor": "HarmJudge=ConsequenceChecker",
    ".runs.consequences.search": (
        "GUIDED=GUIDED_SHARE LONGEST=MAX_MOVES_PER_SERVER KEPT=RUNS_PER_BUCKET "
        "GREED=CLOSENESS_FACTOR HEALING=FAULT_FREE_SHARE"
    ),
    ".drive.consequences.tactics": ".runs.consequences.strategies: * Tactics=Strategies",
    ".drive.cost": (
        ".findings.cost: * ANSWERS=CLIENT_ANSWERS DAMAGE=DATA_DAMAGE SAFETY=SAFETY_VIOLATIONS "
        "HARM=CASCADING_VIOLATIONS"
    ),
    ".runs.failures": ("RESTART=RESTART_COST HANG=HANG_COST", ".findings.crashes: NO_ANSWER"),
    ".runs.goals": "OF_ELECTIONS=ELECTION_MESSAGES OF_LOGS=LOG_MESSAGES",
    ".runs.guided.large": "FOR_LAPS=LOAD_SHARE",
    ".drive.guided.precursors": ".runs.guided.earlier_violations: * Precursors=EarlierViolations",
    ".runs.guided.search": (
        "EXTENSION=EXTENSION_SHARE FRESH=FRESH_SHARE LONGEST=MAX_LENGTH_FACTOR "
        "WITH_BURST=BURST_SHARE TOURNAMENT=TOURNAMENT_SIZE IN_VAIN=TIMEOUT_PENALTY "
        "Reach=SearchCoverage"
    ),
    ".drive.guided.survey": (
        ".runs.guided.continuing: * SurveyJudge=ContinuingChecker Survey=ContinuingSearch"
    ),
    ".runs.healing.healed": "SHARE=HEALING_SHARE AGAIN=HEAL_AGAIN_SHARE",
    ".runs.healing.phase": ".runs.healing.healer: LOGS_GROW LONGEST_CIRCLE MOST_LUCKY_ELECTIONS",
    ".drive.healing.lack": ".runs.healing.unmet: * Lack=UnmetGoal",
    ".drive.healing.patience": ".runs.healing.limits: * Patience=RecoveryLimits",
    ".drive.judge": ".runs.run_checker: * Judge=RunChecker PropertyJudge=PropertyChecker",
    ".runs.links": "Sending=SentMessage",
    ".drive.rejuvenation": ".runs.age_reduction: * Rejuvenation=AgeReduction",
    ".drive.retaking": ".runs.move_removal: * DENSE=CHECKPOINTED_TAIL Retaking=MoveRemoval",
    ".runs.servers": "M=MessageT",
    ".runs.shorten": (
        "LONG=COSTLY_LENGTH FOR_ELECTIONS=ELECTION_REMOVAL_BUDGET LARGE=LARGE_RUN_MOVES "
        "FOR_LARGE=LARGE_RUN_BUDGET"
    ),
    ".runs.situation_observer": "stance_at=state_class_at",
    ".drive.situations": ".raft.situations: * Stance=ServerStateClass stance_of=state_class_of",
    ".drive.stall": ".findings.stall",
    ".plan.aged": "AgedSurvey=OldClusterSearch",
    ".ladder.climb": (
        ".plan.execution: * AFTER_SAFE=SEARCHES_AFTER_HARMLESS FOR_COSTS=CONSEQUENCE_SHARE "
        "climb=run_plan"
    ),
    ".plan.costs": (
        ".plan.consequences: * OF_LIVENESS=LIVENESS_DIVISOR SHORTENING=SHORTENING_STEPS "
        "LOSS=LOST_COMMIT AFTER_DIVERGENCE=DIVERGENCE_DIVISOR"
    ),
    ".plan.adapter.results": "rung_fault=search_finding",
    ".plan.guided": "RESERVE=RESERVED_SECONDS HURRY=SHORTEN_AT_ONCE_SHARE",
    ".plan.large": "MOST_ADDED=MOST_ADDED_STEPS",
    ".plan.measure": "LIMIT=SECONDS_PER_CELL",
    ".plan.plan": "UNMEASURED=UNMEASURED_SECONDS cost=estimated_seconds",
    ".plan.adapter.played": "PlayedSurvey=PlayedSearch",
    ".plan.reference": "SHARE=STEP_SHARE OFTEN=MIN_OCCURRENCES",
    ".plan.speculation": "Scouts=SpeculativeSearches",
    ".plan.subject": ".plan.results: F=CounterexampleT RungFault=SearchFinding",
    ".plan.text": (
        ".plan.notes: notes_on_uncombined",
        ".plan.plan_table: rungs_table=searches_table",
    ),
    ".plan.verdict": "Climb=PlanResult MARGIN=ESTIMATE_MARGIN START=STARTUP_SECONDS",
    ".oracle.baseline_file": ".findings.baseline_file",
    ".oracle.libraries": ".libraries",
    ".oracle.play.recalling": ".stepped.servers.caching: * RecallingServers=CachingServers",
    ".present.json.report": "P=StructT",
    ".present.text.answer": ".findings.severity: Severity",
    ".present.text.story": ".present.text.clauses: NOISE MINOR USUAL MOST_LISTED",
    ".present.text.wording": ".present.text.notes: note_rows",
    ".raft.most_general": "SentMessage=MessageOrForged",
    ".recorded.wire.calls": "OF_LEADERS=LEADER_REQUESTS EntryPlace=EntryIndexTerm",
    ".recorded.wire.checks": "WireBreach=WireViolation",
    ".recorded.wire.files": "judge_file=check_wire_file read_and_judge=read_and_check_wire",
    ".recorded.wire.hints": "RECENT=HASTY_ELECTION_MS MANY=MIN_REPEATS OF_STALLS=STALL_HINTS",
    ".wiretap.judge": (
        ".recorded.wire.verdict: * judge_wire=check_wire judge_recording=check_recording"
    ),
    ".recorded.lab.edits": "RENAMED=RENAMED_PREFIX",
    ".recorded.lab.plan": (
        ".recorded.lab.runs: * SLEEPERS=REAL_TIME_RUNS_PER_JOB JudgedRun=CheckedLabRun "
        "LabPlan=LabRuns",
        ".recorded.lab.check: judge_lab=check_lab",
    ),
    ".stepped.servers.adapter": ".stepped.servers.confirmation: confirmed",
    ".wiretap.lab.process": ".recorded.runner.process: * RunOrder=RunSpec",
    ".recorded.lab.report": "LabWord=LabVerdictName",
    ".wiretap.lab.toolchain": ".targets.go: * OLDEST=OLDEST_MINOR GoToolchain=GoInstallation",
    ".recorded.maelstrom.dialect": "OF_LEADERS=LEADER_REQUESTS MessageGist=MessageMeaning",
    ".recorded.maelstrom.network": "NodeFlight=MessageInFlight",
    ".recorded.maelstrom.report": "NodesWord=MaelstromVerdictName",
    ".recorded.maelstrom.runs": "JudgedNodes=MaelstromResult judge_nodes=check_nodes",
    ".recorded.maelstrom.steering": "PATIENCE=MIN_ELECTION_WAIT MOMENT=REACTION_SECONDS",
    ".recorded.wire.names": (
        "raft_ref.field_names: * OF_RAFT=RAFT_FIELD OF_MEMBERSHIP=MEMBERSHIP_FIELD "
        "OF_CHANGE=CHANGE_FIELD HARMLESS_FLAG=TRANSFER_FLAG"
    ),
    ".recorded.wire.origins": "OriginSurvey=OriginEvidence",
    ".wiretap.promises": (
        ".recorded.wire.acknowledgements: * PromisedEntry=RequiredEntry TermPledges=TermActivity "
        "ServerPledges=ServerActivity PromiseChecks=AcknowledgementChecks"
    ),
    ".recorded.wire.report": "WireWord=WireVerdictName",
    ".recorded.wire.storage": "V=ValueT",
    ".recorded.threaded.causes": ".findings.severity: gravity=severity_class",
    ".wiretap.threaded.rates": ".findings.rates",
    ".recorded.threaded.runs": "judged_run=run_and_check",
    # --- after ed56409 ---
    ".stepped.protocol.observed": (
        ".stepped.protocol.reported_state: observed_state",
        ".stepped.protocol.reported_outputs: reported_outputs lost_reads require_begun_rounds",
    ),
    # --- after babb078 ---
    ".cli.ladder": ".cli.plan",
    ".ladder.rungs": ".plan.search",
    ".ladder.searches": ".plan.speculation",
    ".drive": ".runs",
    ".explorer": ".web.explorer",
    ".ladder": ".plan",
    ".libraries": ".targets",
    ".oracle": ".stepped",
    ".oracle.adapter": ".stepped.protocol",
    ".oracle.foreign": ".stepped.confirming",
    ".oracle.guided": ".stepped.servers",
    ".oracle.kits": ".adapters.kits",
    ".oracle.learn": ".stepped.exploring",
    ".oracle.skeletons": ".adapters.skeletons",
    ".oracle.traces": ".recorded.traces",
    ".oracle.wire": ".encoding",
    ".pages": ".web.pages",
    ".present.json.trace": ".recorded.traces.report",
    ".present.text.trace": ".recorded.traces.text",
    ".symbolic": ".proof.interpreter",
    ".wiretap": ".recorded.wire",
    ".wiretap.lab": ".recorded.lab",
    ".wiretap.maelstrom": ".recorded.maelstrom",
    ".wiretap.proxy": ".recorded.proxy",
    ".wiretap.runner": ".recorded.runner",
    ".wiretap.threaded": ".recorded.threaded",
    ".libraries.locating.location": ".findings.location",
    ".recorded.threaded.plan": ".recorded.threaded.search",
    ".targets.projects.trees": (".targets.checkout", ".targets.revisions: revision_tree"),
    ".targets.projects.build": ".targets.projects.copies: built_copy",
    ".ladder.foreign": (
        ".plan.adapter.subject: * ForeignSubject=AdapterSubject foreign_subject=adapter_subject"
    ),
    ".ladder.foreign_results": ".plan.adapter.results",
    ".ladder.foreign_searches": ".plan.adapter.searches",
    ".ladder.lasting": ".plan.adapter.lasting",
    ".ladder.played": ".plan.adapter.played",
    ".ladder.shortcuts": ".plan.adapter.shortcuts",
    ".oracle.play.caching": ".stepped.servers.caching",
    ".oracle.play.plan": ".stepped.play.selection: * Plan=RunSelection PlannedRun=SelectedRun",
    ".cli.known_bugs": ".conform.known_bugs",
    ".cli.locations": ".conform.locations",
    ".present.text.annotations": ".conform.output.annotations",
    ".present.text.conform_answer": ".conform.output.answer",
    ".cli.probes": ".cli.options.building",
    ".libraries.coverage.go": ".targets.coverage.meter",
    ".libraries.coverage.project": ".targets.coverage.meter",
    ".libraries.locating.project": ".targets.locating.locator",
    ".recorded.threaded.answer": ".conform.output.views.threads",
    ".recorded.threaded.report": ".conform.output.threaded_report",
    ".cli.changed_lines": ".targets.measuring",
    ".findings.cost": ".findings.consequence: * Cost=Consequence",
    ".findings.harm": ".findings.lesser_consequences",
    ".liveness.foreign": ".liveness.adapter",
    ".present.text.departures": ".present.text.deviations",
    ".rules.departures": ".rules.deviations",
    # --- after a049b2b ---
    ".stepped.stateful": ".stateful",
    ".stateful.machines": ".stateful.adapter_machine: adapter_machine",
    ".stateful.implementations": ".stateful.of_adapter: OfAdapter",
}
