//! A server process started by the launcher, with its own directory and port.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout, Instant};

const START_TIMEOUT: Duration = Duration::from_secs(60);

pub struct Server {
    pub port: u16,
    dir: PathBuf,
    properties: String,
    child: Mutex<Option<Child>>,
}

impl Server {
    /// Writes zoo.cfg with the common settings followed by the given lines. Lines that start with -D are
    /// passed as system properties instead.
    pub fn new(dir: PathBuf, lines: &[String]) -> Server {
        fs::create_dir_all(dir.join("data")).expect("failed to create the server directory");
        let port = free_port();
        let mut config = format!(
            "dataDir={}\nclientPort={port}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n\
             4lw.commands.whitelist=*\nmaxClientCnxns=0\n",
            dir.join("data").display()
        );
        let mut properties = String::new();
        for line in lines {
            match line.starts_with("-D") {
                true => properties += &format!(" {line}"),
                false => config += &format!("{line}\n"),
            }
        }
        fs::write(dir.join("zoo.cfg"), config).expect("failed to write zoo.cfg");
        Server { port, dir, properties, child: Mutex::new(None) }
    }

    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Runs the launcher and waits until the server is serving requests. After `stop`, restarts the server
    /// with the same directory.
    pub async fn start(&self) {
        let launcher = fs::canonicalize(std::env::var("ZK_LAUNCH").expect("ZK_LAUNCH is not set"))
            .expect("failed to run the launcher");
        let log =
            File::options().create(true).append(true).open(self.dir.join("log")).expect("failed to open the log file");
        let properties = std::env::var("ZK_PROPS").unwrap_or_default() + &self.properties;
        let child = Command::new(&launcher)
            .arg(self.dir.join("zoo.cfg"))
            .env("ZK_PROPS", properties)
            .current_dir(&self.dir)
            .stdin(Stdio::null())
            .stdout(log.try_clone().expect("failed to open the log file"))
            .stderr(log)
            // Use a new process group so that signals reach both processes if the launcher does not exec the
            // server.
            .process_group(0)
            .spawn()
            .expect("failed to run the launcher");
        *self.child.lock().unwrap() = Some(child);
        let deadline = Instant::now() + START_TIMEOUT;
        while !self.send_command("srvr").await.contains("Mode: ") {
            let has_exited =
                self.child.lock().unwrap().as_mut().is_none_or(|child| child.try_wait().unwrap().is_some());
            assert!(
                !has_exited && Instant::now() < deadline,
                "{} is not serving: {}",
                launcher.display(),
                self.last_log_line()
            );
            sleep(Duration::from_millis(50)).await;
        }
    }

    /// Sends the signal to the server and waits for it to exit.
    pub fn stop(&self, signal: &str) {
        let Some(mut child) = self.child.lock().unwrap().take() else { return };
        let group = format!("-{}", child.id());
        Command::new("kill").args(["-s", signal, "--", &group]).status().expect("failed to run kill");
        child.wait().expect("failed to wait for the server to exit");
    }

    /// Sends a four-letter command and returns the response, or an empty string if there is none.
    pub async fn send_command(&self, command: &str) -> String {
        let request = async {
            let mut stream = TcpStream::connect(self.address()).await?;
            stream.write_all(command.as_bytes()).await?;
            let mut text = String::new();
            stream.read_to_string(&mut text).await?;
            Ok::<String, std::io::Error>(text)
        };
        timeout(Duration::from_secs(5), request).await.map(Result::unwrap_or_default).unwrap_or_default()
    }

    fn last_log_line(&self) -> String {
        let text = fs::read_to_string(self.dir.join("log")).unwrap_or_default();
        text.trim().lines().last().unwrap_or_default().to_owned()
    }
}

/// Returns the path of a file in test/fixtures/tls.
pub fn fixture_path(name: &str) -> PathBuf {
    Path::new(&std::env::var("ZK_TLS_FIXTURES").expect("ZK_TLS_FIXTURES is not set")).join(name)
}

/// Returns a free port below the ephemeral port range, so that a client retrying a closed port cannot connect
/// to itself.
pub fn free_port() -> u16 {
    // A port stays free until its server has started, so it must not be returned twice.
    static ALLOCATED_PORTS: Mutex<BTreeSet<u16>> = Mutex::new(BTreeSet::new());
    let offset = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().subsec_nanos() % 18000;
    (0..18000)
        .map(|step| 12000 + ((offset + step) % 18000) as u16)
        .filter(|port| ALLOCATED_PORTS.lock().unwrap().insert(*port))
        .find(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_ok())
        .expect("no free port")
}
