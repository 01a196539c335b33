use std::sync::Arc;
use std::time::Duration;

use zookeeper_client::{Acls, AddWatchMode, Client, CreateMode, Error, EventType, PersistentWatcher};

use crate::harness::*;
use crate::scenario;
use crate::Scenario;

pub const SCENARIOS: &[Scenario] = &[
    scenario!("watches.data", data),
    scenario!("watches.exists", exists),
    scenario!("watches.children", children),
    scenario!("watches.persistent", persistent),
    scenario!("watches.persistent-recursive", recursive),
    scenario!("watches.remove", remove),
    scenario!("watches.order", order),
    scenario!("watches.order-recursive", order_recursive),
];

async fn data(harness: Arc<Harness>, name: &'static str) {
    let ((client, root), other) = (harness.setup(name).await, harness.client().await);
    let path = format!("{root}/a");
    assert_eq!(client.get_and_watch_data(&path).await.unwrap_err(), Error::NoNode);
    create(&client, &path, "").await;
    let (_, _, first) = client.get_and_watch_data(&path).await.unwrap();
    let (_, _, second) = client.get_and_watch_data(&path).await.unwrap();
    let changed = set(&other, &path, "changed").await;
    assert_eq!(expect_event(first, EventType::NodeDataChanged, &path).await, changed.mzxid, "event zxid");
    expect_event(second, EventType::NodeDataChanged, &path).await;
    // Watches fire only once, so the next change triggers nothing.
    set(&other, &path, "again").await;
    let (_, _, third) = client.get_and_watch_data(&path).await.unwrap();
    create(&other, &format!("{path}/child"), "").await;
    other.set_acl(&path, &Acls::anyone_all(), None).await.unwrap();
    delete(&other, &format!("{path}/child")).await;
    read(&client, &path).await;
    let event = third.changed();
    tokio::pin!(event);
    assert_pending("data watch after child and ACL changes", &mut event).await;
    delete(&other, &path).await;
    let event = with_timeout("znode deletion", event).await;
    assert_eq!((event.event_type, event.path), (EventType::NodeDeleted, path));
}

async fn exists(harness: Arc<Harness>, name: &'static str) {
    let ((client, root), other) = (harness.setup(name).await, harness.client().await);
    let path = format!("{root}/a");
    let (maybe_stat, watcher) = client.check_and_watch_stat(&path).await.unwrap();
    assert_eq!(maybe_stat, None);
    let created = create(&other, &path, "").await;
    assert_eq!(expect_event(watcher, EventType::NodeCreated, &path).await, created.czxid);
    let (maybe_stat, watcher) = client.check_and_watch_stat(&path).await.unwrap();
    assert_eq!(maybe_stat, Some(created));
    set(&other, &path, "").await;
    expect_event(watcher, EventType::NodeDataChanged, &path).await;
    let (_, watcher) = client.check_and_watch_stat(&path).await.unwrap();
    delete(&other, &path).await;
    expect_event(watcher, EventType::NodeDeleted, &path).await;
    // If one transaction creates and deletes the znode, the watch reports the creation.
    let (_, watcher) = client.check_and_watch_stat(&path).await.unwrap();
    let mut writer = other.new_multi_writer();
    writer.add_create(&path, b"", &CreateMode::Persistent.with_acls(Acls::anyone_all())).unwrap();
    writer.add_delete(&path, None).unwrap();
    writer.commit().await.unwrap();
    expect_event(watcher, EventType::NodeCreated, &path).await;
}

async fn children(harness: Arc<Harness>, name: &'static str) {
    let ((client, root), other) = (harness.setup(name).await, harness.client().await);
    let (path, child) = (format!("{root}/a"), format!("{root}/a/b"));
    create(&client, &path, "").await;
    let (_, watcher) = client.list_and_watch_children(&path).await.unwrap();
    let created = create(&other, &child, "").await;
    assert_eq!(expect_event(watcher, EventType::NodeChildrenChanged, &path).await, created.czxid);
    let (_, _, watcher) = client.get_and_watch_children(&path).await.unwrap();
    set(&other, &child, "data of a child").await;
    create(&other, &format!("{child}/c"), "").await;
    delete(&other, &format!("{child}/c")).await;
    set(&other, &path, "own data").await;
    read(&client, &path).await;
    let event = watcher.changed();
    tokio::pin!(event);
    assert_pending("child watch after data and grandchild changes", &mut event).await;
    delete(&other, &child).await;
    assert_eq!(with_timeout("child deletion", event).await.event_type, EventType::NodeChildrenChanged);
    let (_, parent) = client.list_and_watch_children(&root).await.unwrap();
    let (_, child_watcher) = client.list_and_watch_children(&path).await.unwrap();
    delete(&other, &path).await;
    expect_event(child_watcher, EventType::NodeDeleted, &path).await;
    expect_event(parent, EventType::NodeChildrenChanged, &root).await;
}

