"""What is done to a real cluster of etcd: faults that lose nothing, and one that loses writes."""

import time
from random import Random

from tests.support.etcd_cluster import RecordedEtcd


def restart_leader(cluster: RecordedEtcd, random: Random) -> None:
    random.choice((cluster.kill, cluster.kill, cluster.stop))(old := cluster.leader())
    if random.random() < 0.7:
        cluster.put(random.randint(1, 10))
    cluster.start(old)
    cluster.put(3)
    cluster.await_caught_up(old)


def restart_all(cluster: RecordedEtcd, random: Random) -> None:
    names = random.sample(sorted(cluster.running), len(cluster.running))
    cluster.kill(*names)
    cluster.start(*names)
    cluster.put(3)
    cluster.await_caught_up(*names)


def pause_leader(cluster: RecordedEtcd, random: Random) -> None:
    """It wakes up in an old term."""
    with cluster.paused(old := cluster.leader()):
        cluster.put(random.randint(1, 5))
    cluster.await_caught_up(old)


def strand_entry(cluster: RecordedEtcd, random: Random) -> None:
    """The leader dies with an entry that nobody else has."""
    old = cluster.leader()
    cluster.kill(*(others := sorted({*cluster.running} - {old})))
    cluster.attempt(old, "kv/put", key="eA==")
    cluster.kill(old)
    cluster.start(*others)
    cluster.put(random.randint(1, 3))
    cluster.start(old)
    cluster.await_caught_up(*cluster.running)


def kill_under_load(cluster: RecordedEtcd, random: Random) -> None:
    """Nothing waits for a leader, so kills hit elections and replication at any point."""
    names = sorted(cluster.running)
    with cluster.writing():
        for _ in range(6):
            time.sleep(random.uniform(0, 0.6))
            cluster.kill(*(killed := random.sample(names, random.randint(1, 2))))
            time.sleep(random.uniform(0, 0.3))
            cluster.start(*killed)
    cluster.await_caught_up(*names)


def transfer_leadership(cluster: RecordedEtcd, random: Random) -> None:
    cluster.transfer(random.choice(cluster.followers()))
    cluster.put(3)


def use_follower(cluster: RecordedEtcd, random: Random) -> None:
    """It forwards writes, a read and a compaction of the store."""
    cluster.put(3, via := random.choice(cluster.followers()))
    assert cluster.lost(via) == 0
    revision = cluster.ask("maintenance/status")["header"]["revision"]
    cluster.attempt(via, "kv/compaction", revision=revision)


def fall_behind(cluster: RecordedEtcd, random: Random) -> None:
    """A follower needs a snapshot: etcd keeps 5,000 entries before its own."""
    cluster.kill(behind := random.choice(cluster.followers()))
    cluster.put_many(5200)
    cluster.start(behind)
    cluster.await_caught_up(behind)


def replace_member(cluster: RecordedEtcd, random: Random) -> None:
    """It returns at the same address, with an empty directory and a new ID."""
    cluster.kill(name := random.choice(cluster.followers()))
    cluster.remove(name)
    cluster.put(3)
    cluster.add(name, is_learner=random.random() < 0.5)
    cluster.put(3)


FAULTS = (
    restart_leader,
    restart_all,
    pause_leader,
    strand_entry,
    kill_under_load,
    transfer_leadership,
)


def healthy_run(cluster: RecordedEtcd, random: Random) -> None:
    """Faults, around a learner that gets a snapshot and a vote, and a removal."""
    faults = random.sample(FAULTS, 4)
    cluster.put(25)
    faults[0](cluster, random)
    cluster.add("d")
    restart_leader(cluster, random)
    faults[1](cluster, random)
    cluster.promote("d")
    use_follower(cluster, random)
    faults[2](cluster, random)
    cluster.remove(random.choice((cluster.leader(), random.choice(cluster.followers()))))
    cluster.put(3)
    faults[3](cluster, random)
    random.choice((fall_behind, replace_member, replace_member, use_follower))(cluster, random)


def lose_writes(cluster: RecordedEtcd, random: Random) -> None:
    """Writes reach two voters. One stays down, and the other returns with an older directory."""
    cluster.put(random.randint(1, 30))
    victim, behind = random.sample(cluster.followers(), 2)
    cluster.kill(victim)
    copy = cluster.copy_directory(victim)
    cluster.start(victim)
    cluster.await_caught_up(victim)
    if random.random() < 0.4:
        cluster.transfer(victim)
    cluster.kill(behind)
    cluster.put(random.choice((1, 2, 20)))
    cluster.kill(*random.sample(sorted(cluster.running), len(cluster.running)))
    cluster.restore_directory(victim, copy)
    cluster.start(victim, behind)
    cluster.put(random.choice((0, 3, 30)))


def lossy_run(cluster: RecordedEtcd, random: Random) -> None:
    """Writes are lost, perhaps beside a learner and after a fault."""
    cluster.put(3)
    if random.random() < 0.3:
        cluster.add("d")
    if random.random() < 0.6:
        random.choice(FAULTS)(cluster, random)
    lose_writes(cluster, random)
