use std::sync::Arc;

use zookeeper_client::{
    Acl, Acls, Client, CreateMode, Error, EventType, MultiReadResult, MultiWriteError, MultiWriteResult, MultiWriter,
    Permission, Stat,
};

use crate::harness::*;
use crate::scenario;
use crate::Scenario;

pub const SCENARIOS: &[Scenario] = &[
    scenario!("multi.success", success),
    scenario!("multi.failures", failures),
    scenario!("multi.read", reads),
    scenario!("multi.atomic", atomic),
    scenario!("multi.checked", check_writer),
];

async fn success(harness: Arc<Harness>, name: &'static str) {
    let ((client, root), other) = (harness.setup(name).await, harness.client().await);
    let (a, b) = (format!("{root}/a"), format!("{root}/b"));
    let options = |mode: CreateMode| mode.with_acls(Acls::anyone_all());
    let (_, parent) = other.list_and_watch_children(&root).await.unwrap();
    let mut writer = client.new_multi_writer();
    writer.add_create(&a, b"1", &options(CreateMode::Persistent)).unwrap();
    writer.add_create(&format!("{a}/n-"), b"", &options(CreateMode::PersistentSequential)).unwrap();
    writer.add_create(&format!("{a}/e"), b"", &options(CreateMode::Ephemeral)).unwrap();
    writer.add_create(&format!("{a}/c"), b"", &options(CreateMode::Container)).unwrap();
    writer.add_set_data(&a, b"22", Some(0)).unwrap();
    writer.add_check_version(&a, 1).unwrap();
    writer.add_create(&b, b"", &options(CreateMode::Persistent)).unwrap();
    writer.add_delete(&b, Some(0)).unwrap();
    let results = writer.commit().await.unwrap();
    let after = stat(&client, &a).await;
    let create_result = |path: &str, stat: Stat| MultiWriteResult::Create { path: path.to_owned(), stat };
    let first = Stat { mtime: after.ctime, version: 0, cversion: 0, data_length: 1, num_children: 0, ..after };
    let empty = Stat { data_length: 0, ..first };
    let ephemeral = Stat { ephemeral_owner: client.session_id().0, ..empty };
    let expected = [
        create_result(&a, first),
        create_result(&format!("{a}/n-0000000000"), empty),
        create_result(&format!("{a}/e"), ephemeral),
        create_result(&format!("{a}/c"), empty),
        MultiWriteResult::SetData { stat: after },
        MultiWriteResult::Check,
        create_result(&b, empty),
        MultiWriteResult::Delete,
    ];
    assert_eq!(results, expected);
    assert_eq!((after.czxid, after.version, after.cversion, after.num_children), (after.mzxid, 1, 3, 3));
    assert_eq!(expect_event(parent, EventType::NodeChildrenChanged, &root).await, after.czxid);
    assert_eq!(client.new_multi_writer().commit().await, Ok(vec![]));
}

type AddOp = Box<dyn Fn(&mut MultiWriter) + Send + Sync>;

fn create_op(path: &str, mode: CreateMode, acls: &'static [Acl]) -> AddOp {
    let path = path.to_owned();
    Box::new(move |writer| writer.add_create(&path, b"", &mode.with_acls(Acls::new(acls))).unwrap())
}

fn set_data_op(path: &str, version: Option<i32>) -> AddOp {
    let path = path.to_owned();
    Box::new(move |writer| writer.add_set_data(&path, b"new", version).unwrap())
}

fn delete_op(path: &str, version: Option<i32>) -> AddOp {
    let path = path.to_owned();
    Box::new(move |writer| writer.add_delete(&path, version).unwrap())
}

fn check_op(path: &str, version: i32) -> AddOp {
    let path = path.to_owned();
    Box::new(move |writer| writer.add_check_version(&path, version).unwrap())
}

static ANYONE: [Acl; 1] = [Acl::new_const(Permission::ALL, "world", "anyone")];
static CREATOR_ONLY: [Acl; 1] = [Acl::new_const(Permission::ALL, "auth", "")];
static ADMIN_ONLY: [Acl; 1] = [Acl::new_const(Permission::ADMIN, "world", "anyone")];

