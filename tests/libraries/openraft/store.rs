//! A log store and state machine in memory. Everything in `Data` counts as durable.

use crate::cluster::{Types, pass};
use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::*;
use std::sync::{Arc, Mutex, MutexGuard};
use std::{collections::BTreeMap, io::Cursor, ops::RangeBounds};

type Result<T = ()> = std::result::Result<T, StorageError<u64>>;
type Meta = SnapshotMeta<u64, EmptyNode>;
type Bytes = Box<Cursor<Vec<u8>>>;

#[derive(Clone, Default)]
pub struct Machine {
    meta: Meta,
    /// The applied commands, concatenated.
    pub text: String,
}

#[derive(Clone, Default)]
pub struct Data {
    vote: Option<Vote<u64>>,
    log: BTreeMap<u64, Entry<Types>>,
    pub purged: Option<LogId<u64>>,
    pub machine: Machine,
    pub snapshot: Option<Machine>,
    pub installs_slowly: bool,
    pub fails_to_install: bool,
    pub builds_slowly: bool,
}

#[derive(Clone, Default)]
pub struct Store(Arc<Mutex<Data>>);

impl Store {
    pub fn data(&self) -> MutexGuard<'_, Data> {
        self.0.lock().unwrap()
    }
}

impl RaftLogReader<Types> for Store {
    async fn try_get_log_entries<R: RangeBounds<u64>>(
        &mut self,
        range: R,
    ) -> Result<Vec<Entry<Types>>> {
        Ok(self.data().log.range(range).map(|(_, entry)| entry.clone()).collect())
    }
}

impl RaftLogStorage<Types> for Store {
    type LogReader = Self;

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn get_log_state(&mut self) -> Result<LogState<Types>> {
        let data = self.data();
        let last_log_id = data.log.values().last().map(|it| it.log_id).or(data.purged);
        Ok(LogState { last_purged_log_id: data.purged, last_log_id })
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Result {
        self.data().vote = Some(*vote);
        Ok(())
    }

    async fn read_vote(&mut self) -> Result<Option<Vote<u64>>> {
        Ok(self.data().vote)
    }

    async fn append<I: IntoIterator<Item = Entry<Types>>>(
        &mut self,
        entries: I,
        done: LogFlushed<Types>,
    ) -> Result {
        self.data().log.extend(entries.into_iter().map(|it| (it.log_id.index, it)));
        done.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, since: LogId<u64>) -> Result {
        self.data().log.retain(|&index, _| index < since.index);
        Ok(())
    }

    async fn purge(&mut self, upto: LogId<u64>) -> Result {
        self.data().log.retain(|&index, _| index > upto.index);
        self.data().purged = Some(upto);
        Ok(())
    }
}

impl RaftStateMachine<Types> for Store {
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> Result<(Option<LogId<u64>>, StoredMembership<u64, EmptyNode>)> {
        let meta = self.data().machine.meta.clone();
        Ok((meta.last_log_id, meta.last_membership))
    }

    async fn apply<I: IntoIterator<Item = Entry<Types>>>(&mut self, entries: I) -> Result<Vec<()>> {
        let Machine { meta, text } = &mut self.data().machine;
        let apply = |entry: Entry<Types>| {
            meta.last_log_id = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(command) => text.push_str(&command),
                EntryPayload::Membership(it) => {
                    meta.last_membership = StoredMembership::new(meta.last_log_id, it)
                }
            }
        };
        Ok(entries.into_iter().map(apply).collect())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Bytes> {
        Ok(Bytes::default())
    }

    async fn install_snapshot(&mut self, meta: &Meta, bytes: Bytes) -> Result {
        if self.data().installs_slowly {
            std::future::pending::<()>().await;
        }
        if self.data().fails_to_install {
            return Err(StorageIOError::write(&std::io::Error::other("the disk is full")).into());
        }
        let text = String::from_utf8(bytes.into_inner()).unwrap();
        self.data().machine = Machine { meta: meta.clone(), text };
        self.build_snapshot().await.map(drop)
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<Types>>> {
        let stored = self.data().snapshot.clone();
        Ok(stored
            .map(|it| Snapshot { meta: it.meta, snapshot: Box::new(Cursor::new(it.text.into())) }))
    }
}

impl RaftSnapshotBuilder<Types> for Store {
    async fn build_snapshot(&mut self) -> Result<Snapshot<Types>> {
        let machine = self.data().machine.clone();
        if self.data().builds_slowly {
            pass(60_000).await;
        }
        self.data().snapshot = Some(machine);
        Ok(self.get_current_snapshot().await?.unwrap())
    }
}
