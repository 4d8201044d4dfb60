// Connects a Raft in Java to raft-ref, which checks it against the rules of Raft. raft-ref starts
// this program, the adapter, and sends it one event at a time as a line of JSON, such as "server 1
// times out". Each reply has that server's messages and new state. `raft-ref adapter protocol`
// prints the full protocol.
//
// Nothing here is specific to one Raft. Implement Protocol.Server, and call Protocol.serve.

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.FieldNamingPolicy;
import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonParseException;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOError;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;

final class Protocol {
  /** One server of your Raft, with its disk. An exception counts as a failure of that server. */
  interface Server {
    /** Processes an event completely. A "restart" includes the crash before it. */
    void handle(Event event, Outputs out);

    State state();

    /** Everything that influences later steps; no identity hashes, times or statistics. */
    String fingerprint();
  }

  /** The request "init". */
  record Cluster(List<Integer> nodes, List<Integer> voters, Map<String, String> options) {
    /** Returns the value of a setting at a server. */
    String value(Setting setting, int id) {
      String given = options.get(setting.option), base = options.get("settings");
      if (given == null && base != null) return setting.presets.getOrDefault(base, setting.usual);
      List<String> values = given == null ? setting.fixed : List.of(given.split(",", -1));
      return values.get((id - 1) % values.size());
    }
  }

  /** An option that raft-ref may choose anew for each run. Values have no commas or spaces. */
  static final class Setting {
    final String option;
    private final String usual;
    private final Map<String, String> presets = new LinkedHashMap<>();
    private final Map<String, Object> declared;
    private List<String> fixed;

    Setting(String option, Object defaultValue) {
      this.option = option;
      usual = defaultValue.toString();
      fixed = List.of(usual);
      declared = fields("option", option, "default", usual, "presets", presets);
    }

    /** Sets the library's own name. A choice of the application has none. */
    Setting name(String name) {
      return with("name", name);
    }

    Setting about(String about) {
      return with("about", about);
    }

    /** Sets the values to draw from. Repeat one to draw it more often. */
    Setting draw(Object... values) {
      return with("draw", texts(values));
    }

    /** Lets the servers of one cluster differ. */
    Setting perServer() {
      return with("per_server", true);
    }

    /** Sets the value in a named configuration. */
    Setting preset(String name, Object value) {
      presets.put(name, value.toString());
      return this;
    }

    /** Replaces the default in runs that draw no settings. The servers take the values in turn. */
    Setting fixed(Object... values) {
      fixed = texts(values);
      return this;
    }

    private Setting with(String field, Object value) {
      declared.put(field, value);
      return this;
    }

    private Map<String, Object> inForce(Cluster cluster) {
      var values = cluster.nodes.stream().map(id -> cluster.value(this, id)).toList();
      return with("values", values).declared;
    }

    private static List<String> texts(Object... values) {
      return Arrays.stream(values).map(Object::toString).toList();
    }
  }

  /** Says what the servers provide, and makes them. */
  static final class Description {
    final List<String> unobservable = new ArrayList<>();
    final List<String> unsupported = new ArrayList<>();
    final List<String> reports = new ArrayList<>();
    final List<String> features = new ArrayList<>();
    final List<String> requires = new ArrayList<>();
    final List<String> harmlessKinds = new ArrayList<>();
    /** For each server, its election timeouts after at least 20 fresh starts. */
    final List<List<Long>> electionTimeouts = new ArrayList<>();
    /** With settings, serve calls its start again whenever they change. */
    final List<Setting> settings = new ArrayList<>();
    final List<CustomEvent> events = new ArrayList<>();
    final List<Promise> promises = new ArrayList<>();
    /** About how many steps the servers simulate in a second. 0 turns simulated runs off. */
    int simulationSpeed = 10_000;
    final BiFunction<Integer, Position, Server> newServer;
    private final String name;

    /**
     * The function returns the server of an id, whose disk has only a snapshot and its term. Both
     * numbers are 0, unless reports lists "initial_snapshot".
     */
    Description(String name, BiFunction<Integer, Position, Server> newServer) {
      this.name = name;
      this.newServer = newServer;
    }
  }

  /** Declares an event of your own. It arrives as an Event of the type "custom". */
  static final class CustomEvent {
    final String name;
    final String description;
    String like; // the standard event whose rules apply
    String argument; // "server", or "number" from 0 to max
    long max;
    List<String> roles; // where searches cause it; by default, in all roles
    double weight = 1; // relative to your other events
    boolean arms; // it takes effect in a later step of the server
    boolean listedOnly; // searched only in State.due and State.offered

