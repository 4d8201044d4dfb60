"""The modules and names of `raft_ref` that have moved; `raft_ref.compat.moves` has the notation."""

from raft_ref.compat.moves import Homes

MOVED: dict[str, Homes] = {
    # --- after d06e224 ---
    "raft_ref.replication": "raft_ref.compat.removed: sends_to_all",
    "raft_ref.types": "raft_ref.config: Config",
    "raft_ref.cluster.client": "raft_ref.cluster.io.client: * Heard=ReplyValue Stream=AsyncClient",
    "raft_ref.cluster.clients": (
        "raft_ref.cluster.io.client_port",
        "raft_ref.cluster.io.client_connection",
    ),
    "raft_ref.cluster.commands": "raft_ref.cluster.server.commands: * NoCommand=InvalidCommand",
    "raft_ref.cluster.driver": (
        "raft_ref.cluster.server.driver: * Outlet=Sender Journal=TraceWriter NoJournal=NoTrace"
    ),
    "raft_ref.cluster.frames": (
        "raft_ref.cluster.server.frames: * Tag=ForwardId Answer=ForwardedReply"
    ),
    "raft_ref.cluster.history": "raft_ref.cluster.history: Operation=RecordedOperation",
    "raft_ref.cluster.journal": "raft_ref.cluster.io.trace_file",
    "raft_ref.cluster.load": "raft_ref.cluster.io.load",
    "raft_ref.cluster.logs": "raft_ref.cluster.io.logs: * Log=EventLog",
    "raft_ref.cluster.machine": "raft_ref.cluster.server.state_machine: * Machine=StateMachine",
    "raft_ref.cluster.measures": "raft_ref.cluster.io.metrics: * Measures=ServerMetrics",
    "raft_ref.cluster.node": (
        "raft_ref.cluster.io.node: * Node=LiveNode",
        "raft_ref.cluster.server.inbox: MAX_BATCH",
    ),
    "raft_ref.cluster.pacing": "raft_ref.cluster.server.coalescing: * Step=ServerStep",
    "raft_ref.cluster.processes": "raft_ref.cluster.io.local_cluster",
    "raft_ref.cluster.replies": "raft_ref.cluster.server.replies",
    "raft_ref.cluster.requests": (
        "raft_ref.cluster.server.requests: * Ticket=RequestId Remote=RemoteOrigin "
        "Told=RequestAnswer"
    ),
    "raft_ref.cluster.resp": (
        "raft_ref.cluster.io.resp: * Say=SendReply Inform=SendInfo End=SendAndClose "
        "Todo=Instruction Conversation=RespConnection information=encode_info"
    ),
    "raft_ref.cluster.server": (
        "raft_ref.cluster.server.server: Server Batch Input Arrived=FrameArrived "
        "Asked=CommandRequested"
    ),
    "raft_ref.cluster.service": "raft_ref.cluster.io.server_process",
    "raft_ref.cluster.settings": (
        "raft_ref.cluster.io.settings",
        "raft_ref.cluster.server.replication: MAX_ENTRIES",
    ),
    "raft_ref.cluster.simulation": (
        "raft_ref.cluster.simulation.network: Weather=NetworkConditions",
        "raft_ref.cluster.simulation.outcome: Metrics Outcome=SimulationOutcome",
        "raft_ref.cluster.simulation.run: SETTLES=SETTLE_TIME Run=SimulationRun "
        "Scale=SimulationScale",
    ),
    "raft_ref.cluster.simulation.agenda": (
        "raft_ref.cluster.simulation.event_queue: * Agenda=EventQueue"
    ),
    "raft_ref.cluster.simulation.clients": (
        "raft_ref.cluster.simulation.clients: THINKS=THINK_TIME Client=SimulatedClient "
        "SessionClient=SimulatedSessionClient"
    ),
    "raft_ref.cluster.simulation.history": (
        "raft_ref.cluster.simulation.outcome: * Recorded=Recording Outcome=SimulationOutcome"
    ),
    "raft_ref.cluster.simulation.host": (
        "raft_ref.cluster.simulation.host: Answered=OnReply Crash=SimulatedCrash"
    ),
    "raft_ref.cluster.simulation.run": (
        "raft_ref.cluster.simulation.run: SETTLES=SETTLE_TIME Run=SimulationRun "
        "Scale=SimulationScale"
    ),
    "raft_ref.cluster.simulation.weather": (
        "raft_ref.cluster.simulation.network: * Weather=NetworkConditions FAIR=NORMAL CALM=PERFECT "
        "Network=SimulatedNetwork"
    ),
    "raft_ref.cluster.sqlite": "raft_ref.cluster.io.sqlite",
    "raft_ref.cluster.storage": "raft_ref.cluster.server.storage",
    "raft_ref.cluster.timers": "raft_ref.cluster.server.timers",
    "raft_ref.cluster.tls": "raft_ref.cluster.io.tls",
    "raft_ref.cluster.torture.clients": (
        "raft_ref.cluster.torture.clients: THINKS=THINK_TIME PATIENCE=TIMEOUT "
        "KEY_LASTS=KEY_LIFETIME Connection=TortureConnection Client=TortureClient "
        "SessionClient=TortureSessionClient"
    ),
    "raft_ref.cluster.torture.network": (
        "raft_ref.cluster.torture.network: Way=LinkKey Conditions=NetworkFaults "
        "Network=ProxyNetwork Link=ProxyLink"
    ),
    "raft_ref.cluster.torture.plan": (
        "raft_ref.cluster.torture.plan: Victim=Target Planned=PlannedFault"
    ),
    "raft_ref.cluster.torture.run": (
        "raft_ref.cluster.torture.run: LOOKS_EVERY=POLL_INTERVAL Scale=TortureScale "
        "Outcome=TortureOutcome Look=TortureStatus OnLook=OnStatus Run=TortureRun"
    ),
    "raft_ref.cluster.torture.tally": "raft_ref.cluster.torture.fault_counts: * Tally=FaultCounts",
    "raft_ref.cluster.tracing": "raft_ref.cluster.server.tracing",
    "raft_ref.cluster.transport": (
        "raft_ref.cluster.io.transport",
        "raft_ref.cluster.io.peer_sender: FIRST_PAUSE",
        "raft_ref.cluster.io.wire: read_frame",
        "raft_ref.cluster.server.outbox: MAX_QUEUED",
    ),
    "raft_ref.cluster.wal": "raft_ref.cluster.io.wal_check: * damage=find_damage",
    "raft_ref.cluster.wire": ("raft_ref.cluster.io.wire", "raft_ref.cluster.io.handshake: Hello"),
}
