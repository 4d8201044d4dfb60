//! A deterministic `AsyncRuntime`, in place of tokio. Its tasks run, and its clock moves, only on a
//! call from the adapter, the program through which the checker raft-ref drives openraft one event
//! at a time.
//!
//! openraft also uses tokio's channels and `select!`, which need no tokio runtime. Two `select!`s
//! choose at random, but only if their timers fire: those of `Raft::wait`, after 100 years, and of
//! the backoff from an `Unreachable` error, which the simulated network never returns.

use futures::channel::oneshot::{self, Canceled, Receiver};
use futures::executor::{LocalPool, LocalSpawner};
use futures::future::{FutureExt, LocalBoxFuture};
use futures::task::LocalSpawnExt;
use openraft::async_runtime::AsyncOneshotSendExt;
use openraft::{AsyncRuntime, Instant as _};
use rand::{rngs::StdRng, SeedableRng};
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::task::{Context, Poll};
use std::{fmt, future::Future, pin::Pin, rc::Rc, time::Duration};

/// The step by which the clock advances. It exceeds every timeout and lease of the default
/// `Config`.
const LONG_TIME: Duration = Duration::from_secs(10);
/// The longest sleep that ends within its event, such as the pause between two snapshot chunks.
const SHORT_TIME: Duration = Duration::from_millis(10);

/// The tasks and the clock of one server. Dropping it is a crash.
pub struct Executor {
    pool: LocalPool,
    scheduler: Rc<Scheduler>,
}

/// The part of an `Executor` that running tasks use.
struct Scheduler {
    spawner: LocalSpawner,
    now: Cell<Instant>,
    timers: RefCell<Vec<(Instant, oneshot::Sender<()>)>>,
    /// The tasks that wait in `idle`.
    yielded: RefCell<VecDeque<oneshot::Sender<()>>>,
}

thread_local! {
    /// The scheduler of the running server. The functions of `AsyncRuntime` have no `self`.
    static CURRENT: RefCell<Option<Rc<Scheduler>>> = const { RefCell::new(None) };
}

fn current() -> Rc<Scheduler> {
    CURRENT.with_borrow(Clone::clone).expect("an executor is running")
}

impl Executor {
    pub fn new() -> Self {
        let pool = LocalPool::new();
        let scheduler = Rc::new(Scheduler {
            spawner: pool.spawner(),
            now: Cell::new(Instant(LONG_TIME)), // openraft subtracts timeouts from it
            timers: RefCell::default(),
            yielded: RefCell::default(),
        });
        Self { pool, scheduler }
    }

    /// Runs until every task waits for a message, a timer or the state machine.
    pub fn run(&mut self) {
        CURRENT.set(Some(self.scheduler.clone()));
        loop {
            self.pool.run_until_stalled();
            let Some(task) = self.scheduler.yielded.borrow_mut().pop_front() else { return };
            let _ = task.send(());
        }
    }

    /// Starts a task that may go on in later events.
    pub fn start(&mut self, task: impl Future<Output = ()> + 'static) {
        self.scheduler.spawner.spawn_local(task).expect("the pool exists");
        self.run();
    }

    /// Runs a task as far as it gets in this event, and cancels it if it has no result by then.
    pub fn attempt<T: 'static>(&mut self, task: impl Future<Output = T> + 'static) -> Option<T> {
        let (task, result) = task.remote_handle();
        self.start(task);
        result.now_or_never()
    }

    pub fn now(&self) -> Instant {
        self.scheduler.now.get()
    }

    /// Advances the clock, so that all leases expire. Timers become due, but do not fire yet.
    pub fn advance_clock(&mut self) {
        self.scheduler.now.set(self.now() + LONG_TIME);
    }

    /// Advances the clock, and fires the due timers in order: all RPCs time out, and openraft's
    /// ticker ticks once.
    pub fn fire_timers(&mut self, before_each: impl Fn()) {
        self.advance_clock();
        let mut timers = self.scheduler.timers.take();
        timers.retain(|(_, timer)| !timer.is_canceled());
        timers.sort_by_key(|(deadline, _)| *deadline);
        let due = timers.partition_point(|(deadline, _)| *deadline <= self.now());
        self.scheduler.timers.replace(timers.split_off(due));
        for (_, timer) in timers {
            before_each();
            let _ = timer.send(());
            self.run();
        }
    }
}