    CustomEvent(String name, String description) {
      this.name = name;
      this.description = description;
    }
  }

  /** A CustomEvent in a State. If it takes no argument, give 0. */
  record ListedEvent(String name, long argument) {}

  /** A guarantee of the library's documentation. The harm is "safety", "progress" or "minor". */
  record Promise(String name, String text, String source, String harm) {}

  /** Says how a step broke the Promise of that name. */
  record BrokenPromise(String promise, String details) {}

  /** A call or future that must end, by the Promise of that name. */
  record OpenCall(String promise, String call) {}

  /** A request to one server. Each other field belongs to one type. */
  static class Event {
    String type;
    String command; // propose
    int from; // deliver
    String payload; // deliver
    int target; // transfer
    long index; // compact
    long read; // read
    long round; // lease_expired
    Members members; // change
    String name; // custom
    long argument; // custom
    Event like; // custom, if it is declared like a standard event
  }

  /** The effects of an event outside the server. */
  static final class Outputs {
    final List<Message> messages = new ArrayList<>();
    final List<Applied> applied = new ArrayList<>();
    final List<AnsweredRead> readReady = new ArrayList<>();
    final List<Answer> answers = new ArrayList<>();
    final List<BrokenPromise> broken = new ArrayList<>();
    Position restored;
    Integer redirect;
    /** "reset", "unknown" or "kept". List election_timer in the reports. */
    String electionTimer = "kept";
  }

  /** The reply to the client of a command: "accepted", "committed" or "refused". */
  record Answer(String command, String outcome, Long index, Long term) {}

  /** The payload is your own encoding. Kind and fields have the names of the protocol. */
  record Message(int from, int to, String kind, Map<String, Object> fields, String payload) {}

  /** An entry of a log. A no-op has neither command nor members. */
  record Entry(long term, String command, Members members) {}

  /** An entry that was passed to the state machine. */
  record Applied(long index, long term, String command, Members members) {
    Applied(long index, Entry entry) {
      this(index, entry.term, entry.command, entry.members);
    }
  }

  record Position(long index, long term) {}

  /** A read whose answer reflects the entries up to the index. */
  record AnsweredRead(long read, long index) {}

  record Members(List<Integer> voters, List<Integer> outgoing, List<Integer> learners) {}

  /** The entry before a log, and the members as of it; null if the members never change. */
  record Base(long index, long term, Members members) {
    static final Base NONE = new Base(0, 0, null);
  }

  /** The persistent state. */
  record Stored(long currentTerm, Integer votedFor, Base base, List<Entry> log) {}

  /** The state that a crash keeps, and the outstanding writes. */
  record Disk(Stored durable, List<Write> writes) {}

  /** The state after a write, and the messages that wait for it. */
  record Write(Stored durable, List<Message> messages) {}

  /** The reads that a server may still answer, and its rounds. */
  record Reads(List<Long> pending, long round, long expired) {}

  /** The state in memory. Only the fields that the Description declares are reported. */
  static final class State {
    final Stored stored;
    final String role;
    final long commitIndex;
    Disk disk;
    int backlog;
    boolean inContact;
    Integer transferee;
    Reads reads;
    Members members;
    boolean shutDown;
    boolean diskError; // a call of the storage has failed since the start
    boolean faultArmed; // a later call will fail once
    List<ListedEvent> due = List.of(); // work that the application owes
    List<ListedEvent> offered = List.of(); // events that matter in this state
    List<OpenCall> openCalls = List.of();

    State(Stored stored, String role, long commitIndex) {
      this.stored = stored;
      this.role = role;
      this.commitIndex = commitIndex;
    }
  }

  /** An error reply with this text. The stack trace of its cause, if it has one, is printed. */
  static final class Failure extends RuntimeException {
    static final int NOT_SUPPORTED = 10, MALFORMED = 12, CRASH = 13;
    private static final long serialVersionUID = 1;
    private final int code;

    Failure(int code, String text) {
      super(text);
      this.code = code;
    }
  }

  /** A JSON object. Unlike Map.of, it allows null, and has the same order in every process. */
  static Map<String, Object> fields(Object... namesAndValues) {
    Map<String, Object> fields = new LinkedHashMap<>();
    for (int i = 0; i < namesAndValues.length; i += 2) {
      fields.put((String) namesAndValues[i], namesAndValues[i + 1]);
    }
    return fields;
  }

