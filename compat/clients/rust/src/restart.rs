use std::sync::Arc;
use std::time::Duration;

use zookeeper_client::{Acls, Client, CreateMode, EventType, SessionState};

use crate::harness::*;
use crate::proxy::Proxy;
use crate::scenario;
use crate::Scenario;

pub const SCENARIOS: &[Scenario] = &[
    scenario!("sessions.reconnect-restart", restart_after_kill),
    scenario!("sessions.restart-terminated", restart_after_term),
];

async fn restart_after_kill(harness: Arc<Harness>, name: &'static str) {
    restart(harness, name, "KILL").await;
}

async fn restart_after_term(harness: Arc<Harness>, name: &'static str) {
    restart(harness, name, "TERM").await;
}

/// A server restarted with the same data directory recovers the tree, the sessions and their ephemeral
/// znodes. Clients restore their watches.
async fn restart(harness: Arc<Harness>, name: &'static str, signal: &str) {
    use EventType::*;
    let server = harness.start_server(name, &["tickTime=500"]).await;
    // The proxy stays partitioned until the server is ready, because a server that is still starting may
    // accept a ConnectRequest and never respond.
    let proxy = Proxy::start(&server).await;
    let root = format!("/{}", name.replace('.', "-"));
    let path = |name: &str| format!("{root}/{name}");
    let writer = connect(connector(), &proxy.address()).await;
    let client = connect(connector().with_auth("digest", b"ann:secret"), &proxy.address()).await;
    let short_timeout = Client::connector().with_session_timeout(Duration::from_secs(2));
    let abandoned = connect(short_timeout.with_detached(), &proxy.address()).await;
    let detached = connect(connector().with_detached(), &proxy.address()).await;

    create(&writer, &root, "").await;
    create(&writer, &path("data"), "before").await;
    let options = CreateMode::Persistent.with_acls(Acls::creator_all());
    client.create(&path("secret"), b"hidden", &options).await.unwrap();
    for (owner, node) in [(&client, "own"), (&abandoned, "lost"), (&detached, "away")] {
        create_with_mode(owner, &path(node), "", CreateMode::Ephemeral).await;
    }
    for i in 0..200 {
        create_with_mode(&writer, &path("n-"), &i.to_string(), CreateMode::PersistentSequential).await;
    }
    let (_, _, changed) = client.get_and_watch_data(&path("data")).await.unwrap();
    let (_, created) = client.check_and_watch_stat(&path("created")).await.unwrap();
    let (_, parent) = client.list_and_watch_children(&root).await.unwrap();
    let before = stat(&writer, &root).await;
    let (detached_session, abandoned_session) = (detached.into_session(), abandoned.session_id());
    drop(abandoned);

    let mut states = client.state_watcher();
    server.stop(signal);
    proxy.partition();
    wait_for_state(&mut states, SessionState::Disconnected).await;
    server.start().await;
    proxy.heal();
    wait_for_state(&mut states, SessionState::SyncConnected).await;
    wait_for_state(&mut writer.state_watcher(), SessionState::SyncConnected).await;
    assert_eq!(stat(&writer, &path("own")).await.ephemeral_owner, client.session_id().0);
    assert_eq!(read(&client, &path("data")).await, "before");
    // The library automatically resends the earlier credentials.
    assert_eq!(read(&client, &path("secret")).await, "hidden");
    let detached = connect(connector().with_session(detached_session.clone()), &proxy.address()).await;
    assert_eq!(detached.session_id(), detached_session.id());
    assert_eq!(stat(&detached, &path("away")).await.ephemeral_owner, detached.session_id().0);

    // A session created before the restart still expires if its client never reconnects.
    let (maybe_stat, delete_watcher) = writer.check_and_watch_stat(&path("lost")).await.unwrap();
    if let Some(maybe_stat) = maybe_stat {
        assert_eq!(maybe_stat.ephemeral_owner, abandoned_session.0);
        expect_event(delete_watcher, NodeDeleted, &path("lost")).await;
    }
    expect_event(parent, NodeChildrenChanged, &root).await;
    let after = stat(&writer, &root).await;
    assert_eq!((after.num_children, after.cversion), (before.num_children - 1, before.cversion + 1));
    set(&writer, &path("data"), "after").await;
    expect_event(changed, NodeDataChanged, &path("data")).await;
    create(&writer, &path("created"), "").await;
    expect_event(created, NodeCreated, &path("created")).await;
    let (next, _) = create_with_mode(&writer, &path("n-"), "", CreateMode::PersistentSequential).await;
    assert_eq!(next, path("n-0000000206"));
    server.stop("KILL");
}
