use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use zookeeper_client::{
    Acls, AddWatchMode, Client, CreateMode, Error, EventType, LockClient, LockOptions, LockPrefix, OwnedLockClient,
    SessionState,
};

use crate::harness::*;
use crate::proxy::Proxy;
use crate::scenario;
use crate::Scenario;

pub const SCENARIOS: &[Scenario] = &[
    scenario!("use.lock", lock),
    scenario!("use.lock-lost", lock_lost),
    scenario!("use.config", config),
    scenario!("use.leader", leader),
];

fn lock_options() -> LockOptions<'static> {
    let parents = CreateMode::Persistent.with_acls(Acls::anyone_all());
    LockOptions::new(Acls::anyone_all()).with_ancestor_options(parents).unwrap()
}

/// Increments the counter without a version check, so only the lock protects it. Also stores the writer's
/// fencing token, which is the zxid of its lock node.
async fn write_under_lock(lock: &LockClient<'_>, counter: &str) {
    let client = lock.client();
    let token = stat(client, lock.lock_path()).await.czxid;
    let text = read(client, counter).await;
    let (count, last_token) = text.split_once(' ').unwrap();
    assert!(token > last_token.parse().unwrap(), "fencing token {token} is not greater than {last_token}");
    let next = format!("{} {token}", count.parse::<usize>().unwrap() + 1);
    lock.set_data(counter, next.as_bytes(), None).await.unwrap();
}

async fn contend(client: Client, root: String, i: usize, rounds: usize, holders: Arc<AtomicUsize>) {
    let (dir, counter) = (format!("{root}/locks/the-lock"), format!("{root}/counter"));
    for round in 0..rounds {
        // The naming schemes can be mixed, because all names use the same sequence counter as their suffix.
        let prefix = match (i + round) % 2 {
            0 => LockPrefix::new_curator(&dir, "lock-"),
            _ => LockPrefix::new_custom(format!("{dir}/lock-{}-", client.session_id()), "lock-"),
        };
        let lock = with_timeout("lock acquisition", client.lock(prefix.unwrap(), b"", lock_options())).await.unwrap();
        assert_eq!(holders.fetch_add(1, Ordering::SeqCst), 0, "lock is held by another client");
        write_under_lock(&lock, &counter).await;
        holders.fetch_sub(1, Ordering::SeqCst);
    }
}

async fn lock(harness: Arc<Harness>, name: &'static str) {
    const CLIENTS: usize = 10;
    const ROUNDS: usize = 8;
    let (client, root) = harness.setup(name).await;
    create(&client, &format!("{root}/counter"), "0 0").await;
    let holders = Arc::new(AtomicUsize::new(0));
    let mut tasks = Vec::new();
    for i in 0..CLIENTS {
        tasks.push(contend(harness.client().await, root.clone(), i, ROUNDS, holders.clone()));
    }
    run_concurrently(tasks).await;
    let written = read(&client, &format!("{root}/counter")).await;
    assert_eq!(written.split(' ').next(), Some((CLIENTS * ROUNDS).to_string().as_str()));
}

/// When the holder's session expires, the next waiter acquires the lock, and the former holder can no longer
/// write.
async fn lock_lost(harness: Arc<Harness>, name: &'static str) {
    let ((client, root), waiter) = (harness.setup(name).await, harness.client().await);
    let proxy = Proxy::start(&*harness.shared_server().await).await;
    let short_timeout = Client::connector().with_session_timeout(Duration::from_secs(2));
    let expiring = connect(short_timeout, &proxy.address()).await;
    let (counter, queue) = (format!("{root}/counter"), format!("{root}/queue"));
    create(&client, &counter, "0 0").await;
    create(&client, &queue, "").await;
    let prefix = format!("{queue}/n-");
    let first_lock = expiring.lock(LockPrefix::new_shared(&prefix).unwrap(), b"", lock_options()).await.unwrap();
    write_under_lock(&first_lock, &counter).await;
    let (_, queue_watcher) = client.list_and_watch_children(&queue).await.unwrap();
    let lock = waiter.lock(LockPrefix::new_shared(&prefix).unwrap(), b"", lock_options());
    tokio::pin!(lock);
    assert_pending("acquisition of a held lock", &mut lock).await;
    expect_event(queue_watcher, EventType::NodeChildrenChanged, &queue).await;
    proxy.partition();
    assert_pending("acquisition of a held lock", &mut lock).await;
    let lock = with_timeout("lock acquisition", lock).await.unwrap();
    write_under_lock(&lock, &counter).await;
    proxy.heal();
    wait_for_state(&mut expiring.state_watcher(), SessionState::Expired).await;
    assert_eq!(first_lock.set_data(&counter, b"late", None).await.unwrap_err(), Error::SessionExpired);
    // A lock is also lost if another client deletes its lock node.
    delete(&client, lock.lock_path()).await;
    assert_eq!(lock.set_data(&counter, b"late", None).await.unwrap_err(), Error::RuntimeInconsistent);
    assert!(read(&client, &counter).await.starts_with("2 "));
}

const CHANGES: usize = 80;

