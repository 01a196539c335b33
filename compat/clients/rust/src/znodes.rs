use std::sync::Arc;
use std::time::{Duration, SystemTime};

use zookeeper_client::{Acls, Client, CreateMode, Error, EventType, Stat};

use crate::harness::*;
use crate::proxy::Proxy;
use crate::scenario;
use crate::Scenario;

pub const SCENARIOS: &[Scenario] = &[
    scenario!("znodes.crud", crud),
    scenario!("znodes.create-modes", create_modes),
    scenario!("znodes.ttl-container", ttl_container),
    scenario!("znodes.ttl-refreshed", ttl_refreshed),
    scenario!("znodes.refused-zxid", rejected_zxid),
    scenario!("znodes.sequence", sequence),
    scenario!("znodes.stat", stat_fields),
    scenario!("znodes.bad-paths", bad_paths),
    scenario!("znodes.big-data", big_data),
    scenario!("znodes.many-children", many_children),
    scenario!("znodes.chroot", chroot),
    scenario!("znodes.descendants", descendants),
];

async fn crud(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let path = format!("{root}/a");
    assert_eq!(client.check_stat(&path).await, Ok(None));
    let created = create(&client, &path, "one").await;
    assert_eq!(stat(&client, &path).await, created, "stat returned by create");
    let duplicate = client.create(&path, b"", &CreateMode::Persistent.with_acls(Acls::anyone_all())).await;
    assert_eq!(duplicate.unwrap_err(), Error::NodeExists);
    assert_eq!(client.get_data(&path).await.unwrap(), (b"one".to_vec(), created));
    assert_eq!(client.set_data(&path, b"two", Some(0)).await.unwrap().version, 1);
    assert_eq!(client.set_data(&path, b"three", Some(0)).await.unwrap_err(), Error::BadVersion);
    assert_eq!(read(&client, &path).await, "two");
    create(&client, &format!("{path}/b"), "").await;
    assert_eq!(client.list_children(&path).await.unwrap(), ["b"]);
    let (children, parent) = client.get_children(&path).await.unwrap();
    assert_eq!((children, parent), (vec!["b".to_owned()], stat(&client, &path).await));
    assert_eq!(client.delete(&path, None).await, Err(Error::NotEmpty));
    delete(&client, &format!("{path}/b")).await;
    assert_eq!(client.delete(&path, Some(0)).await, Err(Error::BadVersion));
    assert_eq!(client.delete(&path, Some(1)).await, Ok(()));
    assert_eq!(client.get_data(&path).await.unwrap_err(), Error::NoNode);
    assert_eq!(client.set_data(&path, b"", None).await.unwrap_err(), Error::NoNode);
    assert_eq!(client.get_children(&path).await.unwrap_err(), Error::NoNode);
    assert_eq!(client.delete(&path, None).await, Err(Error::NoNode));
    let orphan = format!("{path}/b");
    let result = client.create(&orphan, b"", &CreateMode::Persistent.with_acls(Acls::anyone_all())).await;
    assert_eq!(result.unwrap_err(), Error::NoNode);
    let unicode_path = format!("{root}/ä☃");
    create(&client, &unicode_path, "name beyond ASCII").await;
    assert_eq!(read(&client, &unicode_path).await, "name beyond ASCII");
}

async fn create_modes(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let owner = client.session_id().0;
    let modes = [
        (CreateMode::Persistent, "", 0),
        (CreateMode::Ephemeral, "", owner),
        (CreateMode::PersistentSequential, "0000000002", 0),
        (CreateMode::EphemeralSequential, "0000000003", owner),
        (CreateMode::Container, "", 0),
    ];
    for (i, (mode, suffix, owner)) in modes.into_iter().enumerate() {
        let prefix = format!("{root}/mode{i}-");
        let (path, created) = create_with_mode(&client, &prefix, "x", mode).await;
        assert_eq!(path, format!("{prefix}{suffix}"));
        assert_eq!(created.ephemeral_owner, owner, "owner with {mode:?}");
        assert_eq!(stat(&client, &path).await, created);
        if owner != 0 {
            let child = format!("{path}/child");
            let result = client.create(&child, b"", &CreateMode::Persistent.with_acls(Acls::anyone_all())).await;
            assert_eq!(result.unwrap_err(), Error::NoChildrenForEphemerals);
        }
    }
    // A client configured for servers before 3.5 sends the original create request, which returns no stat.
    let legacy = connect(connector().with_server_version(3, 4, 14), &harness.shared_server().await.address()).await;
    let (path, created) = create_with_mode(&legacy, &format!("{root}/old-"), "", CreateMode::EphemeralSequential).await;
    assert!(created.is_invalid());
    assert_eq!(stat(&client, &path).await.ephemeral_owner, legacy.session_id().0);
}

