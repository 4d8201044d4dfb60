//! A pipelined `stream_append` for openraft 0.10, on the simulated network of the checker raft-ref.
//! It lets runs test a leader with several AppendEntries in flight to one peer (`Client`).
//!
//! A stream is ordered, but this network is not. A request that overtakes its predecessor may be
//! refused for that reason alone, so its refusal counts as a broken connection.

use super::network::{CallResult, failed};
use super::{AppendRequest, release};
use crate::messages::{Appended, last_of};
use crate::network::{Client, Failure};
use futures::stream::{LocalBoxStream, StreamExt, unfold};
use std::rc::Rc;

/// The number of requests that may be in flight.
const WINDOW: usize = 4;

pub type Responses<'a> = LocalBoxStream<'a, CallResult<release::StreamReply>>;

/// Sends requests without waiting, and yields their responses in order, up to the first that does
/// not acknowledge its whole request.
pub fn pipelined<'a>(
    client: &'a Client,
    requests: LocalBoxStream<'a, AppendRequest>,
) -> Responses<'a> {
    // Each open call holds a clone, so the reference count tells whether any is in flight.
    let in_flight = Rc::new(());
    let calls = requests.map(move |request| {
        let (may_overtake, counted) = (Rc::strong_count(&in_flight) > 1, in_flight.clone());
        async move {
            let (previous, last) = (request.prev_log_id, last_of(&request));
            let mut result = client.append(request).await;
            drop(counted);
            if may_overtake && result.as_ref().is_ok_and(|it| !matches!(it, Appended::UpTo(_))) {
                result = Err(Failure::Network);
            }
            let is_whole = matches!(result, Ok(Appended::UpTo(matched)) if matched == last);
            (result.map(|it| release::stream_reply(it, previous, last)).map_err(failed), is_whole)
        }
    });
    // The state becomes `None` after a response that is not whole, which ends the stream.
    let responses = unfold(Some(calls.buffered(WINDOW)), |calls| async move {
        let mut calls = calls?;
        let (result, is_whole) = calls.next().await?;
        Some((result, is_whole.then_some(calls)))
    });
    responses.boxed_local()
}