/// Each change is one transaction that updates the current value and appends an entry to the change log.
async fn config(harness: Arc<Harness>, name: &'static str) {
    const READERS: usize = 24;
    let (writer, root) = harness.setup(name).await;
    create(&writer, &format!("{root}/current"), "0").await;
    create(&writer, &format!("{root}/log"), "").await;
    let server = harness.shared_server().await;
    let (ready, mut ready_rx) = mpsc::unbounded_channel();
    let mut tasks = Vec::new();
    for i in 0..READERS {
        let (proxy, root, ready) = (Proxy::start(&server).await, root.clone(), ready.clone());
        tasks.push(tokio::spawn(async move {
            let client = connect(connector(), &proxy.address()).await;
            match i % 2 {
                0 => follow_by_listing(client, &root, (i % 4 == 0).then_some(proxy), ready).await,
                _ => follow_by_events(client, &root, ready).await,
            }
        }));
    }
    for _ in 0..READERS {
        with_timeout("reader startup", ready_rx.recv()).await;
    }
    for i in 1..=CHANGES {
        let mut change = writer.new_multi_writer();
        change.add_set_data(&format!("{root}/current"), i.to_string().as_bytes(), Some(i as i32 - 1)).unwrap();
        let options = CreateMode::PersistentSequential.with_acls(Acls::anyone_all());
        change.add_create(&format!("{root}/log/"), i.to_string().as_bytes(), &options).unwrap();
        change.commit().await.unwrap();
    }
    for task in tasks {
        task.await.expect("reader task failed");
    }
}

/// Reads a log entry and the current value. Asserts that the value is at least as recent as both the entry
/// and the previously read value.
async fn read_change(client: &Client, root: &str, entry: &str, i: usize, previous: &mut usize) {
    assert_eq!(read(client, entry).await, i.to_string());
    let value = read(client, &format!("{root}/current")).await.parse().unwrap();
    assert!(value >= i && value >= *previous, "stale value {value} after change {i} and value {previous}");
    *previous = value;
}

/// Follows every change using one-time watches and child listings. If a proxy is given, drops the connection
/// halfway through.
async fn follow_by_listing(client: Client, root: &str, mut proxy: Option<Proxy>, ready: mpsc::UnboundedSender<()>) {
    let log = format!("{root}/log");
    let (mut seen, mut previous) = (0, 0);
    while seen < CHANGES {
        if let Some(proxy) = proxy.take_if(|_| seen >= CHANGES / 2) {
            let mut states = client.state_watcher();
            proxy.partition();
            wait_for_state(&mut states, SessionState::Disconnected).await;
            proxy.heal();
            wait_for_state(&mut states, SessionState::SyncConnected).await;
        }
        let (mut names, watcher) = client.list_and_watch_children(&log).await.unwrap();
        ready.send(()).ok();
        names.sort();
        assert!(names.len() >= seen, "got {} changes after already seeing {seen}", names.len());
        if names.len() == seen {
            expect_event(watcher, EventType::NodeChildrenChanged, &log).await;
            continue;
        }
        for name in names.split_off(seen) {
            seen += 1;
            read_change(&client, root, &format!("{log}/{name}"), seen, &mut previous).await;
        }
    }
}

/// Follows every change using a persistent recursive watch.
async fn follow_by_events(client: Client, root: &str, ready: mpsc::UnboundedSender<()>) {
    let mut watcher = client.watch(&format!("{root}/log"), AddWatchMode::PersistentRecursive).await.unwrap();
    ready.send(()).unwrap();
    let (mut previous, mut last) = (0, 0);
    for seen in 1..=CHANGES {
        let event = with_timeout("config update", watcher.changed()).await;
        let entry = format!("{root}/log/{:010}", seen - 1);
        assert_eq!((event.event_type, &event.path), (EventType::NodeCreated, &entry));
        assert!(event.zxid > last, "zxid {} is not greater than {last}", event.zxid);
        last = event.zxid;
        read_change(&client, root, &entry, seen, &mut previous).await;
    }
}

/// Performs a write that succeeds only if the client is still the leader.
async fn write_as_leader(leader: &OwnedLockClient, term: &str) -> Result<(), Error> {
    leader.set_data(term, leader.lock_path().as_bytes(), None).await.map(|_| ())
}

async fn leader(harness: Arc<Harness>, name: &'static str) {
    const CANDIDATES: usize = 6;
    let (client, root) = harness.setup(name).await;
    let server = harness.shared_server().await;
    let (queue, term) = (format!("{root}/latch"), format!("{root}/term"));
    create(&client, &term, "").await;
    let (sender, mut elected) = mpsc::unbounded_channel();
    let mut candidates = VecDeque::new();
    for _ in 0..CANDIDATES {
        let (proxy, queue, sender) = (Proxy::start(&server).await, queue.clone(), sender.clone());
        candidates.push_back(tokio::spawn(async move {
            let short_timeout = Client::connector().with_session_timeout(Duration::from_secs(3));
            let candidate = connect(short_timeout, &proxy.address()).await;
            let prefix = LockPrefix::new_curator(&queue, "latch-").unwrap();
            let latch = candidate.lock(prefix, b"", lock_options()).await.unwrap().into_owned();
            sender.send((latch, proxy)).unwrap();
        }));
    }
    let (mut token, mut deposed) = (0, Vec::new());
    for i in 0..CANDIDATES {
        let (leader, proxy) = with_timeout("leader election", elected.recv()).await.unwrap();
        let czxid = stat(&client, leader.lock_path()).await.czxid;
        assert!(czxid > token, "token {czxid} is not greater than {token}");
        token = czxid;
        for _ in 0..10 {
            write_as_leader(&leader, &term).await.unwrap();
        }
        assert!(elected.try_recv().is_err(), "second leader");
        match i % 3 {
            0 => drop(leader),
            1 => {
                proxy.partition();
                deposed.push((leader, proxy));
            }
            // The session closes when its last client is dropped.
            _ => leader.client().delete(leader.lock_path(), None).await.unwrap(),
        }
    }
    for (former, proxy) in deposed {
        proxy.heal();
        wait_for_state(&mut former.client().state_watcher(), SessionState::Expired).await;
        assert_eq!(write_as_leader(&former, &term).await, Err(Error::SessionExpired));
    }
    assert_eq!(stat(&client, &term).await.version as usize, CANDIDATES * 10);
    for candidate in candidates {
        candidate.await.expect("candidate task failed");
    }
}