const TTL: Duration = Duration::from_millis(400);

async fn create_ttl(client: &Client, path: &str, mode: CreateMode) -> String {
    let options = mode.with_acls(Acls::anyone_all()).with_ttl(TTL);
    let (stat, sequence) = client.create(path, b"", &options).await.unwrap();
    assert_eq!(stat.ephemeral_owner, 0, "TTL marker should not be exposed as the owner");
    match sequence.into_i64() {
        -1 => path.to_owned(),
        _ => format!("{path}{sequence}"),
    }
}

async fn wait_for_deletion(client: &Client, path: &str) {
    let (maybe_stat, watcher) = client.check_and_watch_stat(path).await.unwrap();
    if maybe_stat.is_some() {
        expect_event(watcher, EventType::NodeDeleted, path).await;
    }
}

async fn ttl_container(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let (container, _) = create_with_mode(&client, &format!("{root}/container"), "", CreateMode::Container).await;
    let (unused, _) = create_with_mode(&client, &format!("{root}/unused"), "", CreateMode::Container).await;
    let ttl_parent = create_ttl(&client, &format!("{root}/kept"), CreateMode::Persistent).await;
    let child = format!("{ttl_parent}/child");
    create(&client, &child, "").await;
    let short_lived = create_ttl(&client, &format!("{root}/short"), CreateMode::Persistent).await;
    let sequential = create_ttl(&client, &format!("{root}/ttl-"), CreateMode::PersistentSequential).await;
    assert_eq!(sequential, format!("{root}/ttl-0000000004"));
    wait_for_deletion(&client, &short_lived).await;
    wait_for_deletion(&client, &sequential).await;
    // A TTL znode with a child and containers that never had a child all survive, even though they are older
    // than the expired znodes.
    stat(&client, &ttl_parent).await;
    delete(&client, &child).await;
    wait_for_deletion(&client, &ttl_parent).await;
    let first = format!("{container}/child");
    create(&client, &first, "").await;
    delete(&client, &first).await;
    wait_for_deletion(&client, &container).await;
    stat(&client, &unused).await;
}

/// setData resets a znode's TTL. The other znode is newer and has the same TTL, but is never updated.
async fn ttl_refreshed(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let refreshed = create_ttl(&client, &format!("{root}/used"), CreateMode::Persistent).await;
    let idle = create_ttl(&client, &format!("{root}/left"), CreateMode::Persistent).await;
    while client.check_stat(&idle).await.unwrap().is_some() {
        set(&client, &refreshed, "").await;
    }
    set(&client, &refreshed, "").await;
}

/// A rejected write still consumes a zxid.
async fn rejected_zxid(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let before = set(&client, &root, "").await.mzxid;
    client.delete(&format!("{root}/missing"), None).await.unwrap_err();
    client.set_data(&root, b"", Some(77)).await.unwrap_err();
    let after = set(&client, &root, "").await.mzxid;
    assert!(after >= before + 3, "two rejected writes should consume zxids: got {after} after {before}");
}

async fn sequence(harness: Arc<Harness>, name: &'static str) {
    const CLIENTS: usize = 4;
    const PER_CLIENT: usize = 150;
    let (client, root) = harness.setup(name).await;
    let (sender, mut names) = tokio::sync::mpsc::unbounded_channel();
    let mut tasks = Vec::new();
    for _ in 0..CLIENTS {
        let (client, prefix, sender) = (harness.client().await, format!("{root}/n-"), sender.clone());
        tasks.push(async move {
            let mut last = String::new();
            for _ in 0..PER_CLIENT {
                let (name, _) = create_with_mode(&client, &prefix, "", CreateMode::PersistentSequential).await;
                assert!(name > last, "{name} is not greater than {last}");
                sender.send(name.clone()).unwrap();
                last = name;
            }
        });
    }
    run_concurrently(tasks).await;
    drop(sender);
    let mut sorted = Vec::new();
    while let Some(name) = names.recv().await {
        sorted.push(name);
    }
    sorted.sort();
    let expected: Vec<String> = (0..CLIENTS * PER_CLIENT).map(|i| format!("{root}/n-{i:010}")).collect();
    assert_eq!(sorted, expected);
    // Every create advances the sequence counter, even a non-sequential one. A delete does not.
    delete(&client, &sorted[CLIENTS * PER_CLIENT - 1]).await;
    let (next, _) = create_with_mode(&client, &format!("{root}/m-"), "", CreateMode::PersistentSequential).await;
    assert_eq!(next, format!("{root}/m-{:010}", CLIENTS * PER_CLIENT));
    create(&client, &format!("{root}/plain"), "").await;
    let (bare, _) = create_with_mode(&client, &format!("{root}/"), "", CreateMode::EphemeralSequential).await;
    assert_eq!(bare, format!("{root}/{:010}", CLIENTS * PER_CLIENT + 2));
}

