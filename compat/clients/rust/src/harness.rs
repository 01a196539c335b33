//! Shared fixtures and helpers: the temporary directory, the shared server, event waits and clients.

use std::future::Future;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::OnceCell;
use zookeeper_client::{
    Acls, Client, Connector, CreateMode, EventType, OneshotWatcher, SessionState, Stat, StateWatcher,
};

use crate::server::Server;

/// Maximum time to wait for any event.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(30);

pub struct Harness {
    dir: PathBuf,
    servers: Mutex<Vec<Arc<Server>>>,
    shared_server: OnceCell<Arc<Server>>,
}

impl Harness {
    pub fn new() -> Harness {
        let dir = std::env::temp_dir().join(format!("zabra-rust-{}", std::process::id()));
        std::fs::create_dir(&dir).expect("failed to create the temporary directory");
        Harness { dir, servers: Mutex::default(), shared_server: OnceCell::new() }
    }

    /// Returns the server shared by most scenarios. Its short tickTime allows short session timeouts.
    pub async fn shared_server(&self) -> Arc<Server> {
        let lines = [
            "tickTime=500",
            "maxSessionTimeout=40000",
            "extendedTypesEnabled=true",
            "-Dznode.container.checkIntervalMs=200",
        ];
        self.shared_server.get_or_init(|| self.start_server("common", &lines)).await.clone()
    }

    pub async fn start_server(&self, name: &str, lines: &[&str]) -> Arc<Server> {
        let lines: Vec<String> = lines.iter().map(|line| line.to_string()).collect();
        let server = Arc::new(Server::new(self.dir.join(name), &lines));
        self.servers.lock().unwrap().push(server.clone());
        server.start().await;
        server
    }

    pub fn write_file(&self, name: &str, text: &str) -> PathBuf {
        let file = self.dir.join(name);
        std::fs::write(&file, text).expect("failed to write the file");
        file
    }

    /// Kills all servers. Their directory, including the logs, is removed only if `remove_dir` is set (on
    /// success).
    pub fn shutdown(&self, remove_dir: bool) {
        self.servers.lock().unwrap().iter().for_each(|server| server.stop("KILL"));
        match remove_dir {
            true => std::fs::remove_dir_all(&self.dir).expect("failed to remove the temporary directory"),
            false => eprintln!("logs saved in {}", self.dir.display()),
        }
    }

    /// Connects to the shared server and creates the scenario's root znode. Returns the client and the root
    /// path.
    pub async fn setup(&self, name: &str) -> (Client, String) {
        let root = format!("/{}", name.replace('.', "-"));
        let client = self.client().await;
        create(&client, &root, "").await;
        (client, root)
    }

    pub async fn client(&self) -> Client {
        connect(connector(), &self.shared_server().await.address()).await
    }
}

pub fn connector() -> Connector {
    Client::connector().with_session_timeout(Duration::from_secs(20))
}

pub async fn connect(connector: Connector, address: &str) -> Client {
    with_timeout("session establishment", connector.connect(address)).await.expect("failed to connect")
}

pub async fn with_timeout<T>(label: &str, event: impl Future<Output = T>) -> T {
    match tokio::time::timeout(WAIT_TIMEOUT, event).await {
        Ok(value) => value,
        Err(_) => panic!("{label}: timed out after {WAIT_TIMEOUT:?}"),
    }
}

/// Asserts that nothing has arrived, without waiting.
pub async fn assert_pending<T: std::fmt::Debug>(label: &str, event: impl Future<Output = T>) {
    if let Ok(event) = tokio::time::timeout(Duration::ZERO, event).await {
        panic!("{label}: unexpectedly received {event:?}");
    }
}

/// Runs the futures concurrently, each in its own task. The first failure fails the scenario.
pub async fn run_concurrently<F: Future<Output = ()> + Send + 'static>(futures: impl IntoIterator<Item = F>) {
    let mut tasks: tokio::task::JoinSet<()> = futures.into_iter().collect();
    while let Some(result) = tasks.join_next().await {
        result.expect("scenario task failed");
    }
}

/// Creates a persistent znode with an open ACL.
pub async fn create(client: &Client, path: &str, data: &str) -> Stat {
    create_with_mode(client, path, data, CreateMode::Persistent).await.1
}

/// Creates a znode with the given mode and returns its path and stat.
pub async fn create_with_mode(client: &Client, path: &str, data: &str, mode: CreateMode) -> (String, Stat) {
    let (stat, sequence) = client
        .create(path, data.as_bytes(), &mode.with_acls(Acls::anyone_all()))
        .await
        .unwrap_or_else(|error| panic!("create {path}: {error}"));
    match sequence.into_i64() {
        -1 => (path.to_owned(), stat),
        _ => (format!("{path}{sequence}"), stat),
    }
}

pub async fn read(client: &Client, path: &str) -> String {
    let (data, _) = client.get_data(path).await.unwrap_or_else(|error| panic!("get {path}: {error}"));
    String::from_utf8(data).expect("data is not valid UTF-8")
}

pub async fn set(client: &Client, path: &str, data: &str) -> Stat {
    client.set_data(path, data.as_bytes(), None).await.unwrap_or_else(|error| panic!("set {path}: {error}"))
}

pub async fn stat(client: &Client, path: &str) -> Stat {
    let maybe_stat = client.check_stat(path).await.unwrap_or_else(|error| panic!("exists {path}: {error}"));
    maybe_stat.unwrap_or_else(|| panic!("{path} does not exist"))
}

pub async fn delete(client: &Client, path: &str) {
    client.delete(path, None).await.unwrap_or_else(|error| panic!("delete {path}: {error}"));
}

/// Waits for the event of a one-time watch.
pub async fn expect_event(watcher: OneshotWatcher, kind: EventType, path: &str) -> i64 {
    let event = with_timeout(&format!("{kind} on {path}"), watcher.changed()).await;
    assert_eq!((event.event_type, event.path.as_str()), (kind, path));
    event.zxid
}

pub async fn wait_for_state(states: &mut StateWatcher, expected: SessionState) {
    if states.state() == expected {
        return;
    }
    with_timeout(&format!("state {expected}"), async { while states.changed().await != expected {} }).await;
}
