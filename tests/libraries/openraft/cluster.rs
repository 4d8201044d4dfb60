//! Servers on tokio with the default timeouts. The network only loses requests.

use crate::store::Store;
use openraft::error::{Infallible, InstallSnapshotError, RPCError, RaftError, Unreachable};
use openraft::{Config, EmptyNode, RaftNetwork, RaftNetworkFactory, network::RPCOption, raft::*};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::{io::Cursor, time::Duration};

openraft::declare_raft_types!(pub Types: R = (), Node = EmptyNode);

type Reply<T, E = Infallible> = Result<T, RPCError<u64, EmptyNode, RaftError<u64, E>>>;

/// Whether a request arrives, by its sender, its receiver and its last entry (0 for none).
type Filter = fn(u64, u64, u64) -> bool;

#[derive(Clone, Default)]
pub struct Cluster {
    rafts: Arc<Mutex<BTreeMap<u64, Raft<Types>>>>,
    filter: Arc<Mutex<Option<Filter>>>,
    pub stores: BTreeMap<u64, Store>,
}

/// Lets virtual time pass.
pub async fn pass(milliseconds: u64) {
    tokio::time::sleep(Duration::from_millis(milliseconds)).await;
}

impl Cluster {
    /// Server 1 leads, and has committed entry 1.
    pub async fn new(servers: u64, voters: u64) -> Self {
        let stores = (1..=servers).map(|id| (id, Store::default())).collect();
        let cluster = Self { stores, ..Self::default() };
        for id in 1..=servers {
            cluster.start(id).await;
        }
        cluster.raft(1).initialize(BTreeSet::from_iter(1..=voters)).await.unwrap();
        pass(1).await;
        cluster
    }

    pub async fn start(&self, id: u64) {
        let config = Arc::new(Config { enable_tick: false, ..Config::default() });
        let link = Link { cluster: self.clone(), from: id, to: id };
        let store = &self.stores[&id];
        let raft = Raft::new(id, config, link, store.clone(), store.clone()).await.unwrap();
        self.rafts.lock().unwrap().insert(id, raft);
    }

    pub fn raft(&self, id: u64) -> Raft<Types> {
        self.rafts.lock().unwrap()[&id].clone()
    }

    pub fn applied(&self, id: u64) -> String {
        self.stores[&id].data().machine.text.clone()
    }

    pub fn connect(&self, filter: Filter) {
        *self.filter.lock().unwrap() = Some(filter);
    }

    /// Lets a server time out until it leads.
    pub async fn elect(&self, id: u64) {
        for _ in 0..2 {
            pass(1000).await;
            self.raft(id).trigger().elect().await.unwrap();
        }
        pass(1).await;
        assert_eq!(self.raft(id).current_leader().await, Some(id));
    }

    /// Whether the command is acknowledged at once.
    pub async fn write(&self, id: u64, command: &str) -> bool {
        let mut response = self.raft(id).client_write_ff(command.into()).await.unwrap();
        pass(1).await;
        matches!(response.try_recv(), Ok(Ok(_)))
    }

    pub async fn heartbeat(&self, id: u64) {
        self.raft(id).trigger().heartbeat().await.unwrap();
        pass(1).await;
    }
}

#[derive(Clone)]
struct Link {
    cluster: Cluster,
    from: u64,
    to: u64,
}

impl Link {
    async fn reach(&self, last_entry: u64) -> Raft<Types> {
        let filter = *self.cluster.filter.lock().unwrap();
        if filter.is_some_and(|arrives| !arrives(self.from, self.to, last_entry)) {
            std::future::pending::<()>().await;
        }
        self.cluster.raft(self.to)
    }
}

impl RaftNetworkFactory<Types> for Link {
    type Network = Self;

    async fn new_client(&mut self, to: u64, _: &EmptyNode) -> Self {
        Self { to, ..self.clone() }
    }
}

impl RaftNetwork<Types> for Link {
    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> Reply<VoteResponse<u64>> {
        let reply = self.reach(0).await.vote(request).await;
        reply.map_err(|error| Unreachable::new(&error).into())
    }

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Reply<AppendEntriesResponse<u64>> {
        let last_entry = request.entries.last().map_or(0, |it| it.log_id.index);
        let reply = self.reach(last_entry).await.append_entries(request).await;
        reply.map_err(|error| Unreachable::new(&error).into())
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> Reply<InstallSnapshotResponse<u64>, InstallSnapshotError> {
        let reply = self.reach(0).await.install_snapshot(request).await;
        reply.map_err(|error| Unreachable::new(&error).into())
    }
}
