use std::sync::Arc;
use std::time::{Duration, Instant};

use zookeeper_client::{AddWatchMode, Client, CreateMode, Error, EventType, SessionState, WatchedEvent};

use crate::harness::*;
use crate::proxy::Proxy;
use crate::scenario;
use crate::Scenario;

pub const SCENARIOS: &[Scenario] = &[
    scenario!("sessions.ephemerals", ephemerals),
    scenario!("sessions.close", close),
    scenario!("sessions.states", states),
    scenario!("sessions.timeouts", timeouts),
    scenario!("sessions.reconnect", reconnect),
    scenario!("sessions.detached", detached),
    scenario!("sessions.expiry", expiry),
];

async fn ephemerals(harness: Arc<Harness>, name: &'static str) {
    let ((client, root), owner) = (harness.setup(name).await, harness.client().await);
    for i in 0..50 {
        let (_, created) = create_with_mode(&owner, &format!("{root}/e{i}"), "", CreateMode::Ephemeral).await;
        assert_eq!(created.ephemeral_owner, owner.session_id().0);
    }
    // Any client can delete an ephemeral znode.
    delete(&client, &format!("{root}/e0")).await;
    let last = format!("{root}/e49");
    let (_, watcher) = client.check_and_watch_stat(&last).await.unwrap();
    let before = stat(&client, &root).await;
    drop(owner);
    let zxid = expect_event(watcher, EventType::NodeDeleted, &last).await;
    // All of the session's ephemeral znodes are deleted in one transaction.
    let after = stat(&client, &root).await;
    assert_eq!((after.num_children, after.cversion, after.pzxid), (0, before.cversion + 49, zxid));
}

async fn close(harness: Arc<Harness>, name: &'static str) {
    let ((client, root), other) = (harness.setup(name).await, harness.client().await);
    let (path, _) = create_with_mode(&other, &format!("{root}/e"), "", CreateMode::Ephemeral).await;
    let (_, delete_watcher) = client.check_and_watch_stat(&path).await.unwrap();
    let (_, _, watcher) = other.get_and_watch_data(&root).await.unwrap();
    let mut states = other.state_watcher();
    let sid = format!("sid={},", other.session_id());
    let server = harness.shared_server().await;
    assert!(server.send_command("cons").await.contains(&sid), "{sid} is not listed by cons");
    let last_handle = other.clone();
    drop(other);
    read(&last_handle, &root).await;
    assert_eq!(states.state(), SessionState::SyncConnected, "a clone should keep the session open");
    drop(last_handle);
    expect_event(delete_watcher, EventType::NodeDeleted, &path).await;
    wait_for_state(&mut states, SessionState::Closed).await;
    assert_eq!(
        with_timeout("watch cancellation", watcher.changed()).await,
        WatchedEvent::new_session(SessionState::Closed)
    );
    assert!(!server.send_command("cons").await.contains(&sid), "{sid} is still listed by cons after close");
}

async fn states(harness: Arc<Harness>, name: &'static str) {
    let (_, root) = harness.setup(name).await;
    let server = harness.shared_server().await;
    let proxy = Proxy::start(&server).await;
    let client = connect(connector().with_readonly(true), &proxy.address()).await;
    let mut states = client.state_watcher();
    assert_eq!(client.state(), SessionState::SyncConnected);
    assert!(!client.session().is_readonly());
    for _ in 0..2 {
        proxy.partition();
        wait_for_state(&mut states, SessionState::Disconnected).await;
        proxy.heal();
        wait_for_state(&mut states, SessionState::SyncConnected).await;
        read(&client, &root).await;
    }
    proxy.partition();
    let result = Client::connector().with_fail_eagerly().connect(&proxy.address()).await;
    assert_eq!(result.unwrap_err(), Error::NoHosts);
    assert!(server.send_command("ruok").await == "imok");
}

/// The server clamps the session timeout to its configured range.
async fn timeouts(harness: Arc<Harness>, _name: &'static str) {
    let server = harness.shared_server().await;
    for (requested, negotiated) in [(10, 1000), (4321, 4321), (100_000, 40_000)] {
        // The library limits the connection attempt to the requested session timeout, and 10 ms may be too
        // short on a busy machine.
        let connect_with_retry = async {
            loop {
                let connector = Client::connector().with_session_timeout(Duration::from_millis(requested));
                match connector.connect(&server.address()).await {
                    Err(Error::Timeout) => continue,
                    result => return result,
                }
            }
        };
        let client = with_timeout("session establishment", connect_with_retry).await.expect("failed to connect");
        assert_eq!(client.session_timeout(), Duration::from_millis(negotiated), "timeout for {requested} ms");
    }
}

