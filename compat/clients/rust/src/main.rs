//! Runs the compat/ scenarios with the zookeeper-client crate. Prints one line per scenario, then "N passed,
//! N failed".

mod access;
mod admin;
mod clients;
mod harness;
mod multi;
mod proxy;
mod restart;
mod server;
mod sessions;
mod tls;
mod use_cases;
mod watches;
mod znodes;

use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use harness::Harness;

const SCENARIO_TIMEOUT: Duration = Duration::from_secs(60);

type ScenarioFuture = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A named scenario to run, or a skipped scenario with the reason why the library cannot run it.
pub enum Scenario {
    Run(&'static str, fn(Arc<Harness>, &'static str) -> ScenarioFuture),
    Skip(&'static str, &'static str),
}

/// Builds a scenario table entry from a name and a function that takes the `Harness` and that name.
#[macro_export]
macro_rules! scenario {
    ($name:literal, $body:path) => {
        $crate::Scenario::Run($name, |harness, name| Box::pin($body(harness, name)))
    };
}

static PANICS: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Installs a panic hook that records the location and message of each panic instead of printing them.
fn install_panic_hook() {
    std::panic::set_hook(Box::new(|panic| {
        let location =
            panic.location().map(|location| format!("{}:{}: ", location.file(), location.line())).unwrap_or_default();
        let payload = panic.payload();
        let text = payload.downcast_ref::<String>().map(String::as_str);
        let reason = text.or(payload.downcast_ref::<&str>().copied()).unwrap_or("panic");
        PANICS.lock().unwrap().push(format!("{location}{reason}").replace('\n', " "));
    }));
}

async fn run_scenario(
    harness: &Arc<Harness>,
    name: &'static str,
    body: fn(Arc<Harness>, &'static str) -> ScenarioFuture,
) -> bool {
    PANICS.lock().unwrap().clear();
    let start = Instant::now();
    let task = tokio::spawn(body(harness.clone(), name));
    let abort_handle = task.abort_handle();
    let result = tokio::time::timeout(SCENARIO_TIMEOUT, task).await;
    let elapsed_ms = start.elapsed().as_millis();
    let reason = match result {
        Ok(Ok(())) => {
            println!("ok {name} {elapsed_ms}");
            return true;
        }
        Ok(Err(_)) => PANICS.lock().unwrap().first().cloned().unwrap_or_default(),
        Err(_) => {
            abort_handle.abort();
            format!("timed out after {SCENARIO_TIMEOUT:?}")
        }
    };
    println!("FAIL {name} {elapsed_ms}: {reason}");
    false
}

async fn run_all(harness: &Arc<Harness>, filters: &[String]) -> (u32, u32) {
    let (mut passed, mut failed) = (0, 0);
    for scenario in all_scenarios() {
        let (Scenario::Run(name, _) | Scenario::Skip(name, _)) = scenario;
        if !filters.is_empty() && !filters.iter().any(|filter| name.contains(filter.as_str())) {
            continue;
        }
        match scenario {
            Scenario::Skip(name, reason) => println!("skip {name}: {reason}"),
            Scenario::Run(name, body) if run_scenario(harness, name, *body).await => passed += 1,
            Scenario::Run(..) => failed += 1,
        }
    }
    (passed, failed)
}

fn all_scenarios() -> impl Iterator<Item = &'static Scenario> {
    let tables = [
        znodes::SCENARIOS,
        watches::SCENARIOS,
        sessions::SCENARIOS,
        restart::SCENARIOS,
        multi::SCENARIOS,
        access::SCENARIOS,
        tls::SCENARIOS,
        admin::SCENARIOS,
        clients::SCENARIOS,
        use_cases::SCENARIOS,
    ];
    tables.into_iter().flatten()
}

#[tokio::main]
async fn main() {
    let filters: Vec<String> = std::env::args().skip(1).collect();
    let harness = Arc::new(Harness::new());
    install_panic_hook();
    let mut terminate = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())
        .expect("failed to install the SIGTERM handler");
    tokio::select! {
        (passed, failed) = run_all(&harness, &filters) => {
            harness.shutdown(failed == 0);
            println!("{passed} passed, {failed} failed");
            std::process::exit(i32::from(failed > 0));
        }
        // On SIGINT or SIGTERM, fall through and kill all servers.
        _ = tokio::signal::ctrl_c() => {}
        _ = terminate.recv() => {}
    }
    harness.shutdown(false);
    std::process::exit(130);
}