/// Asserts that a persistent watcher receives the expected events next, in order.
pub async fn expect_events(watcher: &mut PersistentWatcher, expected: &[(EventType, &str)]) {
    for (kind, path) in expected {
        let event = with_timeout(&format!("{kind} on {path}"), watcher.changed()).await;
        assert_eq!((event.event_type, event.path.as_str()), (*kind, *path));
    }
}

/// Makes every type of change to a znode and its descendants.
async fn apply_all_changes(client: &Client, path: &str) {
    let (child, grandchild) = (format!("{path}/c"), format!("{path}/c/d"));
    create(client, path, "").await;
    set(client, path, "").await;
    create(client, &child, "").await;
    set(client, &child, "").await;
    create(client, &grandchild, "").await;
    delete(client, &grandchild).await;
    delete(client, &child).await;
    client.set_acl(path, &Acls::anyone_all(), None).await.unwrap();
    delete(client, path).await;
}

async fn persistent(harness: Arc<Harness>, name: &'static str) {
    use EventType::*;
    let ((client, root), other) = (harness.setup(name).await, harness.client().await);
    let path = format!("{root}/a");
    let mut watcher = client.watch(&path, AddWatchMode::Persistent).await.unwrap();
    let expected = [
        (NodeCreated, path.as_str()),
        (NodeDataChanged, &path),
        (NodeChildrenChanged, &path),
        (NodeChildrenChanged, &path),
        (NodeDeleted, &path),
    ];
    for _ in 0..2 {
        apply_all_changes(&other, &path).await;
        expect_events(&mut watcher, &expected).await;
    }
    assert_pending("extra event", watcher.changed()).await;
    // A persistent watch on the parent reports the creation and deletion of children, but no deeper changes.
    let mut parent = client.watch(&root, AddWatchMode::Persistent).await.unwrap();
    apply_all_changes(&other, &path).await;
    expect_events(&mut parent, &[(NodeChildrenChanged, &root), (NodeChildrenChanged, &root)]).await;
    read(&client, &root).await;
    assert_pending("extra event", parent.changed()).await;
}

async fn recursive(harness: Arc<Harness>, name: &'static str) {
    use EventType::*;
    let ((client, root), other) = (harness.setup(name).await, harness.client().await);
    let (path, child, grandchild) = (format!("{root}/a"), format!("{root}/a/c"), format!("{root}/a/c/d"));
    let mut watcher = client.watch(&root, AddWatchMode::PersistentRecursive).await.unwrap();
    apply_all_changes(&other, &path).await;
    let expected = [
        (NodeCreated, path.as_str()),
        (NodeDataChanged, &path),
        (NodeCreated, &child),
        (NodeDataChanged, &child),
        (NodeCreated, &grandchild),
        (NodeDeleted, &grandchild),
        (NodeDeleted, &child),
        (NodeDeleted, &path),
    ];
    expect_events(&mut watcher, &expected).await;
    // A sibling whose name has the same prefix is not a descendant.
    create(&other, &format!("{root}-beside"), "").await;
    set(&other, &root, "").await;
    expect_events(&mut watcher, &[(NodeDataChanged, &root)]).await;
    let mut writer = other.new_multi_writer();
    let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
    writer.add_create(&path, b"", &options).unwrap();
    writer.add_create(&child, b"", &options).unwrap();
    writer.commit().await.unwrap();
    let zxid = stat(&other, &child).await.czxid;
    for expected in [&path, &child] {
        let event = with_timeout("transaction events", watcher.changed()).await;
        assert_eq!((event.event_type, &event.path, event.zxid), (NodeCreated, expected, zxid));
    }
}

