import io.microraft.exception.IndeterminateStateException;

/** Confirms the real bugs of MicroRaft. Each test passes on the release, and fails with its bug. */
final class History {
  /** Runs the test that the argument names, and prints its result. */
  public static void main(String[] arguments) throws ReflectiveOperationException {
    boolean passed = (boolean) History.class.getDeclaredMethod(arguments[0]).invoke(null);
    System.out.println(arguments[0] + (passed ? " passed" : " failed"));
  }

  static boolean terminationLeavesTheOutcomeOpen() {
    var group = new Group(3);
    var answer = group.server(1).node.replicate("x");
    group.server(1).node.terminate();
    group.run();
    group.connect(2, 3);
    group.pass(20, 2);
    Throwable error = answer.handle((result, thrown) -> thrown).getNow(null);
    return group.server(2).applied.containsValue("x")
        && error instanceof IndeterminateStateException;
  }
}
