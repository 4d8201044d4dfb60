import io.microraft.lifecycle.RaftNodeLifecycleAware;

/**
 * A part that the application gives to a MicroRaft node, such as its store. It checks that the node
 * uses it only between its start and its termination.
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
