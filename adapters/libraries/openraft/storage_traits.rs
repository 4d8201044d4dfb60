//! The items of openraft's storage traits that all its versions share. This is part of the adapter,
//! the program through which the checker raft-ref drives openraft.

/// Expands to the shared items of a trait, for `SharedHost`. The calling module provides its
/// version's types, `failed` to convert an error, and `snapshot` to add the data to metadata.
macro_rules! shared_items {
    (RaftLogReader) => {
        async fn try_get_log_entries<R: RangeBounds<u64>>(
            &mut self,
            range: R,
        ) -> Result<Vec<Entry>> {
            self.entries(range).map_err(failed)
        }

        async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<Entry>> {
            self.entries_to_send(start, end).await.map_err(failed)
        }
    };
    (RaftLogStorage) => {
        type LogReader = Self;

        async fn get_log_reader(&mut self) -> Self {
            self.clone()
        }

        async fn get_log_state(&mut self) -> Result<LogState<Types>> {
            self.log_state().map_err(failed)
        }

        async fn save_vote(&mut self, vote: &Vote) -> Result<()> {
            self.store_vote(*vote).await.map_err(failed)
        }

        async fn save_committed(&mut self, committed: Option<LogId>) -> Result<()> {
            self.store_committed(committed).map_err(failed)
        }

        async fn read_committed(&mut self) -> Result<Option<LogId>> {
            self.stored_committed().map_err(failed)
        }

        async fn purge(&mut self, last: LogId) -> Result<()> {
            self.delete_up_to(last).await.map_err(failed)
        }
    };
    (RaftStateMachine) => {
        type SnapshotBuilder = SnapshotBuilder;

        async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership)> {
            self.last_applied().map_err(failed)
        }

        async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
            self.builder()
        }

        async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>> {
            Ok(self.current_snapshot().map_err(failed)?.map(snapshot))
        }
    };
}
pub(crate) use shared_items;
