//! Implements the `AsyncRuntime` of openraft 0.10 without tokio's scheduler and clock.
//!
//! The checker raft-ref drives a server one event at a time, and its runs must repeat exactly. So
//! tasks and timers go to the adapter's deterministic executor, `crate::runtime`. This file adds
//! what only 0.10 demands of a runtime, which is mostly wrappers of channels and of a mutex.

use crate::runtime::{self, Instant, Sleep, Timeout};
use futures::FutureExt;
use futures::channel::oneshot::{self, Canceled, Receiver};
use openraft::async_runtime::{self as rt, SendError, TryRecvError};
use openraft::{AsyncRuntime, Instant as _};
use std::{future::Future, time::Duration};
use tokio::sync::{Mutex, MutexGuard, mpsc};

/// The time that passes whenever openraft reads the clock. It orders reads and heartbeats by time.
pub const CLOCK_STEP: Duration = Duration::from_nanos(1);

#[derive(Debug)]
pub struct SteppedRuntime;

impl AsyncRuntime for SteppedRuntime {
    runtime::shared_items!();

    type Mpsc = Self;
    type Watch = Self;
    type Oneshot = Self;
    type Mutex<T: 'static> = Own<Mutex<T>>;

    fn sleep_until(deadline: Instant) -> Sleep {
        runtime::sleep_or_skip(Instant::now(), deadline).boxed_local()
    }

    /// Skips the pause in which the main task collects requests: none arrives before the next event.
    async fn mpsc_recv_deadline<T>(
        receiver: &mut Own<mpsc::Receiver<T>>,
        _: Instant,
    ) -> Result<T, TryRecvError> {
        rt::MpscReceiver::try_recv(receiver)
    }

    fn new(_threads: usize) -> Self {
        Self
    }

    fn block_on<F: Future<Output = T>, T>(&mut self, _: F) -> T {
        unreachable!("only applications call block_on")
    }
}

/// A type of another crate, for which openraft's traits can be implemented here.
#[derive(Clone)]
pub struct Own<T>(T);

impl rt::Oneshot for SteppedRuntime {
    type Sender<T> = Own<oneshot::Sender<T>>;
    type Receiver<T> = Receiver<T>;
    type ReceiverError = Canceled;

    fn channel<T>() -> (Self::Sender<T>, Receiver<T>) {
        let (sender, receiver) = oneshot::channel();
        (Own(sender), receiver)
    }
}

impl<T> rt::OneshotSender<T> for Own<oneshot::Sender<T>> {
    fn send(self, value: T) -> Result<(), T> {
        self.0.send(value)
    }
}

impl rt::Mpsc for SteppedRuntime {
    type Sender<T> = Own<mpsc::Sender<T>>;
    type Receiver<T> = Own<mpsc::Receiver<T>>;
    type WeakSender<T> = Own<mpsc::WeakSender<T>>;

    fn channel<T>(buffer: usize) -> (Self::Sender<T>, Self::Receiver<T>) {
        let (sender, receiver) = mpsc::channel(buffer.max(1));
        (Own(sender), Own(receiver))
    }
}

impl<T> rt::MpscSender<SteppedRuntime, T> for Own<mpsc::Sender<T>> {
    async fn send(&self, value: T) -> Result<(), SendError<T>> {
        self.0.send(value).await.map_err(|error| SendError(error.0))
    }

    fn downgrade(&self) -> Own<mpsc::WeakSender<T>> {
        Own(self.0.downgrade())
    }
}

impl<T> rt::MpscWeakSender<SteppedRuntime, T> for Own<mpsc::WeakSender<T>> {
    fn upgrade(&self) -> Option<Own<mpsc::Sender<T>>> {
        self.0.upgrade().map(Own)
    }
}

impl<T> rt::MpscReceiver<T> for Own<mpsc::Receiver<T>> {
    async fn recv(&mut self) -> Option<T> {
        self.0.recv().await
    }

    fn try_recv(&mut self) -> Result<T, TryRecvError> {
        self.0.try_recv().map_err(|error| match error {
            mpsc::error::TryRecvError::Empty => TryRecvError::Empty,
            mpsc::error::TryRecvError::Disconnected => TryRecvError::Disconnected,
        })
    }
}

impl<T: 'static> rt::Mutex<T> for Own<Mutex<T>> {
    type Guard<'a> = MutexGuard<'a, T>;

    fn new(value: T) -> Self {
        Self(Mutex::new(value))
    }

    fn lock(&self) -> impl Future<Output = Self::Guard<'_>> {
        self.0.lock()
    }
}
