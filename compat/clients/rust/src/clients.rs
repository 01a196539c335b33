use std::sync::Arc;

use futures::future::join_all;
use zookeeper_client::{Acls, Client, CreateMode, Error, EventType, SessionState};

use crate::harness::*;
use crate::proxy::Proxy;
use crate::scenario;
use crate::Scenario;

pub const SCENARIOS: &[Scenario] = &[scenario!("clients.many", many), scenario!("clients.pipelined", pipelined)];

const CLIENTS: usize = 64;
const ROUNDS: usize = 6;

/// Increments a shared counter with a version check, retrying on conflicts.
async fn increment(client: &Client, path: &str) {
    loop {
        let (data, stat) = client.get_data(path).await.unwrap();
        let n: usize = String::from_utf8(data).unwrap().parse().unwrap();
        match client.set_data(path, (n + 1).to_string().as_bytes(), Some(stat.version)).await {
            Ok(_) => return,
            Err(error) => assert_eq!(error, Error::BadVersion),
        }
    }
}

async fn run_workload(client: &Client, root: &str, i: usize) {
    let (own_path, shared) = (format!("{root}/own-{i}"), format!("{root}/shared"));
    create(client, &own_path, "").await;
    create_with_mode(client, &format!("{root}/alive/{i}"), "", CreateMode::Ephemeral).await;
    for round in 1..=ROUNDS {
        let (_, _, watcher) = client.get_and_watch_data(&own_path).await.unwrap();
        set(client, &own_path, &round.to_string()).await;
        expect_event(watcher, EventType::NodeDataChanged, &own_path).await;
        increment(client, &shared).await;
        create_with_mode(client, &format!("{root}/queue/n-"), &i.to_string(), CreateMode::PersistentSequential).await;
        let mut writer = client.new_check_writer(&own_path, Some(round as i32)).unwrap();
        writer
            .add_create(&format!("{own_path}/r{round}"), b"", &CreateMode::Persistent.with_acls(Acls::anyone_all()))
            .unwrap();
        writer.commit().await.unwrap();
        let mut writer = client.new_multi_writer();
        writer.add_delete(&own_path, None).unwrap();
        writer.add_delete(&shared, None).unwrap();
        assert_eq!(Error::from(writer.commit().await.unwrap_err()), Error::NotEmpty);
    }
}

/// A quarter of the clients close their sessions, a quarter lose their connections and reconnect, and the
/// rest stay connected.
async fn run_client(proxy: Proxy, root: String, i: usize) -> Option<Client> {
    let client = connect(connector(), &proxy.address()).await;
    run_workload(&client, &root, i).await;
    if i % 4 == 0 {
        return None;
    }
    if i % 4 == 1 {
        let mut states = client.state_watcher();
        proxy.partition();
        wait_for_state(&mut states, SessionState::Disconnected).await;
        proxy.heal();
        wait_for_state(&mut states, SessionState::SyncConnected).await;
        assert_eq!(read(&client, &format!("{root}/own-{i}")).await, ROUNDS.to_string());
    }
    Some(client)
}

async fn many(harness: Arc<Harness>, name: &'static str) {
    let (client, root) = harness.setup(name).await;
    let server = harness.shared_server().await;
    for (node, data) in [("shared", "0"), ("queue", ""), ("alive", "")] {
        create(&client, &format!("{root}/{node}"), data).await;
    }
    let mut tasks = Vec::new();
    for i in 0..CLIENTS {
        tasks.push(tokio::spawn(run_client(Proxy::start(&server).await, root.clone(), i)));
    }
    let mut members = Vec::new();
    for task in tasks {
        members.push(task.await.expect("client task failed"));
    }
    assert_eq!(read(&client, &format!("{root}/shared")).await, (CLIENTS * ROUNDS).to_string());
    let queue = stat(&client, &format!("{root}/queue")).await;
    assert_eq!((queue.num_children as usize, queue.cversion as usize), (CLIENTS * ROUNDS, CLIENTS * ROUNDS));
    for (i, member) in members.iter().enumerate() {
        let own_path = format!("{root}/own-{i}");
        assert_eq!(read(&client, &own_path).await, ROUNDS.to_string());
        assert_eq!(stat(&client, &own_path).await.num_children as usize, ROUNDS);
        let member_path = format!("{root}/alive/{i}");
        let (maybe_stat, delete_watcher) = client.check_and_watch_stat(&member_path).await.unwrap();
        match (member, maybe_stat) {
            (Some(member), maybe_stat) => {
                assert_eq!(maybe_stat.map(|stat| stat.ephemeral_owner), Some(member.session_id().0))
            }
            (None, Some(_)) => _ = expect_event(delete_watcher, EventType::NodeDeleted, &member_path).await,
            (None, None) => {}
        }
    }
}

/// Requests are sent when they are created, not when they are awaited, so they are all in flight together and
/// are applied in order.
async fn pipelined(harness: Arc<Harness>, name: &'static str) {
    const COUNT: i32 = 2000;
    let (client, root) = harness.setup(name).await;
    let writes: Vec<_> = (1..=COUNT).map(|i| client.set_data(&root, i.to_string().as_bytes(), Some(i - 1))).collect();
    let pending_read = client.get_data(&root);
    let versions: Vec<i32> = join_all(writes).await.into_iter().map(|stat| stat.unwrap().version).collect();
    assert_eq!(versions, (1..=COUNT).collect::<Vec<i32>>());
    assert_eq!(pending_read.await.unwrap().0, COUNT.to_string().into_bytes());
    // An error affects only the request that caused it.
    let mixed: Vec<_> = (0..COUNT).map(|i| client.set_data(&root, b"", Some(COUNT + i - i % 2))).collect();
    let mut expected = COUNT;
    for (i, written) in join_all(mixed).await.into_iter().enumerate() {
        match COUNT + i as i32 - i as i32 % 2 == expected {
            true => expected = written.unwrap().version,
            false => assert_eq!(written.unwrap_err(), Error::BadVersion),
        }
    }
}
