/** One thread prints an exception that it has caught, and another dies. The process lives on. */
public class Dies {
  public static void main(String[] arguments) throws InterruptedException {
    run(() -> new IllegalStateException("bad term 6").printStackTrace());
    run(
        () -> {
          throw new IllegalStateException("bad term 7");
        });
  }

  private static void run(Runnable work) throws InterruptedException {
    Thread thread = new Thread(work);
    thread.start();
    thread.join();
  }
}