async fn stat_fields(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let path = format!("{root}/a");
    let now = || SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap().as_millis() as i64;
    let before = now();
    let created = create(&client, &path, "12345").await;
    assert!((before - 1000..=now() + 1000).contains(&created.ctime), "ctime {}", created.ctime);
    let fresh = Stat { mzxid: created.czxid, pzxid: created.czxid, mtime: created.ctime, data_length: 5, ..created };
    assert_eq!(created, Stat { version: 0, cversion: 0, aversion: 0, ephemeral_owner: 0, num_children: 0, ..fresh });
    let after_set = set(&client, &path, "123456789").await;
    assert!(after_set.mzxid > created.mzxid && after_set.mtime >= created.mtime, "{after_set:?}");
    assert_eq!(
        after_set,
        Stat { mzxid: after_set.mzxid, mtime: after_set.mtime, version: 1, data_length: 9, ..created }
    );
    let child = create(&client, &format!("{path}/child"), "").await;
    let after_create_child = stat(&client, &path).await;
    assert_eq!(after_create_child, Stat { pzxid: child.czxid, cversion: 1, num_children: 1, ..after_set });
    set(&client, &format!("{path}/child"), "data of a child is no change of its parent").await;
    assert_eq!(stat(&client, &path).await, after_create_child);
    delete(&client, &format!("{path}/child")).await;
    let after_delete_child = stat(&client, &path).await;
    assert!(after_delete_child.pzxid > after_create_child.pzxid, "{after_delete_child:?}");
    assert_eq!(after_delete_child, Stat { pzxid: after_delete_child.pzxid, cversion: 2, num_children: 0, ..after_set });
    let after_set_acl = client.set_acl(&path, &Acls::anyone_all(), None).await.unwrap();
    assert_eq!(after_set_acl, Stat { aversion: 1, ..after_delete_child });
}

async fn bad_paths(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let invalid_paths = ["", "a", "ROOT/", "ROOT//a", "ROOT/./a", "ROOT/../a", "ROOT/\0", "ROOT/\x1f", "ROOT/\u{e000}"];
    for path in invalid_paths.map(|path| path.replace("ROOT", &root)) {
        let created = client.create(&path, b"", &CreateMode::Persistent.with_acls(Acls::anyone_all())).await;
        assert!(matches!(created, Err(Error::BadArguments(_))), "create {path:?}: {created:?}");
        assert!(matches!(client.get_data(&path).await, Err(Error::BadArguments(_))), "get {path:?}");
    }
    // The library accepts these paths, but the server rejects them.
    for path in ["😀", ".", ".."].map(|name| format!("{root}/{name}")) {
        let created = client.create(&path, b"", &CreateMode::Persistent.with_acls(Acls::anyone_all())).await;
        assert_eq!(created.unwrap_err(), Error::BadArguments(&"server error"), "create {path}");
    }
    assert_eq!(client.get_data(&format!("{root}/😀")).await.unwrap_err(), Error::NoNode);
    for name in ["...", "a.b", "a b", ".a", "~", "%2F"] {
        let path = format!("{root}/{name}");
        create(&client, &path, name).await;
        assert_eq!(read(&client, &path).await, name);
    }
}

/// The default jute.maxbuffer.
const MAX_FRAME_BYTES: usize = 0xfffff;

async fn big_data(harness: Arc<Harness>, name: &'static str) {
    let (_, root) = harness.setup(name).await;
    let proxy = Proxy::start(&*harness.shared_server().await).await;
    let client = connect(connector(), &proxy.address()).await;
    let path = format!("{root}/a");
    create(&client, &path, "").await;
    // Subtract the request overhead: xid, type, path length, path, data length and version.
    let max_data_len = MAX_FRAME_BYTES - 8 - 4 - path.len() - 4 - 4;
    let data: Vec<u8> = (0..=max_data_len).map(|i| (i % 251) as u8).collect();
    client.set_data(&path, &data[..max_data_len], None).await.unwrap();
    let mut states = client.state_watcher();
    client.set_data(&path, &data, None).await.expect_err("oversized frame was accepted");
    wait_for_state(&mut states, zookeeper_client::SessionState::SyncConnected).await;
    let (actual, stat) = client.get_data(&path).await.unwrap();
    assert!(actual == data[..max_data_len], "data read does not match data written");
    assert_eq!((stat.version, stat.data_length as usize), (1, max_data_len));
}

