//! A TCP proxy that lets a scenario partition clients from the server.

use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};

use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::server::Server;

#[derive(Clone)]
pub struct Proxy {
    port: u16,
    state: Arc<Mutex<State>>,
}

struct State {
    is_open: bool,
    connections: JoinSet<()>,
}

impl Proxy {
    /// Starts a proxy in front of the server. The proxy initially accepts connections.
    pub async fn start(server: &Server) -> Proxy {
        let listener = loop {
            if let Ok(listener) = TcpListener::bind((Ipv4Addr::LOCALHOST, crate::server::free_port())).await {
                break listener;
            }
        };
        let port = listener.local_addr().expect("failed to get the proxy address").port();
        let state = Arc::new(Mutex::new(State { is_open: true, connections: JoinSet::new() }));
        let proxy = Proxy { port, state };
        tokio::spawn(proxy.clone().serve(listener, server.port));
        proxy
    }

    async fn serve(self, listener: TcpListener, server_port: u16) {
        loop {
            let Ok((mut client, _)) = listener.accept().await else { continue };
            let mut state = self.state.lock().unwrap();
            // If the proxy is partitioned, the socket is dropped, which closes the connection.
            if state.is_open {
                state.connections.spawn(async move {
                    if let Ok(mut connection) = TcpStream::connect((Ipv4Addr::LOCALHOST, server_port)).await {
                        copy_bidirectional(&mut client, &mut connection).await.ok();
                    }
                });
            }
        }
    }

    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Abruptly closes all connections and rejects new ones until `heal` is called.
    pub fn partition(&self) {
        let mut state = self.state.lock().unwrap();
        state.is_open = false;
        state.connections.abort_all();
    }

    pub fn heal(&self) {
        self.state.lock().unwrap().is_open = true;
    }
}