  /** Answers requests until the input ends. To refuse the options, start throws a Failure. */
  static void serve(Function<Cluster, Description> start) throws IOException {
    var requests = new FileInputStream(FileDescriptor.in);
    var replies = new FileOutputStream(FileDescriptor.out);
    System.setOut(System.err); // for all other output
    var protocol = new Protocol(start, replies);
    byte[] input = new byte[8192];
    int end = 0; // of the bytes that are not answered yet
    while (true) {
      int count = requests.read(input, end, input.length - end);
      if (count <= 0) return;
      end += count;
      int used = protocol.answerLines(input, end);
      protocol.sendReplies();
      end -= used;
      System.arraycopy(input, used, input, 0, end);
      if (end == input.length) input = Arrays.copyOf(input, 2 * end);
    }
  }

  /** Answers the request "simulate". An adapter also works without Simulation.java. */
  interface Simulator {
    /** Returns the fields of the reply. Emit writes a line of JSON at once, ahead of the reply. */
    Map<String, Object> answer(
        String line, Description adapter, Set<String> provided, int size, Consumer<Object> emit);
  }

  private static final class Request extends Event {
    long msgId;
    int protocolVersion;
    int node;
    Position snapshot = new Position(0, 0); // reset
    List<Event> events; // repeat
    List<Integer> nodes;
    List<Integer> voters;
    Map<String, String> options = Map.of();
  }

  static final Gson GSON = new GsonBuilder()
      .setFieldNamingPolicy(FieldNamingPolicy.LOWER_CASE_WITH_UNDERSCORES).create();

  private final Function<Cluster, Description> start;
  private final Map<Integer, Server> servers = new HashMap<>();
  /** The names of the adapter's events and optional fields. */
  private final Set<String> provided = new HashSet<>();
  /** The unsent replies. They are written directly: Gson would take longer than the steps. */
  private final StringBuilder json = new StringBuilder();
  /** The length of the complete lines in json. */
  private int complete;
  private final OutputStream replies;
  private final Simulator simulator = findSimulator();
  private Description adapter;

  private Protocol(Function<Cluster, Description> start, OutputStream replies) {
    this.start = start;
    this.replies = replies;
  }

  /** Returns the simulator, or null if the adapter was built without it. */
  private static Simulator findSimulator() {
    try {
      return (Simulator) Class.forName("Simulation$Handler").getDeclaredConstructor().newInstance();
    } catch (ClassNotFoundException _) {
      return null;
    } catch (ReflectiveOperationException cause) {
      throw new IllegalStateException("Simulation.java does not fit Protocol.java", cause);
    }
  }

  private boolean simulates() {
    return simulator != null && adapter != null && adapter.simulationSpeed > 0;
  }

  private void sendReplies() throws IOException {
    if (complete == 0) return;
    replies.write(json.substring(0, complete).getBytes(UTF_8));
    json.delete(0, complete);
    complete = 0;
  }

  private void emit(Object value) {
    try {
      sendReplies();
      replies.write((GSON.toJson(value) + "\n").getBytes(UTF_8));
    } catch (IOException cause) {
      throw new IOError(cause); // an exception would count as a failure of the server
    }
  }

  /** Returns the start of the first incomplete line. */
  private int answerLines(byte[] input, int end) {
    int begin = 0;
    for (int i = 0; i < end; i++) {
      if (input[i] != '\n') continue;
      answer(new String(input, begin, i - begin, UTF_8));
      begin = i + 1;
    }
    return begin;
  }

  private void answer(String line) {
    long id = 0;
    json.append('{');
    try {
      Request request = parse(line, Request.class);
      if (request == null || request.type == null) throw unreadable("it has no type");
      put("type", request.type + "_ok");
      id = request.msgId;
      put("in_reply_to", id);
      if (request.type.equals("init")) init(request);
      else if (request.type.equals("simulate") && simulates()) simulate(line);
      else step(request);
    } catch (Failure failure) {
      if (failure.getCause() != null) failure.getCause().printStackTrace();
      replaceByError(id, failure.code, failure.getMessage());
    } catch (RuntimeException | AssertionError | StackOverflowError thrown) {
      thrown.printStackTrace();
      replaceByError(id, Failure.CRASH, thrown.toString());
    }
    complete = json.append("}\n").length();
  }

  static <T> T parse(String line, Class<T> type) {
    try {
      return GSON.fromJson(line, type);
    } catch (JsonParseException cause) {
      throw unreadable(cause.getMessage());
    }
  }

  private static Failure unreadable(String reason) {
    return new Failure(Failure.MALFORMED, "cannot read the request: " + reason);
  }

  private void replaceByError(long id, int code, String text) {
    json.setLength(complete + 1); // after the opening brace
    fields("type", "error", "in_reply_to", id, "code", code, "text", text).forEach(this::put);
  }

