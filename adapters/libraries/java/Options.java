import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiFunction;

/**
 * Reads and validates the options of an adapter, the program through which the checker raft-ref
 * drives a Raft library.
 *
 * <p>Options are names with texts, which arrive in raft-ref's first request. A <i>setting</i> is an
 * option whose value raft-ref draws anew for each run, from values that the adapter declares. A
 * <i>flag</i> is set only by the user. A subclass declares those of its library in its constructor,
 * and then calls {@link #refuseUnread}.
 */
abstract class Options {
  final Protocol.Cluster cluster;
  final List<Protocol.Setting> declared = new ArrayList<>();
  /** The given options that have not been read yet. Any that remain are unknown. */
  private final Map<String, String> unread;

  Options(Protocol.Cluster cluster) {
    this.cluster = cluster;
    unread = new TreeMap<>(cluster.options());
  }

  void refuseUnread() {
    unread.remove("settings");
    if (!unread.isEmpty()) throw refusal("unknown options: " + String.join(", ", unread.keySet()));
  }

  /** Declares an extension of Raft, with the optional events and fields that come with it. */
  static void declare(Protocol.Description adapter, String feature, String... reports) {
    adapter.features.add(feature);
    Collections.addAll(adapter.reports, reports);
  }

  Protocol.Setting setting(String option, Object defaultValue) {
    var setting = new Protocol.Setting(option, defaultValue);
    declared.add(setting);
    unread.remove(option);
    return setting;
  }

  /** Returns the value of a setting in which the servers cannot differ. */
  <T> T common(Protocol.Setting setting, BiFunction<String, String, T> parse) {
    var values = cluster.nodes().stream().map(id -> cluster.value(setting, id)).distinct().toList();
    if (values.size() == 1) return parse.apply(setting.option, values.getFirst());
    throw refusal("option " + setting.option + " must be the same at all servers");
  }

  /** Returns a choice of the application that is off by default, and on in one of n draws. */
  boolean choice(String option, int n, String about) {
    var values = new ArrayList<>(Collections.nCopies(n, false));
    values.set(0, true);
    return common(setting(option, false).draw(values.toArray()).about(about), Options::parseFlag);
  }

  int number(Protocol.Setting setting, int id) {
    return parseNumber(setting.option, cluster.value(setting, id));
  }

  boolean flag(String name, boolean otherwise) {
    String value = unread.remove(name);
    return value == null ? otherwise : parseFlag(name, value);
  }

  static boolean parseFlag(String name, String value) {
    if (value.equals("true") || value.equals("false")) return value.equals("true");
    throw refusal("option " + name + " must be true or false, not " + value);
  }

  static int parseNumber(String name, String value) {
    if (value.matches("[1-9][0-9]{0,6}")) return Integer.parseInt(value);
    throw refusal("option " + name + " must be a number from 1 to 9999999, not " + value);
  }

  static Protocol.Failure refusal(String text) {
    return new Protocol.Failure(Protocol.Failure.NOT_SUPPORTED, text);
  }
}