async fn many_children(harness: Arc<Harness>, name: &'static str) {
    const COUNT: usize = 22_000;
    const WORKERS: usize = 50;
    let (client, root) = harness.setup(name).await;
    let child = |i: usize| format!("a-child-with-a-rather-long-name-as-people-use-{i:06}");
    run_concurrently((0..WORKERS).map(|worker| {
        let (client, root) = (client.clone(), root.clone());
        async move {
            for i in (worker..COUNT).step_by(WORKERS) {
                create(&client, &format!("{root}/{}", child(i)), "").await;
            }
        }
    }))
    .await;
    let (mut children, parent) = client.get_children(&root).await.unwrap();
    assert_eq!((parent.num_children as usize, parent.cversion as usize), (COUNT, COUNT));
    children.sort();
    assert!(children.iter().enumerate().all(|(i, name)| *name == child(i)), "child names should match");
    assert_eq!(client.count_descendants_number(&root).await, Ok(COUNT));
    for batch in children.chunks(1000) {
        let mut writer = client.new_multi_writer();
        for name in batch {
            writer.add_delete(&format!("{root}/{name}"), Some(0)).unwrap();
        }
        assert_eq!(writer.commit().await.unwrap().len(), batch.len());
    }
    assert_eq!(stat(&client, &root).await.num_children, 0);
}

/// A chrooted client sees its chroot znode as the root. Clients that share a session can have different
/// chroots.
async fn chroot(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let address = format!("{}{root}/deep/er", harness.shared_server().await.address());
    let inner = connect(connector(), &address).await;
    assert_eq!(inner.path(), format!("{root}/deep/er"));
    let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
    assert_eq!(inner.create("/a", b"", &options).await.unwrap_err(), Error::NoNode);
    client.mkdir(&format!("{root}/deep/er"), &options).await.unwrap();
    client.mkdir(&format!("{root}/deep/er"), &options).await.unwrap();
    let (_, watcher) = inner.check_and_watch_stat("/a").await.unwrap();
    create(&client, &format!("{root}/deep/er/a"), "inside").await;
    expect_event(watcher, EventType::NodeCreated, "/a").await;
    assert_eq!(read(&inner, "/a").await, "inside");
    assert_eq!(inner.list_children("/").await.unwrap(), ["a"]);
    let rechrooted = inner.clone().chroot(root.clone()).unwrap();
    assert_eq!(rechrooted.list_children("/").await.unwrap(), ["deep"]);
    assert_eq!(rechrooted.session_id(), inner.session_id());
    let (sequential, _) = create_with_mode(&inner, "/e-", "", CreateMode::EphemeralSequential).await;
    assert_eq!(inner.list_ephemerals("/").await.unwrap(), [sequential]);
}

async fn descendants(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let other = harness.client().await;
    for path in ["a", "a/b", "a/b/c", "d"] {
        create(&client, &format!("{root}/{path}"), "").await;
    }
    assert_eq!(client.count_descendants_number(&root).await, Ok(4));
    assert_eq!(client.count_descendants_number(&format!("{root}/a/b/c")).await, Ok(0));
    assert_eq!(client.count_descendants_number(&format!("{root}/missing")).await, Err(Error::NoNode));
    let mut ephemerals = Vec::new();
    for path in ["a/e", "a/b/e", "e", "ee"] {
        ephemerals.push(create_with_mode(&client, &format!("{root}/{path}"), "", CreateMode::Ephemeral).await.0);
    }
    create_with_mode(&other, &format!("{root}/other"), "", CreateMode::Ephemeral).await;
    ephemerals.sort();
    // Paths are matched by string prefix, not by path segment.
    for (prefix, expected) in
        [("", &ephemerals[..]), ("/a", &ephemerals[..2]), ("/e", &ephemerals[2..]), ("/missing", &[])]
    {
        let mut actual = client.list_ephemerals(&format!("{root}{prefix}")).await.unwrap();
        actual.sort();
        assert_eq!(actual, expected, "ephemerals at {root}{prefix}");
    }
}