  private void init(Request request) {
    if (request.protocolVersion != 1) {
      throw new Failure(
          Failure.NOT_SUPPORTED, "unknown version of the protocol: " + request.protocolVersion);
    }
    var voters = request.voters == null ? request.nodes : request.voters;
    var cluster = new Cluster(request.nodes, voters, new HashMap<>(request.options));
    adapter = start.apply(cluster);
    adapter.reports.add("repeat");
    servers.clear();
    provided.clear();
    provided.addAll(
        List.of("election_timeout", "heartbeat_timeout", "propose", "deliver", "restart"));
    provided.addAll(adapter.reports);
    provided.removeAll(adapter.unsupported);
    if (provided.contains("disk")) provided.add("persist");
    if (!adapter.events.isEmpty()) provided.add("custom");
    if (simulates()) put("simulation_speed", adapter.simulationSpeed);
    putIfAny("events", adapter.events);
    putIfAny("promises", adapter.promises);
    fields("name", adapter.name, "unobservable", adapter.unobservable,
        "unsupported", adapter.unsupported, "reports", adapter.reports,
        "features", adapter.features, "requires", adapter.requires,
        "harmless_kinds", adapter.harmlessKinds).forEach(this::put);
    putIfAny("election_timeouts", adapter.electionTimeouts);
    if (!adapter.settings.isEmpty()) {
      put("settings", adapter.settings.stream().map(each -> each.inForce(cluster)).toList());
    }
    next().append("\"states\":[");
    for (int node : request.nodes) {
      servers.put(node, adapter.newServer.apply(node, request.snapshot));
      next().append("{\"node\":").append(node);
      putView(servers.get(node));
      json.append('}');
    }
    json.append(']');
  }

  private void simulate(String line) {
    simulator.answer(line, adapter, provided, servers.size(), this::emit).forEach(this::put);
  }

  private void step(Request request) {
    var out = new Outputs();
    if (!servers.containsKey(request.node)) {
      throw new Failure(Failure.MALFORMED, "no server " + request.node);
    } else if (request.type.equals("crash")) {
      return; // nothing happens to a server until its restart
    } else if (request.type.equals("reset")) {
      servers.put(request.node, adapter.newServer.apply(request.node, request.snapshot));
    } else if (request.type.equals("repeat")) {
      for (Event event : request.events) servers.get(request.node).handle(event, new Outputs());
    } else if (provided.contains(request.type)) {
      servers.get(request.node).handle(request, out);
    } else {
      throw new Failure(Failure.NOT_SUPPORTED, "no request " + request.type);
    }
    putView(servers.get(request.node));
    put("messages", out.messages);
    putIfProvided("applied", out.applied);
    if (request.type.equals("propose")) putIfProvided("redirect", out.redirect);
    if (out.restored != null) put("restored", out.restored);
    putIfAny("read_ready", out.readReady);
    putIfAny("answers", out.answers);
    putIfAny("broken", out.broken);
    if (!out.electionTimer.equals("kept")) putIfProvided("election_timer", out.electionTimer);
  }

  private void putView(Server server) {
    State state = server.state();
    next().append("\"state\":{");
    putStored(state.stored);
    putIfObservable("role", state.role);
    putIfObservable("commit_index", state.commitIndex);
    putIfProvided("in_contact", state.inContact);
    putIfProvided("transferee", state.transferee);
    putIfProvided("members", state.members);
    putIfProvided("disk", state.disk);
    if (provided.contains("apply_turn")) put("backlog", state.backlog);
    if (provided.contains("read")) put("reads", state.reads);
    if (state.shutDown) put("shut_down", true);
    if (state.diskError) put("disk_error", true);
    if (state.faultArmed) put("fault_armed", true);
    putIfAny("due", state.due);
    putIfAny("offered", state.offered);
    putIfAny("open_calls", state.openCalls);
    json.append('}');
    put("fingerprint", server.fingerprint());
  }

  private void putStored(Stored stored) {
    putIfObservable("current_term", stored.currentTerm);
    putIfObservable("voted_for", stored.votedFor);
    if (!adapter.unobservable.contains("log")) putLog(stored.log);
    if (stored.base.index != 0) {
      put("snapshot_index", stored.base.index);
      put("snapshot_term", stored.base.term);
    }
    boolean hasMembers = provided.contains("change") || provided.contains("members");
    if (hasMembers) put("snapshot_members", stored.base.members);
  }