async fn reconnect(harness: Arc<Harness>, name: &'static str) {
    use EventType::*;
    let (client, root) = harness.setup(name).await;
    let proxy = Proxy::start(&*harness.shared_server().await).await;
    let partitioned = connect(connector(), &proxy.address()).await;
    let path = |name: &str| format!("{root}/{name}");
    for name in ["changed", "deleted", "parent", "later", "persistent"] {
        create(&client, &path(name), "").await;
    }
    let (_, _, changed) = partitioned.get_and_watch_data(&path("changed")).await.unwrap();
    let (_, _, deleted) = partitioned.get_and_watch_data(&path("deleted")).await.unwrap();
    let (_, created) = partitioned.check_and_watch_stat(&path("created")).await.unwrap();
    let (_, parent) = partitioned.list_and_watch_children(&path("parent")).await.unwrap();
    let (_, _, later) = partitioned.get_and_watch_data(&path("later")).await.unwrap();
    let (_, never_created) = partitioned.check_and_watch_stat(&path("never")).await.unwrap();
    let mut persistent = partitioned.watch(&path("persistent"), AddWatchMode::PersistentRecursive).await.unwrap();
    let (ephemeral, _) = create_with_mode(&partitioned, &path("e"), "", CreateMode::Ephemeral).await;
    let mut states = partitioned.state_watcher();

    proxy.partition();
    wait_for_state(&mut states, SessionState::Disconnected).await;
    set(&client, &path("changed"), "while away").await;
    delete(&client, &path("deleted")).await;
    create(&client, &path("created"), "").await;
    create(&client, &path("parent/child"), "").await;
    proxy.heal();
    expect_event(changed, NodeDataChanged, &path("changed")).await;
    expect_event(deleted, NodeDeleted, &path("deleted")).await;
    expect_event(created, NodeCreated, &path("created")).await;
    expect_event(parent, NodeChildrenChanged, &path("parent")).await;
    let later = later.changed();
    tokio::pin!(later);
    assert_pending("watch on an unchanged znode", &mut later).await;
    set(&client, &path("later"), "after the return").await;
    let event = with_timeout("event after reconnect", later).await;
    assert_eq!((event.event_type, event.path), (NodeDataChanged, path("later")));
    // The library notifies persistent watchers of connection state changes but does not restore the watches,
    // because 0.11.2 never sends setWatches2.
    for state in [SessionState::Disconnected, SessionState::SyncConnected] {
        assert_eq!(with_timeout("state", persistent.changed()).await, WatchedEvent::new_session(state));
    }
    assert_pending("watch on a missing znode", never_created.changed()).await;
    assert_eq!(stat(&client, &ephemeral).await.ephemeral_owner, partitioned.session_id().0);
}

/// A new client takes over a session that its previous client did not close. Proxies block the previous
/// clients, because two clients would keep taking the session from each other.
async fn detached(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let server = harness.shared_server().await;
    let proxies = [Proxy::start(&server).await, Proxy::start(&server).await];
    let first = connect(connector().with_detached().with_auth("digest", b"ann:secret"), &proxies[0].address()).await;
    let (path, created) = create_with_mode(&first, &format!("{root}/e"), "", CreateMode::Ephemeral).await;
    let session = first.into_session();
    proxies[0].partition();
    let second = connect(connector().with_detached().with_session(session.clone()), &proxies[1].address()).await;
    assert_eq!(second.session_id(), session.id());
    assert_eq!(stat(&second, &path).await, created);
    let users = second.list_auth_users().await.unwrap();
    assert!(
        users.iter().all(|user| user.scheme() != "digest"),
        "credentials should not carry over to a new connection: {users:?}"
    );
    // The second client has not yet noticed that it lost its connection.
    proxies[1].partition();
    let third = connect(connector().with_session(session.clone()), &server.address()).await;
    set(&third, &path, "still there").await;
    drop(second);
    assert_eq!(stat(&client, &path).await.ephemeral_owner, session.id().0);
    let (_, delete_watcher) = client.check_and_watch_stat(&path).await.unwrap();
    drop(third);
    expect_event(delete_watcher, EventType::NodeDeleted, &path).await;
    let result = connector().with_session(session).connect(&server.address()).await;
    assert_eq!(result.unwrap_err(), Error::SessionExpired);
}

async fn expiry(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let server = harness.shared_server().await;
    let proxy = Proxy::start(&server).await;
    let short_timeout = || Client::connector().with_session_timeout(Duration::from_secs(1));
    let expiring = connect(short_timeout(), &proxy.address()).await;
    let idle = connect(short_timeout(), &server.address()).await;
    let (idle_node, _) = create_with_mode(&idle, &format!("{root}/idle"), "", CreateMode::Ephemeral).await;
    let (path, _) = create_with_mode(&expiring, &format!("{root}/e"), "", CreateMode::Ephemeral).await;
    let (_, _, watcher) = expiring.get_and_watch_data(&path).await.unwrap();
    let (_, delete_watcher) = client.check_and_watch_stat(&path).await.unwrap();
    let (_, parent) = client.list_and_watch_children(&root).await.unwrap();
    let mut states = expiring.state_watcher();
    proxy.partition();
    let partitioned_at = Instant::now();
    let zxid = expect_event(delete_watcher, EventType::NodeDeleted, &path).await;
    assert_eq!(expect_event(parent, EventType::NodeChildrenChanged, &root).await, zxid);
    assert!(partitioned_at.elapsed() > Duration::from_millis(300), "session expired immediately on disconnect");
    proxy.heal();
    wait_for_state(&mut states, SessionState::Expired).await;
    assert_eq!(
        with_timeout("watch cancellation", watcher.changed()).await,
        WatchedEvent::new_session(SessionState::Expired)
    );
    assert_eq!(expiring.get_data(&root).await.unwrap_err(), Error::SessionExpired);
    let result = short_timeout().with_session(expiring.into_session()).connect(&server.address()).await;
    assert_eq!(result.unwrap_err(), Error::SessionExpired);
    // Pings alone keep a session alive.
    assert_eq!(stat(&client, &idle_node).await.ephemeral_owner, idle.session_id().0);
}
