#include "scenario.hpp"

Context::Context(const std::string &name, Server *server) : root("/" + name), server(server) {
  for (char &ch : root)
    if (ch == '.') ch = '-';
}

Client &Context::connectTo(const std::string &address, const Options &options) {
  clients.push_back(std::make_unique<Client>(address, options));
  Client &client = *clients.back();
  client.waitForConnection();
  return client;
}

Client &Context::connect(const Options &options) { return connectTo(server->address(), options); }

Client &Context::connectWithRoot(const Options &options) {
  Client &session = connect(options);
  const int rc = session.create(root).rc;
  check(rc == ZOK || rc == ZNODEEXISTS, "failed to create the scenario's root znode");
  return session;
}

Server &Context::startServer(const std::string &extraConfig, const std::string &properties) {
  servers.push_back(std::make_unique<Server>(extraConfig, properties));
  servers.back()->start();
  return *servers.back();
}

Relay &Context::startRelay(int port) {
  relays.push_back(std::make_unique<Relay>(port));
  return *relays.back();
}

EventQueue &Context::newEventQueue() {
  std::lock_guard<std::mutex> guard(mutex);
  eventQueues.push_back(std::make_unique<EventQueue>());
  return *eventQueues.back();
}

std::future<void> Context::spawn(std::function<void()> run) { return std::async(std::launch::async, std::move(run)); }

void Context::close() {
  for (auto &relay : relays) relay->thaw();
  for (auto &client : clients) client->close();
  for (auto &server : servers) server->kill();
}

void joinAll(std::vector<std::future<void>> &jobs) {
  for (auto &job : jobs) {
    check(job.wait_for(2 * waitTimeout) == std::future_status::ready, "timed out waiting for a thread");
    job.get();
  }
  jobs.clear();
}

std::vector<Scenario> &scenarios() {
  static std::vector<Scenario> registry;
  return registry;
}

Registration::Registration(const std::string &name, ServerKind serverKind, std::function<void(Context &)> run) {
  scenarios().push_back({name, serverKind, std::move(run), ""});
}

Registration::Registration(const std::string &name, const std::string &skipReason) {
  scenarios().push_back({name, ServerKind::dedicated, nullptr, skipReason});
}
