//! Implements the `AsyncRuntime` of openraft 0.9 without tokio's scheduler and clock. The checker
//! raft-ref drives a server one event at a time, and its runs must repeat exactly. So tasks and
//! timers go to the adapter's deterministic executor, `crate::runtime`.
//!
//! openraft also uses tokio's channels and `select!`, which need no tokio runtime. A `select!`
//! chooses at random between a timer and a channel, but timers fire only while all tasks wait.

use crate::runtime::{self, Instant, Sleep, Timeout};
use futures::channel::oneshot::{self, Canceled, Receiver};
use openraft::async_runtime::AsyncOneshotSendExt;
use openraft::{AsyncRuntime, Instant as _};
use std::{fmt, future::Future, time::Duration};

#[derive(Debug, Default, PartialEq, Eq)]
pub struct SteppedRuntime;

impl AsyncRuntime for SteppedRuntime {
    runtime::shared_items!();

    type OneshotSender<T> = Sender<T>;
    type OneshotReceiverError = Canceled;
    type OneshotReceiver<T> = Receiver<T>;

    fn sleep_until(deadline: Instant) -> Sleep {
        runtime::sleep_until(deadline)
    }

    fn oneshot<T>() -> (Sender<T>, Receiver<T>) {
        let (sender, receiver) = oneshot::channel();
        (Sender(sender), receiver)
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

impl openraft::Instant for Instant {
    fn now() -> Self {
        runtime::read_clock(Duration::ZERO)
    }
}