/// Waits until the path is present in (or, if `expected` is false, absent from) the `wchp` output.
async fn wait_for_wchp(harness: &Harness, path: &str, expected: bool) {
    let server = harness.shared_server().await;
    let line = format!("{path}\n");
    let poll = async {
        while server.send_command("wchp").await.contains(&line) != expected {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    with_timeout(&format!("{path} in wchp: {expected}"), poll).await;
}

/// The library removes a watch when its watcher is dropped.
async fn remove(harness: Arc<Harness>, name: &'static str) {
    let ((client, root), other) = (harness.setup(name).await, harness.client().await);
    let (_, _, data) = client.get_and_watch_data(&root).await.unwrap();
    wait_for_wchp(&harness, &root, true).await;
    drop(data);
    wait_for_wchp(&harness, &root, false).await;
    let (_, _, retained) = client.get_and_watch_data(&root).await.unwrap();
    let (_, dropped) = client.list_and_watch_children(&root).await.unwrap();
    drop(dropped);
    create(&other, &format!("{root}/a"), "").await;
    set(&other, &root, "").await;
    expect_event(retained, EventType::NodeDataChanged, &root).await;
    for mode in [AddWatchMode::Persistent, AddWatchMode::PersistentRecursive] {
        let watcher = client.watch(&root, mode).await.unwrap();
        wait_for_wchp(&harness, &root, true).await;
        #[allow(deprecated)]
        watcher.remove().await.unwrap();
        wait_for_wchp(&harness, &root, false).await;
    }
}

/// A watch event arrives before any response that reflects that change or a later one.
async fn order(harness: Arc<Harness>, name: &'static str) {
    let ((client, root), other) = (harness.setup(name).await, harness.client().await);
    let (path, flag) = (format!("{root}/a"), format!("{root}/flag"));
    create(&client, &path, "0").await;
    create(&client, &flag, "0").await;
    for round in 1..=300 {
        let (_, _, watcher) = client.get_and_watch_data(&path).await.unwrap();
        let (writer, first, second, value) = (other.clone(), path.clone(), flag.clone(), round.to_string());
        let writes = tokio::spawn(async move {
            set(&writer, &first, &round.to_string()).await;
            set(&writer, &second, &round.to_string()).await;
        });
        while read(&client, &flag).await != value {}
        let event = tokio::time::timeout(Duration::ZERO, watcher.changed()).await;
        let event =
            event.unwrap_or_else(|_| panic!("round {round}: reply arrived before the event for an earlier change"));
        assert_eq!(event.event_type, EventType::NodeDataChanged);
        writes.await.expect("writer task failed");
        // The same applies to the client's own writes.
        let (_, _, watcher) = client.get_and_watch_data(&path).await.unwrap();
        let changed = set(&client, &path, "own").await;
        let event = tokio::time::timeout(Duration::ZERO, watcher.changed()).await;
        assert_eq!(event.expect("event for the client's own write should arrive before the reply").zxid, changed.mzxid);
    }
}

/// A recursive watch reports all changes in order, each before any response that reflects the change.
async fn order_recursive(harness: Arc<Harness>, name: &'static str) {
    const CHANGES: i32 = 500;
    let ((client, root), other) = (harness.setup(name).await, harness.client().await);
    let path = format!("{root}/a");
    create(&client, &path, "").await;
    let mut watcher = client.watch(&root, AddWatchMode::PersistentRecursive).await.unwrap();
    let (writer, write_path) = (other.clone(), path.clone());
    let writes = tokio::spawn(async move {
        for _ in 0..CHANGES {
            set(&writer, &write_path, "").await;
        }
    });
    let (mut seen, mut last) = (0, 0);
    while seen < CHANGES {
        let observed = stat(&client, &path).await;
        while seen < observed.version {
            let event = tokio::time::timeout(Duration::ZERO, watcher.changed()).await;
            let event = event
                .unwrap_or_else(|_| panic!("got a reply with version {} after only {seen} events", observed.version));
            assert_eq!(event.event_type, EventType::NodeDataChanged);
            assert!(event.zxid > last, "zxid {} is not greater than {last}", event.zxid);
            (seen, last) = (seen + 1, event.zxid);
        }
    }
    writes.await.expect("writer task failed");
    assert_pending("extra event", watcher.changed()).await;
}
