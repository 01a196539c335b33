use std::fs;
use std::sync::Arc;

use zookeeper_client::{Acl, Acls, AuthId, AuthUser, CreateMode, Error, EventType, Permission, TlsOptions};

use crate::harness::*;
use crate::scenario;
use crate::server::{fixture_path, free_port, Server};
use crate::Scenario;

pub const SCENARIOS: &[Scenario] = &[scenario!("tls.server", server), scenario!("tls.client-cert", client_cert)];

/// Starts a server with a separate TLS port, and returns the server and that port. Uses the keystore and
/// truststore in test/fixtures/tls.
async fn start_secure_server(harness: &Harness, name: &str, extra_config: &[&str]) -> (Arc<Server>, u16) {
    let password = fs::read_to_string(fixture_path("password.txt")).expect("failed to read password.txt");
    let port = free_port();
    let mut lines = vec![
        format!("secureClientPort={port}"),
        "secureClientPortAddress=127.0.0.1".to_owned(),
        "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory".to_owned(),
    ];
    for (store, file) in [("keyStore", "server.p12"), ("trustStore", "trust.p12")] {
        lines.push(format!("ssl.{store}.location={}", fixture_path(file).display()));
        lines.push(format!("ssl.{store}.password={}", password.trim()));
    }
    let lines: Vec<&str> = lines.iter().map(String::as_str).chain(extra_config.iter().copied()).collect();
    (harness.start_server(name, &lines).await, port)
}

fn read_pem(name: &str) -> String {
    fs::read_to_string(fixture_path(name)).expect(name)
}

fn tls_options() -> TlsOptions {
    TlsOptions::new().with_pem_ca(&read_pem("ca.pem")).expect("invalid ca.pem")
}

fn tls_options_with_identity(name: &str) -> TlsOptions {
    tls_options().with_pem_identity(&read_pem(name), &read_pem(name)).expect(name)
}

async fn assert_rejected(options: TlsOptions, address: &str) {
    let connector = connector().with_tls(options).with_fail_eagerly();
    let result = with_timeout("connection rejection", connector.secure_connect(address)).await;
    assert_eq!(result.unwrap_err(), Error::NoHosts);
}

async fn server(harness: Arc<Harness>, name: &'static str) {
    let (server, port) = start_secure_server(&harness, name, &["ssl.clientAuth=none"]).await;
    let address = format!("127.0.0.1:{port}");
    let secure = connector().with_tls(tls_options()).secure_connect(&address);
    let secure = with_timeout("session establishment", secure).await.unwrap();
    create(&secure, "/a", "encrypted").await;
    let plain = connect(connector(), &server.address()).await;
    assert_eq!(read(&plain, "/a").await, "encrypted");
    let (_, watcher) = secure.list_and_watch_children("/a").await.unwrap();
    create(&plain, "/a/b", "").await;
    expect_event(watcher, EventType::NodeChildrenChanged, "/a").await;
    let payload = "x".repeat(1_000_000);
    set(&secure, "/a", &payload).await;
    assert!(read(&secure, "/a").await == payload, "large payload did not round-trip");
    // The connect string can also select TLS, with the tcp+tls scheme.
    let cluster = format!("tcp+tls://localhost:{port}");
    let connecting = connector().with_tls(tls_options()).connect(&cluster);
    assert_eq!(
        with_timeout("session establishment", connecting).await.unwrap().get_data("/a").await.unwrap().0.len(),
        payload.len()
    );
    // A client that trusts only a different CA cannot connect, and neither can a plaintext client.
    assert_rejected(TlsOptions::new().with_pem_ca(&read_pem("stranger.pem")).unwrap(), &address).await;
    let plaintext = with_timeout("connection rejection", connector().with_fail_eagerly().connect(&address)).await;
    assert_eq!(plaintext.unwrap_err(), Error::NoHosts);
    server.stop("KILL");
}

/// The subject of client.pem, as formatted by Java.
const CLIENT_SUBJECT: &str = "CN=zk client,1.2.840.113549.1.9.1=#1603614062,OU=Ops+UID=u1,O=Zabra\\, Inc.,C=DE";

async fn client_cert(harness: Arc<Harness>, name: &'static str) {
    let (server, port) = start_secure_server(&harness, name, &[]).await;
    let address = format!("127.0.0.1:{port}");
    let client = connector().with_tls(tls_options_with_identity("client.pem")).secure_connect(&address);
    let client = with_timeout("session establishment", client).await.unwrap();
    // The certificate authenticates the client under the x509 scheme.
    let users = client.list_auth_users().await.unwrap();
    assert!(users.contains(&AuthUser::new("x509", CLIENT_SUBJECT)), "{users:?}");
    client.create("/a", b"mine", &CreateMode::Persistent.with_acls(Acls::creator_all())).await.unwrap();
    let expected_acl = [Acl::new(Permission::ALL, AuthId::new("x509", CLIENT_SUBJECT))];
    assert_eq!(client.get_acl("/a").await.unwrap().0, expected_acl);
    let plain = connect(connector(), &server.address()).await;
    assert_eq!(plain.get_data("/a").await.unwrap_err(), Error::NoAuth);
    assert_rejected(tls_options(), &address).await;
    assert_rejected(tls_options_with_identity("stranger.pem"), &address).await;
    server.stop("KILL");
}