  /** Entries of one term whose commands count up, as v7, v8, v9, are written as one. */
  private void putLog(List<Entry> log) {
    next().append("\"log\":[");
    for (int start = 0, end = 1; start < log.size(); start = end++) {
      Entry first = log.get(start);
      long number = numberIn(first);
      while (number > 0 && end < log.size() && log.get(end).term == first.term
          && numberIn(log.get(end)) == number + end - start) end++;
      write(next(), first);
      if (end - start > 1) json.insert(json.length() - 1, ",\"count\":" + (end - start));
    }
    json.append(']');
  }

  /** The number in a command such as v7, or 0. */
  private static long numberIn(Entry entry) {
    String command = entry.members == null && entry.command != null ? entry.command : "";
    if (!command.startsWith("v") || command.startsWith("v0") || command.length() > 10) return 0;
    long number = 0;
    for (int i = 1; i < command.length(); i++) {
      int digit = command.charAt(i) - '0';
      if (digit < 0 || digit > 9) return 0;
      number = 10 * number + digit;
    }
    return number;
  }

  /** Consecutive numbers as [first, last]. */
  private static List<List<Long>> ranges(List<Long> numbers) {
    List<List<Long>> ranges = new ArrayList<>();
    for (int start = 0, end = 1; start < numbers.size(); start = end++) {
      while (end < numbers.size() && numbers.get(end) == numbers.get(end - 1) + 1) end++;
      ranges.add(List.of(numbers.get(start), numbers.get(end - 1)));
    }
    return ranges;
  }

  private void putIfAny(String name, List<?> items) {
    if (!items.isEmpty()) put(name, items);
  }

  private void putIfProvided(String name, Object value) {
    if (provided.contains(name)) put(name, value);
  }

  private void putIfObservable(String name, Object value) {
    if (!adapter.unobservable.contains(name)) put(name, value);
  }

  private void put(String name, Object value) {
    write(next().append('"').append(name).append("\":"), value);
  }

  /** Begins a field of an object, or an item of an array. */
  private StringBuilder next() {
    char last = json.charAt(json.length() - 1);
    return last == '{' || last == '[' ? json : json.append(',');
  }

  private StringBuilder write(StringBuilder out, Object value) {
    if (value instanceof Long number) return out.append(number.longValue());
    if (value instanceof Integer number) return out.append(number.intValue());
    if (value == null || value instanceof Boolean) return out.append(value);
    if (value instanceof String text) return quote(out, text);
    if (value instanceof Record record) return writeRecord(out, record);
    if (value instanceof List<?> items) {
      out.append('[');
      for (int i = 0; i < items.size(); i++) write(i > 0 ? out.append(',') : out, items.get(i));
      return out.append(']');
    } else if (value instanceof Map<?, ?> map) {
      out.append('{');
      map.forEach((name, item) -> write(quote(next(), name.toString()).append(':'), item));
      return out.append('}');
    }
    return out.append(GSON.toJson(value));
  }

  private StringBuilder writeRecord(StringBuilder out, Record value) {
    if (value instanceof Entry e) {
      write(out.append("{\"term\":").append(e.term).append(",\"command\":"), e.command);
      if (e.members != null) put("members", e.members);
    } else if (value instanceof Members m) {
      write(out.append("{\"voters\":"), m.voters);
      write(out.append(",\"outgoing\":"), m.outgoing);
      write(out.append(",\"learners\":"), m.learners);
    } else if (value instanceof Message m) {
      out.append("{\"from\":").append(m.from).append(",\"to\":").append(m.to);
      put("kind", m.kind);
      put("fields", m.fields);
      put("payload", m.payload);
    } else if (value instanceof Applied a) {
      out.append("{\"index\":").append(a.index).append(",\"term\":").append(a.term);
      put("command", a.command);
      put("members", a.members);
    } else if (value instanceof Reads r) {
      out.append("{\"round\":").append(r.round).append(",\"expired\":").append(r.expired);
      put("pending", ranges(r.pending));
    } else if (value instanceof Stored stored) {
      out.append('{');
      putStored(stored);
    } else if (value instanceof Disk d) {
      write(out.append("{\"durable\":"), d.durable);
      put("writes", d.writes);
    } else if (value instanceof Write w) {
      write(out.append("{\"durable\":"), w.durable);
      put("messages", w.messages);
    } else {
      return out.append(GSON.toJson(value));
    }
    return out.append('}');
  }

  private static StringBuilder quote(StringBuilder out, String text) {
    int start = out.append('"').length();
    out.append(text);
    for (int i = text.length() - 1; i >= 0; i--) {
      char c = text.charAt(i);
      if (c == '"' || c == '\\') out.insert(start + i, '\\');
      else if (c < ' ') out.replace(start + i, start + i + 1, String.format("\\u%04x", (int) c));
    }
    return out.append('"');
  }
}