/// Waits until no other task can run.
pub async fn idle() {
    let (sender, receiver) = oneshot::channel();
    current().yielded.borrow_mut().push_back(sender);
    let _ = receiver.await;
}

/// The runtime that openraft is configured with. It forwards to the running server's `Executor`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct SteppedRuntime;

impl AsyncRuntime for SteppedRuntime {
    type JoinError = Canceled;
    type JoinHandle<T: 'static> = Receiver<T>;
    type Sleep = LocalBoxFuture<'static, ()>;
    type Instant = Instant;
    type TimeoutError = &'static str;
    type Timeout<R, F: Future<Output = R>> = Timeout<F>;
    type ThreadLocalRng = StdRng;
    type OneshotSender<T> = Sender<T>;
    type OneshotReceiverError = Canceled;
    type OneshotReceiver<T> = Receiver<T>;

    fn spawn<F: Future + 'static>(future: F) -> Receiver<F::Output> {
        let (sender, receiver) = oneshot::channel();
        let task = future.map(|output| drop(sender.send(output)));
        current().spawner.spawn_local(task).expect("the pool exists");
        receiver
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        if duration <= SHORT_TIME {
            return idle().boxed_local();
        }
        Self::sleep_until(Instant::now() + duration)
    }

    fn sleep_until(deadline: Instant) -> Self::Sleep {
        let (sender, receiver) = oneshot::channel();
        current().timers.borrow_mut().push((deadline, sender));
        receiver.map(drop).boxed_local()
    }

    fn timeout<R, F: Future<Output = R>>(duration: Duration, future: F) -> Timeout<F> {
        Self::timeout_at(Instant::now() + duration, future)
    }

    fn timeout_at<R, F: Future<Output = R>>(deadline: Instant, future: F) -> Timeout<F> {
        Timeout { future: Box::pin(future), timer: Self::sleep_until(deadline) }
    }

    fn is_panic(_: &Canceled) -> bool {
        false // a panic unwinds through the executor, and fails the event
    }

    fn thread_rng() -> StdRng {
        StdRng::seed_from_u64(0)
    }

    fn oneshot<T>() -> (Sender<T>, Receiver<T>) {
        let (sender, receiver) = oneshot::channel();
        (Sender(sender), receiver)
    }
}

/// A future that fails if its timer fires before it is ready.
pub struct Timeout<F> {
    future: Pin<Box<F>>,
    timer: LocalBoxFuture<'static, ()>,
}

impl<F: Future> Future for Timeout<F> {
    type Output = Result<F::Output, &'static str>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context) -> Poll<Self::Output> {
        match self.future.poll_unpin(context) {
            Poll::Ready(output) => Poll::Ready(Ok(output)),
            Poll::Pending => self.timer.poll_unpin(context).map(|()| Err("timed out")),
        }
    }
}

pub struct Sender<T>(oneshot::Sender<T>);

impl<T> AsyncOneshotSendExt<T> for Sender<T> {
    fn send(self, value: T) -> Result<(), T> {
        self.0.send(value)
    }
}

impl<T> fmt::Debug for Sender<T> {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A time on a server's simulated clock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Instant(Duration);

impl openraft::Instant for Instant {
    fn now() -> Self {
        current().now.get()
    }
}

/// Omits the time, which must not enter a fingerprint.
impl fmt::Debug for Instant {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str("Instant")
    }
}

impl Add<Duration> for Instant {
    type Output = Self;
    fn add(self, duration: Duration) -> Self {
        Self(self.0 + duration)
    }
}

impl Sub<Duration> for Instant {
    type Output = Self;
    fn sub(self, duration: Duration) -> Self {
        Self(self.0 - duration)
    }
}

impl Sub for Instant {
    type Output = Duration;
    fn sub(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, duration: Duration) {
        self.0 += duration;
    }
}

impl SubAssign<Duration> for Instant {
    fn sub_assign(&mut self, duration: Duration) {
        self.0 -= duration;
    }
}
