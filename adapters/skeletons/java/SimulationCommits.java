import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Looks for signs of lost writes in a simulated run: servers that commit different entries at one
 * index, or an answer to a client that contradicts the committed entry. Such a run is returned to
 * raft-ref, which gives the verdict.
 */
final class SimulationCommits extends SimulationHashes {
  private final SimulationRun run;
  private final Map<Long, Protocol.Entry> entries = new HashMap<>(); // by index
  private final List<Protocol.Answer> answers = new ArrayList<>();
  private final Map<String, Integer> clients = new HashMap<>(); // the asked servers, by command

  SimulationCommits(SimulationRun run) {
    this.run = run;
  }

  /** Copies the commits, for a copy of their run. */
  SimulationCommits(SimulationRun run, SimulationCommits other) {
    this(run);
    entries.putAll(other.entries);
    answers.addAll(other.answers);
    clients.putAll(other.clients);
  }

  /**
   * Looks at the entries that a step commits. An older entry may have changed, too, but one in each
   * step is enough, since such a change lasts.
   */
  void compareCommits(SimulationRun.Step step) {
    long start = step.now.snapshot.index(), end = step.now.commit;
    if (end <= start || end > step.now.last.index()) return;
    for (long i = end; i > Math.max(start, step.before.commit); i--) compareCommit(step, i);
    // The length of the run picks the older entry, so that no random number is drawn.
    compareCommit(step, end - run.moves.size() % (end - start));
  }

  private void compareCommit(SimulationRun.Step step, long index) {
    Protocol.Entry entry = step.now.entryAt(index), earlier = entries.putIfAbsent(index, entry);
    if (earlier == null) {
      for (Protocol.Answer answer : answers) compareAnswer(step, answer, index, entry);
      return;
    }
    boolean hasTerm = earlier.term() == entry.term();
    if (!hasTerm || !Objects.equals(earlier.command(), entry.command())) {
      run.kinds.suspect("different commits", bits(hasTerm), step);
    }
  }

  /** Looks at the answers of a step. Only the server that was asked has a client. */
  void compareAnswers(SimulationRun.Step step) {
    if (step.move.isLike("propose")) clients.put(step.move.standard().command, step.node);
    for (Protocol.Answer answer : step.out.answers) {
      if (clients.getOrDefault(answer.command(), 0) != step.node) continue;
      answers.add(answer);
      entries.forEach((index, entry) -> compareAnswer(step, answer, index, entry));
    }
  }

  private void compareAnswer(
      SimulationRun.Step step, Protocol.Answer answer, long index, Protocol.Entry committed) {
    boolean isOwn = answer.command().equals(committed.command());
    boolean hasIndex = answer.index() != null && answer.index() == index;
    boolean hasTerm = answer.term() == null || answer.term() == committed.term();
    // An accepted command is committed at the position that its client was told, and no other is.
    boolean isWrong = switch (answer.outcome()) {
      case "accepted" -> isOwn != (hasIndex && hasTerm);
      case "committed" -> hasIndex && !(isOwn && hasTerm);
      case "refused" -> isOwn;
      default -> false;
    };
    if (isWrong) run.kinds.suspect("wrong answer", text(answer.outcome()), step);
  }
}
