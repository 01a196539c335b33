// Runs the scenarios whose names contain one of the arguments, or all scenarios by default. Each runs in a
// separate process, so a crash or hang is reported as an ordinary failure.
#include "scenario.hpp"
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#ifdef HAVE_CYRUS_SASL_H
#include <sasl/sasl.h>
#endif

namespace {
constexpr int scenarioTimeoutMs = 75000;

std::string runScenario(const Scenario &scenario, Server *server) {
  std::string reason;
  Context *context = new Context(scenario.name, server);
  try {
    scenario.run(*context);
  } catch (const std::exception &error) {
    reason = error.what();
  }
  // After a failure, the scenario's threads may still be running, so the process exits without cleanup.
  if (reason.empty()) context->close();
  return reason;
}

// Runs the scenario in a child process. Returns the failure reason, or an empty string on success.
std::string runInChildProcess(const Scenario &scenario, Server *server) {
  int pipeFds[2];
  check(pipe(pipeFds) == 0, "pipe() failed");
  fflush(stdout);
  const pid_t parent = getpid(), child = fork();
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) _exit(1);
    const std::string reason = runScenario(scenario, server);
    const bool isWritten = reason.empty() || write(pipeFds[1], reason.data(), reason.size()) > 0;
    _exit(reason.empty() && isWritten ? 0 : 1);
  }
  close(pipeFds[1]);
  pollfd pollFd{pipeFds[0], POLLIN, 0};
  std::string reason = "timed out after 75 s";
  if (poll(&pollFd, 1, scenarioTimeoutMs) > 0) {
    char buffer[4096];
    const ssize_t count = read(pipeFds[0], buffer, sizeof buffer);
    reason.assign(buffer, count > 0 ? count : 0);
  } else {
    kill(child, SIGKILL);
  }
  close(pipeFds[0]);
  int status = 0;
  waitpid(child, &status, 0);
  if (reason.empty() && WIFSIGNALED(status)) reason = "terminated by signal " + std::to_string(WTERMSIG(status));
  if (reason.empty() && status != 0) reason = "exited with code " + std::to_string(WEXITSTATUS(status));
  return reason;
}

bool matchesFilter(const std::string &name, int count, char **filters) {
  return count == 0 || std::any_of(filters, filters + count, [&](const char *filter) { return name.find(filter) != std::string::npos; });
}

Server *ensureStarted(std::unique_ptr<Server> &server, Server *(*factory)()) {
  if (!server) {
    server.reset(factory());
    server->start();
  }
  return server.get();
}
} // namespace

int main(int argc, char **argv) {
  signal(SIGPIPE, SIG_IGN);
  zoo_set_debug_level(static_cast<ZooLogLevel>(atoi(getenv("SUITE_DEBUG") ? getenv("SUITE_DEBUG") : "0")));
#ifdef HAVE_CYRUS_SASL_H
  sasl_client_init(nullptr);
#endif
  std::unique_ptr<Server> shared, secure;
  auto sorted = scenarios();
  std::sort(sorted.begin(), sorted.end(), [](const Scenario &a, const Scenario &b) { return a.name < b.name; });
  int passed = 0, failed = 0;
  for (const Scenario &scenario : sorted) {
    if (!matchesFilter(scenario.name, argc - 1, argv + 1)) continue;
    if (!scenario.run) {
      printf("skip %s: %s\n", scenario.name.c_str(), scenario.skipReason.c_str());
      continue;
    }
    const auto start = std::chrono::steady_clock::now();
    std::string reason;
    try {
      Server *server = nullptr;
      if (scenario.serverKind == ServerKind::shared)
        server = ensureStarted(shared, [] { return new Server("", "-Dznode.container.checkIntervalMs=300"); });
      if (scenario.serverKind == ServerKind::secure) server = ensureStarted(secure, newSecureServer);
      reason = runInChildProcess(scenario, server);
    } catch (const std::exception &error) {
      reason = error.what();
    }
    const long elapsedMs = std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now() - start).count();
    std::replace(reason.begin(), reason.end(), '\n', ' ');
    if (reason.empty()) printf("ok %s %ld\n", scenario.name.c_str(), elapsedMs);
    else printf("FAIL %s %ld: %s\n", scenario.name.c_str(), elapsedMs, reason.c_str());
    (reason.empty() ? passed : failed)++;
    fflush(stdout);
  }
  printf("%d passed, %d failed\n", passed, failed);
  return failed > 0 || passed == 0;
}
