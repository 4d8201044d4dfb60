import io.microraft.MembershipChangeMode;
import io.microraft.RaftEndpoint;
import io.microraft.RaftNode;
import io.microraft.executor.RaftNodeExecutor;
import io.microraft.model.message.RaftMessage;
import io.microraft.persistence.RestoredRaftState;
import io.microraft.statemachine.StateMachine;
import io.microraft.transport.Transport;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import java.util.function.Consumer;

/** MicroRaft nodes in their default configuration, on the public API alone, in virtual time. */
final class Group {
  record Id(Integer getId) implements RaftEndpoint {}

  private record Timer(long due, Runnable task) {}

  private final List<RaftEndpoint> members = new ArrayList<>();
  private final List<Server> servers = new ArrayList<>();
  private final Queue<Runnable> tasks = new ArrayDeque<>();
  private BiPredicate<Integer, RaftMessage> arrives;
  private long now = 1_000_000;

  /** Starts the nodes. The first one wins the election. */
  Group(int size) {
    for (int id = 1; id <= size; id++) members.add(new Id(id));
    for (int id = 1; id <= size; id++) servers.add(new Server(id));
    connect();
    for (int id = 2; id <= size; id++) server(id).node.start();
    run();
    arrives = (to, message) -> true;
    server(1).node.start();
    run();
  }

  /** Starts another node, and lets the first one add it as a learner. */
  void addLearner() {
    int id = servers.size() + 1;
    servers.add(new Server(id));
    server(id).node.start();
    server(1).node.changeMembership(new Id(id), MembershipChangeMode.ADD_LEARNER, 0);
    pass(5, 1);
  }

  Server server(int id) {
    return servers.get(id - 1);
  }

  /** From now on, only messages between these servers arrive. */
  void connect(Integer... ids) {
    var part = List.<Object>of((Object[]) ids);
    arrives = (to, message) -> part.contains(to) && part.contains(message.getSender().getId());
  }

  /** Until the next call of connect, these messages are lost, too. */
  void lose(Class<? extends RaftMessage> kind, int receiver) {
    arrives = arrives.and((to, message) -> to != receiver || !kind.isInstance(message));
  }

  /** Runs all tasks in the order in which they were given. */
  void run() {
    while (!tasks.isEmpty()) tasks.remove().run();
  }

  /** Time passes for all servers. Only one runs its timers; the others are late. */
  void pass(int seconds, int id) {
    for (int tick = 0; tick < 10 * seconds; tick++) {
      now += 100;
      var due = server(id).timers.stream().filter(timer -> timer.due <= now).toList();
      server(id).timers.removeAll(due);
      for (Timer timer : due) tasks.add(timer.task);
      run();
    }
  }

  /** The index at which a server has committed the command. */
  long write(int id, String command) {
    var result = server(id).node.replicate(command);
    run();
    return result.getNow(null).getCommitIndex();
  }

  final class Server extends Clock implements RaftNodeExecutor, Transport, StateMachine {
    final Map<Long, Object> applied = new TreeMap<>();
    /** The state of the store at each flush. */
    final List<RestoredRaftState> flushed = new ArrayList<>();
    final FlushRecorder store = new FlushRecorder(flushed::add);
    RaftNode node;
    private final List<Timer> timers = new ArrayList<>();

    Server(int id) {
      node = builder().setLocalEndpoint(new Id(id)).setInitialGroupMembers(members)
          .setStore(store).build();
    }

    void restart(RestoredRaftState state) {
      restart(builder().setRestoredState(state));
    }

    void restartOnItsStore() {
      restart(builder().setRestoredState(store.state()).setStore(store));
    }

    private void restart(RaftNode.RaftNodeBuilder builder) {
      timers.clear();
      node = builder.build();
      node.start();
      run();
    }

    private RaftNode.RaftNodeBuilder builder() {
      return RaftNode.newBuilder().setGroupId("g").setExecutor(this).setTransport(this)
          .setStateMachine(this).setClock(this).setRandom(new Random(0));
    }

    @Override public void execute(Runnable task) { tasks.add(task); }
    @Override public void submit(Runnable task) { tasks.add(task); }
    @Override public void schedule(Runnable task, long delay, TimeUnit unit) {
      timers.add(new Timer(now + unit.toMillis(delay), task));
    }

    @Override public boolean isReachable(RaftEndpoint endpoint) { return true; }
    @Override public void send(RaftEndpoint target, RaftMessage message) {
      int to = (Integer) target.getId();
      if (arrives.test(to, message)) server(to).node.handle(message);
    }

    @Override public Object runOperation(long index, Object op) { return applied.put(index, op); }
    @Override public void takeSnapshot(long index, Consumer<Object> chunks) { chunks.accept(""); }
    @Override public void installSnapshot(long index, List<Object> chunks) {}
    @Override public Object getNewTermOperation() { return "no-op"; }

    @Override public Instant instant() { return Instant.ofEpochMilli(now); }
    @Override public ZoneId getZone() { return ZoneOffset.UTC; }
    @Override public Clock withZone(ZoneId zone) { return this; }
  }
}
