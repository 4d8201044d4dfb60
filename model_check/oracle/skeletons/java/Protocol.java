// The adapter protocol of raft-ref, which `raft-ref adapter protocol` prints.
//
// Nothing here is specific to one Raft. Implement Protocol.Server, and call Protocol.serve.

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.FieldNamingPolicy;
import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonParseException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStreamWriter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.IntFunction;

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
  record Cluster(List<Integer> nodes, List<Integer> voters, Map<String, String> options) {}

  /** Says what the servers provide, and makes them. */
  static final class Description {
    final List<String> unobservable = new ArrayList<>();
    final List<String> unsupported = new ArrayList<>();
    final List<String> reports = new ArrayList<>();
    final List<String> features = new ArrayList<>();
    final List<String> requires = new ArrayList<>();
    final List<String> harmlessKinds = new ArrayList<>();
    private final String name;
    private final IntFunction<Server> newServer;

    /** The function returns the server of an id, with an empty disk. */
    Description(String name, IntFunction<Server> newServer) {
      this.name = name;
      this.newServer = newServer;
    }
  }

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
  }

  /** The effects of an event outside the server. */
  static final class Outputs {
    final List<Message> messages = new ArrayList<>();
    final List<Applied> applied = new ArrayList<>();
    final List<AnsweredRead> readReady = new ArrayList<>();
    Position restored;
    Integer redirect;
  }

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

    State(Stored stored, String role, long commitIndex) {
      this.stored = stored;
      this.role = role;
      this.commitIndex = commitIndex;
    }
  }

  /** An error reply with this text. */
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
    var requests = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    var replies = new OutputStreamWriter(System.out, UTF_8);
    System.setOut(System.err); // for all other output
    var protocol = new Protocol(start);
    var reply = new StringBuilder();
    for (String line; (line = requests.readLine()) != null; reply.setLength(0)) {
      write(protocol.answer(line), reply);
      replies.append(reply.append('\n'));
      if (!requests.ready()) replies.flush();
    }
    replies.flush();
  }

  private static final class Request extends Event {
    long msgId;
    int protocolVersion;
    int node;
    List<Integer> nodes;
    List<Integer> voters;
    Map<String, String> options = Map.of();
  }

  private static final Gson GSON = new GsonBuilder()
      .setFieldNamingPolicy(FieldNamingPolicy.LOWER_CASE_WITH_UNDERSCORES).create();

  private final Function<Cluster, Description> start;
  private final Map<Integer, Server> servers = new HashMap<>();
  /** The names of the adapter's events and optional fields. */
  private final Set<String> provided = new HashSet<>(
      List.of("election_timeout", "heartbeat_timeout", "propose", "deliver", "restart"));
  private Description adapter;

  private Protocol(Function<Cluster, Description> start) {
    this.start = start;
  }

  private Map<String, Object> answer(String line) {
    long id = 0;
    try {
      Request request = parse(line);
      id = request.msgId;
      var reply = fields("type", request.type + "_ok", "in_reply_to", id);
      reply.putAll(request.type.equals("init") ? init(request) : step(request));
      return reply;
    } catch (Failure failure) {
      return error(id, failure.code, failure.getMessage());
    } catch (RuntimeException | AssertionError | StackOverflowError thrown) {
      thrown.printStackTrace();
      return error(id, Failure.CRASH, thrown.toString());
    }
  }

  private static Request parse(String line) {
    try {
      Request request = GSON.fromJson(line, Request.class);
      if (request == null || request.type == null) throw new JsonParseException("it has no type");
      return request;
    } catch (JsonParseException cause) {
      throw new Failure(Failure.MALFORMED, "cannot read the request: " + cause.getMessage());
    }
  }

  private static Map<String, Object> error(long id, int code, String text) {
    return fields("type", "error", "in_reply_to", id, "code", code, "text", text);
  }

  private Map<String, Object> init(Request request) {
    if (request.protocolVersion != 1) {
      throw new Failure(
          Failure.NOT_SUPPORTED, "unknown version of the protocol: " + request.protocolVersion);
    }
    var voters = request.voters == null ? request.nodes : request.voters;
    adapter = start.apply(new Cluster(request.nodes, voters, request.options));
    provided.addAll(adapter.reports);
    provided.removeAll(adapter.unsupported);
    if (provided.contains("disk")) provided.add("persist");
    List<Object> states = new ArrayList<>();
    for (int node : request.nodes) {
      servers.put(node, adapter.newServer.apply(node));
      var view = view(servers.get(node));
      view.put("node", node);
      states.add(view);
    }
    return fields("name", adapter.name, "unobservable", adapter.unobservable,
        "unsupported", adapter.unsupported, "reports", adapter.reports,
        "features", adapter.features, "requires", adapter.requires,
        "harmless_kinds", adapter.harmlessKinds, "states", states);
  }

  private Map<String, Object> step(Request request) {
    var out = new Outputs();
    if (!servers.containsKey(request.node)) {
      throw new Failure(Failure.MALFORMED, "no server " + request.node);
    } else if (request.type.equals("crash")) {
      return fields(); // nothing happens to a server until its restart
    } else if (request.type.equals("reset")) {
      servers.put(request.node, adapter.newServer.apply(request.node));
    } else if (provided.contains(request.type)) {
      servers.get(request.node).handle(request, out);
    } else {
      throw new Failure(Failure.NOT_SUPPORTED, "no request " + request.type);
    }
    var reply = view(servers.get(request.node));
    reply.put("messages", out.messages);
    putIfProvided(reply, "applied", out.applied);
    if (request.type.equals("propose")) putIfProvided(reply, "redirect", out.redirect);
    if (out.restored != null) reply.put("restored", out.restored);
    if (!out.readReady.isEmpty()) reply.put("read_ready", out.readReady);
    return reply;
  }

  private Map<String, Object> view(Server server) {
    return fields("state", json(server.state()), "fingerprint", server.fingerprint());
  }

  private Map<String, Object> json(State state) {
    var json = json(state.stored);
    json.put("role", state.role);
    json.put("commit_index", state.commitIndex);
    putIfProvided(json, "in_contact", state.inContact);
    putIfProvided(json, "transferee", state.transferee);
    putIfProvided(json, "members", state.members);
    if (provided.contains("disk")) json.put("disk", json(state.disk));
    if (provided.contains("apply_turn")) json.put("backlog", state.backlog);
    if (provided.contains("read")) json.put("reads", state.reads);
    if (state.shutDown) json.put("shut_down", true);
    json.keySet().removeAll(adapter.unobservable);
    return json;
  }

  private Map<String, Object> json(Disk disk) {
    List<Object> writes = new ArrayList<>();
    for (Write write : disk.writes) {
      writes.add(fields("durable", json(write.durable), "messages", write.messages));
    }
    return fields("durable", json(disk.durable), "writes", writes);
  }

  private Map<String, Object> json(Stored stored) {
    var json =
        fields("current_term", stored.currentTerm, "voted_for", stored.votedFor, "log", stored.log);
    if (stored.base.index != 0) {
      json.put("snapshot_index", stored.base.index);
      json.put("snapshot_term", stored.base.term);
    }
    if (provided.contains("change")) json.put("snapshot_members", stored.base.members);
    json.keySet().removeAll(adapter.unobservable);
    return json;
  }

  private void putIfProvided(Map<String, Object> json, String name, Object value) {
    if (provided.contains(name)) json.put(name, value);
  }

  /** Writes the frequent values directly: with Gson, a reply takes longer than the step. */
  private static void write(Object value, StringBuilder out) {
    if (value == null || value instanceof Number || value instanceof Boolean) {
      out.append(value);
    } else if (value instanceof String text) {
      quote(text, out);
    } else if (value instanceof Entry e) {
      write(e.command, out.append("{\"term\":").append(e.term).append(",\"command\":"));
      if (e.members != null) write(e.members, out.append(",\"members\":"));
      out.append('}');
    } else if (value instanceof Record record) {
      write(fieldsOf(record), out);
    } else if (value instanceof Map<?, ?> map) {
      int start = out.append('{').length();
      for (var field : map.entrySet()) {
        if (out.length() > start) out.append(',');
        quote(field.getKey().toString(), out);
        write(field.getValue(), out.append(':'));
      }
      out.append('}');
    } else if (value instanceof List<?> items) {
      int start = out.append('[').length();
      for (Object item : items) write(item, out.length() > start ? out.append(',') : out);
      out.append(']');
    } else {
      GSON.toJson(value, out);
    }
  }

  private static Object fieldsOf(Record value) {
    if (value instanceof Message m) {
      return fields(
          "from", m.from, "to", m.to, "kind", m.kind, "fields", m.fields, "payload", m.payload);
    } else if (value instanceof Applied a) {
      return fields("index", a.index, "term", a.term, "command", a.command, "members", a.members);
    } else if (value instanceof Members m) {
      return fields("voters", m.voters, "outgoing", m.outgoing, "learners", m.learners);
    } else if (value instanceof Reads r) {
      return fields("pending", r.pending, "round", r.round, "expired", r.expired);
    }
    return GSON.toJsonTree(value);
  }

  private static void quote(String text, StringBuilder out) {
    int start = out.append('"').length();
    out.append(text);
    for (int i = text.length() - 1; i >= 0; i--) {
      char c = text.charAt(i);
      if (c == '"' || c == '\\') out.insert(start + i, '\\');
      else if (c < ' ') out.replace(start + i, start + i + 1, String.format("\\u%04x", (int) c));
    }
    out.append('"');
  }
}
