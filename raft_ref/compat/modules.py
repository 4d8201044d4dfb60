"""The modules and names of `raft_ref` that have moved; `raft_ref.compat.moves` has the notation."""

from raft_ref.compat.moves import Homes

MOVED: dict[str, Homes] = {
    # --- after d06e224 ---
    ".replication": ".compat.removed: sends_to_all",
    ".types": ".config: Config",
    ".cluster.client": ".cluster.io.client: * Heard=ReplyValue Stream=AsyncClient",
    ".cluster.clients": (".cluster.io.client_port", ".cluster.io.client_connection"),
    ".cluster.commands": ".cluster.server.commands: * NoCommand=InvalidCommand",
    ".cluster.driver": (
        ".cluster.server.driver: * Outlet=Sender Journal=TraceWriter NoJournal=NoTrace"
    ),
    ".cluster.frames": ".cluster.server.frames: * Tag=ForwardId Answer=ForwardedReply",
    ".cluster.history": "Operation=RecordedOperation",
    ".cluster.journal": ".cluster.io.trace_file",
    ".cluster.load": ".cluster.io.load",
    ".cluster.logs": ".cluster.io.logs: * Log=EventLog",
    ".cluster.machine": ".cluster.server.state_machine: * Machine=StateMachine",
    ".cluster.measures": ".cluster.io.metrics: * Measures=ServerMetrics",
    ".cluster.node": (".cluster.io.node: * Node=LiveNode", ".cluster.server.inbox: MAX_BATCH"),
    ".cluster.pacing": ".cluster.server.coalescing: * Step=ServerStep",
    ".cluster.processes": ".cluster.io.local_cluster",
    ".cluster.replies": ".cluster.server.replies",
    ".cluster.requests": (
        ".cluster.server.requests: * Ticket=RequestId Remote=RemoteOrigin Told=RequestAnswer"
    ),
    ".cluster.resp": (
        ".cluster.io.resp: * Say=SendReply Inform=SendInfo End=SendAndClose Todo=Instruction "
        "Conversation=RespConnection information=encode_info"
    ),
    ".cluster.server": (
        ".cluster.server.server: Server Batch Input Arrived=FrameArrived Asked=CommandRequested"
    ),
    ".cluster.service": ".cluster.io.server_process",
    ".cluster.settings": (".cluster.io.settings", ".cluster.server.replication: MAX_ENTRIES"),
    ".cluster.simulation": (
        ".cluster.simulation.network: Weather=NetworkConditions",
        ".cluster.simulation.outcome: Metrics Outcome=SimulationOutcome",
        ".cluster.simulation.run: SETTLES=SETTLE_TIME Run=SimulationRun Scale=SimulationScale",
    ),
    ".cluster.simulation.agenda": ".cluster.simulation.event_queue: * Agenda=EventQueue",
    ".cluster.simulation.clients": (
        "THINKS=THINK_TIME Client=SimulatedClient SessionClient=SimulatedSessionClient"
    ),
    ".cluster.simulation.history": (
        ".cluster.simulation.outcome: * Recorded=Recording Outcome=SimulationOutcome"
    ),
    ".cluster.simulation.host": "Answered=OnReply Crash=SimulatedCrash",
    ".cluster.simulation.run": "SETTLES=SETTLE_TIME Run=SimulationRun Scale=SimulationScale",
    ".cluster.simulation.weather": (
        ".cluster.simulation.network: * Weather=NetworkConditions FAIR=NORMAL CALM=PERFECT "
        "Network=SimulatedNetwork"
    ),
    ".cluster.sqlite": ".cluster.io.sqlite",
    ".cluster.storage": ".cluster.server.storage",
    ".cluster.timers": ".cluster.server.timers",
    ".cluster.tls": ".cluster.io.tls",
    ".cluster.torture.clients": (
        "THINKS=THINK_TIME PATIENCE=TIMEOUT KEY_LASTS=KEY_LIFETIME Connection=TortureConnection "
        "Client=TortureClient SessionClient=TortureSessionClient"
    ),
    ".cluster.torture.network": (
        "Way=LinkKey Conditions=NetworkFaults Network=ProxyNetwork Link=ProxyLink"
    ),
    ".cluster.torture.plan": "Victim=Target Planned=PlannedFault",
    ".cluster.torture.run": (
        "LOOKS_EVERY=POLL_INTERVAL Scale=TortureScale Outcome=TortureOutcome Look=TortureStatus "
        "OnLook=OnStatus Run=TortureRun"
    ),
    ".cluster.torture.tally": ".cluster.torture.fault_counts: * Tally=FaultCounts",
    ".cluster.tracing": ".cluster.server.tracing",
    ".cluster.transport": (
        ".cluster.io.transport",
        ".cluster.io.peer_sender: FIRST_PAUSE",
        ".cluster.io.wire: read_frame",
        ".cluster.server.outbox: MAX_QUEUED",
    ),
    ".cluster.wal": ".cluster.io.wal_check: * damage=find_damage",
    ".cluster.wire": (".cluster.io.wire", ".cluster.io.handshake: Hello"),
}
