//! The watch channel that openraft 0.10 gets when the checker raft-ref tests it. It holds one
//! value, and wakes its receivers when that changes.
//!
//! Runs must repeat exactly, so it wakes them in the order of their creation. In tokio's channel,
//! the order is random, or depends on how often they were polled.

use super::runtime::SteppedRuntime;
use openraft::async_runtime::watch::{RecvError, SendError, Watch, WatchReceiver, WatchSender};
use std::cell::{Cell, Ref, RefCell};
use std::task::{Poll, Waker};
use std::{collections::BTreeMap, future::poll_fn, rc::Rc};

/// The part of a channel that does not depend on the type of its value.
#[derive(Default)]
struct Signal {
    version: Cell<u64>,
    senders: Cell<usize>,
    last_receiver: Cell<u64>,
    waiting: RefCell<BTreeMap<u64, Waker>>,
}

impl Signal {
    fn wake(&self) {
        self.waiting.take().into_values().for_each(Waker::wake);
    }
}

struct Channel<T> {
    value: RefCell<T>,
    signal: Signal,
}

pub struct Sender<T>(Rc<Channel<T>>);

pub struct Receiver<T> {
    channel: Rc<Channel<T>>,
    id: u64,
    seen: u64,
    /// How often it was polled after the last sender had gone.
    closed_polls: u8,
}

impl Watch for SteppedRuntime {
    type Sender<T> = Sender<T>;
    type Receiver<T> = Receiver<T>;
    type Ref<'a, T: 'a> = Ref<'a, T>;

    fn channel<T>(value: T) -> (Sender<T>, Receiver<T>) {
        let signal = Signal { senders: 1.into(), ..Signal::default() };
        let channel = Rc::new(Channel { value: value.into(), signal });
        (Sender(channel.clone()), Receiver::new(channel, 0))
    }
}

impl<T> WatchSender<SteppedRuntime, T> for Sender<T> {
    fn send(&self, value: T) -> Result<(), SendError<T>> {
        if Rc::strong_count(&self.0) == self.0.signal.senders.get() {
            return Err(SendError(value));
        }
        self.0.value.replace(value);
        self.send_if_modified(|_| true);
        Ok(())
    }

    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        let is_modified = modify(&mut self.0.value.borrow_mut());
        if is_modified {
            self.0.signal.version.update(|version| version + 1);
            self.0.signal.wake();
        }
        is_modified
    }

    fn borrow_watched(&self) -> Ref<'_, T> {
        self.0.value.borrow()
    }

    fn subscribe(&self) -> Receiver<T> {
        Receiver::new(self.0.clone(), self.0.signal.version.get())
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        self.0.signal.senders.update(|count| count + 1);
        Self(self.0.clone())
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        self.0.signal.senders.update(|count| count - 1);
        if self.0.signal.senders.get() == 0 {
            self.0.signal.wake();
        }
    }
}

impl<T> Receiver<T> {
    fn new(channel: Rc<Channel<T>>, seen: u64) -> Self {
        channel.signal.last_receiver.update(|id| id + 1);
        Self { id: channel.signal.last_receiver.get(), channel, seen, closed_polls: 0 }
    }

    /// Returns the value, under the name that tokio's channel has for it in openraft 0.9.
    pub fn borrow(&self) -> Ref<'_, T> {
        self.channel.value.borrow()
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Self {
        Self::new(self.channel.clone(), self.seen)
    }
}

impl<T> WatchReceiver<SteppedRuntime, T> for Receiver<T> {
    async fn changed(&mut self) -> Result<(), RecvError> {
        let signal = &self.channel.signal;
        poll_fn(|context| {
            if self.seen != signal.version.get() {
                self.seen = signal.version.get();
                return Poll::Ready(Ok(()));
            }
            if signal.senders.get() == 0 {
                // Yield now and then, as tokio does. Otherwise, a loop around a biased select would
                // never reach its other branches.
                self.closed_polls = self.closed_polls.wrapping_add(1);
                if self.closed_polls != 0 {
                    return Poll::Ready(Err(RecvError(())));
                }
                context.waker().wake_by_ref();
            }
            signal.waiting.borrow_mut().insert(self.id, context.waker().clone());
            Poll::Pending
        })
        .await
    }

    fn borrow_watched(&self) -> Ref<'_, T> {
        self.borrow()
    }

    fn borrow_and_update(&mut self) -> Ref<'_, T> {
        self.seen = self.channel.signal.version.get();
        self.borrow()
    }
}