/// Returns failing operations, each with its expected error.
fn failing_ops(root: &str) -> Vec<(AddOp, Error)> {
    let path = |name: &str| format!("{root}/{name}");
    let (node, missing, restricted) = (path("node"), path("missing"), path("closed"));
    let create_persistent = |name: &str| create_op(&path(name), CreateMode::Persistent, &ANYONE);
    vec![
        (delete_op(&missing, None), Error::NoNode),
        (set_data_op(&missing, None), Error::NoNode),
        (check_op(&missing, -1), Error::NoNode),
        (create_persistent("missing/child"), Error::NoNode),
        (delete_op(&node, Some(7)), Error::BadVersion),
        (set_data_op(&node, Some(7)), Error::BadVersion),
        (check_op(&node, 7), Error::BadVersion),
        (create_persistent("node"), Error::NodeExists),
        (delete_op(&path("full"), None), Error::NotEmpty),
        (set_data_op(&restricted, None), Error::NoAuth),
        (create_persistent("closed/child"), Error::NoAuth),
        (delete_op(&path("closed/inner"), None), Error::NoAuth),
        (check_op(&restricted, 0), Error::NoAuth),
        (create_op(&missing, CreateMode::Persistent, &CREATOR_ONLY), Error::InvalidAcl),
        (create_persistent("e/child"), Error::NoChildrenForEphemerals),
        (create_persistent("😀"), Error::BadArguments(&"server error")),
    ]
}

async fn failures(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    for node in ["node", "full", "full/child", "closed", "closed/inner"] {
        create(&client, &format!("{root}/{node}"), "old").await;
    }
    create_with_mode(&client, &format!("{root}/e"), "", CreateMode::Ephemeral).await;
    client.set_acl(&format!("{root}/closed"), &ADMIN_ONLY, None).await.unwrap();
    let (node, new) = (format!("{root}/node"), format!("{root}/new"));
    let valid_ops =
        [create_op(&new, CreateMode::Persistent, &ANYONE), set_data_op(&node, Some(0)), delete_op(&new, None)];
    let (_, exists_watcher) = client.check_and_watch_stat(&new).await.unwrap();
    let (_, before, watcher) = client.get_and_watch_data(&node).await.unwrap();
    let parent = stat(&client, &root).await;
    for (case, (add, error)) in failing_ops(&root).iter().enumerate() {
        for index in 0..=valid_ops.len() {
            let mut writer = client.new_multi_writer();
            valid_ops[..index].iter().chain([add]).chain(&valid_ops[index..]).for_each(|add| add(&mut writer));
            let expected = MultiWriteError::OperationFailed { index, source: error.clone() };
            assert_eq!(writer.commit().await, Err(expected), "case {case} at {index}");
        }
    }
    assert_eq!(client.get_data(&node).await.unwrap(), (b"old".to_vec(), before));
    assert_eq!(stat(&client, &root).await, parent);
    assert_pending("watch after a failed create", exists_watcher.changed()).await;
    assert_pending("watch after a failed set", watcher.changed()).await;
}

