//! A deterministic executor and clock, in place of tokio. Its tasks run, and its clock moves, only
//! on a call from the adapter, the program through which the checker raft-ref drives openraft one
//! event at a time. The module `api` makes an `AsyncRuntime` of it.

use futures::channel::oneshot::{self, Receiver};
use futures::executor::{LocalPool, LocalSpawner};
use futures::future::{FutureExt, LocalBoxFuture, poll_fn};
use futures::task::LocalSpawnExt;
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::task::{Context, Poll, Waker};
use std::{fmt, future::Future, pin::Pin, rc::Rc, time::Duration};

/// A time that exceeds every timeout and lease of the default `Config`.
pub const LONG_TIME: Duration = Duration::from_secs(10);
/// The longest sleep that ends within its event, such as the pause between two snapshot chunks.
pub const SHORT_TIME: Duration = Duration::from_millis(10);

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
    /// The deadline of the last sleep that has ended early.
    skipped: Cell<Option<Instant>>,
    /// The tasks that have waited in `sleep_or_skip`.
    sleepers: RefCell<Vec<Waker>>,
    /// The tasks that wait in `idle`.
    yielded: RefCell<VecDeque<oneshot::Sender<()>>>,
}

thread_local! {
    /// The scheduler of the running server. The functions of `AsyncRuntime` have no `self`.
    static CURRENT: RefCell<Option<Rc<Scheduler>>> = const { RefCell::new(None) };
    /// The seed of each random generator. It is 0 in all runs.
    pub static SEED: Cell<u64> = const { Cell::new(0) };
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
            skipped: Cell::default(),
            sleepers: RefCell::default(),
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

    /// Advances the clock. Timers become due, but do not fire yet.
    pub fn advance_clock(&mut self, time: Duration) {
        self.scheduler.now.set(self.now() + time);
    }

    /// Fires the due timers in order.
    pub fn fire_timers(&mut self, before_each: impl Fn()) {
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

/// Returns the running server's time, after advancing it by `step`.
pub fn read_clock(step: Duration) -> Instant {
    let clock = &current().now;
    clock.set(clock.get() + step);
    clock.get()
}

pub fn spawn<F: Future + 'static>(future: F) -> Receiver<F::Output> {
    let (sender, receiver) = oneshot::channel();
    let task = future.map(|output| drop(sender.send(output)));
    current().spawner.spawn_local(task).expect("the pool exists");
    receiver
}

pub type Sleep = LocalBoxFuture<'static, ()>;

pub fn sleep(duration: Duration) -> Sleep {
    if duration <= SHORT_TIME {
        return idle().boxed_local();
    }
    sleep_until(read_clock(Duration::ZERO) + duration)
}

pub fn sleep_until(deadline: Instant) -> Sleep {
    let (sender, receiver) = oneshot::channel();
    current().timers.borrow_mut().push((deadline, sender));
    receiver.map(drop).boxed_local()
}

/// Sleeps until `deadline`, but skips a short pause, such as the one that collects completed writes.
///
/// A skip does not move the clock, so a ticker would tick too often. Hence a task waits if it asks for
/// the skipped deadline again, or if it has waited before.
#[allow(dead_code, reason = "only 0.10 skips sleeps by their deadline")]
pub async fn sleep_or_skip(now: Instant, deadline: Instant) {
    if deadline <= now {
        return;
    }
    let task = poll_fn(|context| Poll::Ready(context.waker().clone())).await;
    let scheduler = current();
    if !scheduler.sleepers.borrow().iter().any(|it| it.data() == task.data()) {
        let is_short = deadline - now <= SHORT_TIME;
        if is_short && scheduler.skipped.replace(Some(deadline)) != Some(deadline) {
            return;
        }
        scheduler.sleepers.borrow_mut().push(task);
    }
    sleep_until(deadline).await;
}

pub fn timeout_at<F>(deadline: Instant, future: F) -> Timeout<F> {
    Timeout { future: Box::pin(future), timer: sleep_until(deadline) }
}

/// Expands to the items of `AsyncRuntime` that all versions share.
macro_rules! shared_items {
    () => {
        type JoinError = Canceled;
        type JoinHandle<T: 'static> = Receiver<T>;
        type Sleep = Sleep;
        type Instant = Instant;
        type TimeoutError = &'static str;
        type Timeout<R, F: Future<Output = R>> = Timeout<F>;
        type ThreadLocalRng = rand::rngs::StdRng;

        fn spawn<F: Future + 'static>(future: F) -> Receiver<F::Output> {
            runtime::spawn(future)
        }

        fn sleep(duration: Duration) -> Sleep {
            runtime::sleep(duration)
        }

        fn timeout<R, F: Future<Output = R>>(duration: Duration, future: F) -> Timeout<F> {
            runtime::timeout_at(Instant::now() + duration, future)
        }

        fn timeout_at<R, F: Future<Output = R>>(deadline: Instant, future: F) -> Timeout<F> {
            runtime::timeout_at(deadline, future)
        }

        fn is_panic(_: &Canceled) -> bool {
            false // a panic unwinds through the executor, and fails the event
        }

        fn thread_rng() -> Self::ThreadLocalRng {
            rand::SeedableRng::seed_from_u64(runtime::SEED.get())
        }
    };
}
pub(crate) use shared_items;

/// A future that fails if its timer fires before it is ready.
pub struct Timeout<F> {
    future: Pin<Box<F>>,
    timer: Sleep,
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

/// A time on a server's simulated clock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Instant(pub Duration);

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
