import io.microraft.lifecycle.RaftNodeLifecycleAware;

/**
 * The base of the simulated store, transport, state machine and listener that a MicroRaft node gets
 * when the checker raft-ref tests it.
 *
 * <p>It checks that the node uses each only between its start and its termination. A breach is
 * reported to raft-ref as a broken {@link Promise}, a guarantee of MicroRaft's documentation.
 */
abstract class Component implements RaftNodeLifecycleAware {
  private transient boolean started, terminated;

  // The node notifies its components in random order, so these two checks name none.
  @Override
  public void onRaftNodeStart() {
    Promise.LIFECYCLE.check(!started, "a component is started twice");
    started = true;
  }

  @Override
  public void onRaftNodeTerminate() {
    Promise.LIFECYCLE.check(!terminated, "a component is terminated twice");
    terminated = true;
  }

  boolean isTerminated() {
    return terminated;
  }

  /** Prepares this component for another node. */
  void reopen() {
    started = terminated = false;
  }

  void checkRunning(String method) {
    Promise.LIFECYCLE.check(started, "%s is called before onRaftNodeStart", method);
    Promise.SILENT_AFTER_TERMINATION.check(!terminated, "the terminated node calls %s", method);
  }
}