/// The reads in a multi are independent: a failed read produces an error only in its own result.
async fn reads(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let (a, restricted) = (format!("{root}/a"), format!("{root}/closed"));
    let created = create(&client, &a, "data").await;
    create(&client, &restricted, "hidden").await;
    client.set_acl(&restricted, &ADMIN_ONLY, None).await.unwrap();
    let mut reader = client.new_multi_reader();
    reader.add_get_data(&a).unwrap();
    reader.add_get_data(&format!("{root}/missing")).unwrap();
    reader.add_get_children(&root).unwrap();
    reader.add_get_data(&restricted).unwrap();
    reader.add_get_children(&restricted).unwrap();
    reader.add_get_children(&a).unwrap();
    let mut actual = Vec::new();
    for result in reader.commit().await.unwrap() {
        actual.push(match result {
            MultiReadResult::Data { data, stat } => {
                assert_eq!(stat, created);
                String::from_utf8(data).unwrap()
            }
            MultiReadResult::Children { mut children } => {
                children.sort();
                format!("{children:?}")
            }
            MultiReadResult::Error { err } => err.to_string(),
            _ => panic!("unexpected result type"),
        });
    }
    let (no_node, no_auth) = (Error::NoNode.to_string(), Error::NoAuth.to_string());
    assert_eq!(actual, ["data", no_node.as_str(), r#"["a", "closed"]"#, no_auth.as_str(), no_auth.as_str(), "[]"]);
    assert!(client.new_multi_reader().commit().await.unwrap().is_empty());
}

async fn write_pair(client: &Client, a: &str, b: &str) {
    let mut writer = client.new_multi_writer();
    writer.add_set_data(a, b"", None).unwrap();
    writer.add_set_data(b, b"", None).unwrap();
    writer.commit().await.unwrap();
}

/// A read-only multi always sees matching versions in two znodes that are updated in one transaction.
async fn atomic(harness: Arc<Harness>, name: &'static str) {
    const ROUNDS: i32 = 400;
    let (client, root) = harness.setup(name).await;
    let (a, b) = (format!("{root}/a"), format!("{root}/b"));
    create(&client, &a, "").await;
    create(&client, &b, "").await;
    let mut tasks: Vec<std::pin::Pin<Box<dyn std::future::Future<Output = ()> + Send>>> = Vec::new();
    for _ in 0..4 {
        let (reader, a, b) = (harness.client().await, a.clone(), b.clone());
        tasks.push(Box::pin(async move {
            let mut version = 0;
            while version < ROUNDS {
                let mut reads = reader.new_multi_reader();
                reads.add_get_data(&a).unwrap();
                reads.add_get_data(&b).unwrap();
                let results = reads.commit().await.unwrap();
                let [MultiReadResult::Data { stat: a, .. }, MultiReadResult::Data { stat: b, .. }] = &results[..]
                else {
                    panic!("unexpected results: {results:?}");
                };
                assert!(
                    a.version == b.version && (a.version == 0 || a.mzxid == b.mzxid),
                    "inconsistent stats: {a:?} and {b:?}"
                );
                assert!(a.version >= version, "version {} is older than {version}", a.version);
                version = a.version;
            }
        }));
    }
    tasks.push(Box::pin(async move {
        for _ in 0..ROUNDS {
            write_pair(&client, &a, &b).await;
        }
    }));
    run_concurrently(tasks).await;
}

/// Tests the library's check writer, which makes writes conditional on another znode.
async fn check_writer(harness: Arc<Harness>, name: &'static str) {
    use zookeeper_client::CheckWriteError::*;
    let (client, root) = harness.setup(name).await;
    let (key, node) = (format!("{root}/key"), format!("{root}/node"));
    create(&client, &key, "").await;
    create(&client, &node, "").await;
    let mut writer = client.new_check_writer(&key, Some(0)).unwrap();
    writer.add_set_data(&node, b"1", Some(0)).unwrap();
    assert_eq!(writer.commit().await.unwrap(), [MultiWriteResult::SetData { stat: stat(&client, &node).await }]);
    let mut writer = client.new_check_writer(&key, Some(0)).unwrap();
    writer.add_set_data(&node, b"2", Some(0)).unwrap();
    assert_eq!(writer.commit().await, Err(OperationFailed { index: 0, source: Error::BadVersion }));
    set(&client, &key, "turned").await;
    let mut writer = client.new_check_writer(&key, Some(0)).unwrap();
    writer.add_set_data(&node, b"2", None).unwrap();
    assert_eq!(writer.commit().await, Err(CheckFailed { source: Error::BadVersion }));
    delete(&client, &key).await;
    let mut writer = client.new_check_writer(&key, None).unwrap();
    writer.add_set_data(&node, b"2", None).unwrap();
    assert_eq!(writer.commit().await, Err(CheckFailed { source: Error::NoNode }));
    assert_eq!(read(&client, &node).await, "1");
}
