// The scenario registry and the per-scenario context.
#pragma once
#include "client.hpp"
#include "relay.hpp"
#include "server.hpp"
#include <functional>
#include <future>
#include <memory>

// The shared server that a scenario needs. Scenarios marked `dedicated` start their own servers.
enum class ServerKind { shared, secure, dedicated };

// Per-scenario resources. Everything it returns stays valid until the scenario's process exits.
class Context {
public:
  Context(const std::string &name, Server *server);
  // The scenario's root znode, created by connectWithRoot().
  std::string root;
  // The shared server.
  Server *server;

  Client &connect(const Options &options = {});
  Client &connectTo(const std::string &address, const Options &options = {});
  // Returns a client after creating the root znode.
  Client &connectWithRoot(const Options &options = {});
  Server &startServer(const std::string &extraConfig = "", const std::string &properties = "");
  // Returns a fault-injecting proxy for the port.
  Relay &startRelay(int port);
  // Returns a new event queue. Safe to call from any of the scenario's threads.
  EventQueue &newEventQueue();
  // Runs a function concurrently with the scenario.
  std::future<void> spawn(std::function<void()> run);
  // Closes all clients gracefully, as an application would.
  void close();

private:
  std::mutex mutex;
  std::vector<std::unique_ptr<Client>> clients;
  std::vector<std::unique_ptr<EventQueue>> eventQueues;
  std::vector<std::unique_ptr<Server>> servers;
  std::vector<std::unique_ptr<Relay>> relays;
};

// Waits for the jobs started by spawn() and rethrows their exceptions.
void joinAll(std::vector<std::future<void>> &jobs);

struct Scenario {
  std::string name;
  ServerKind serverKind;
  std::function<void(Context &)> run;
  // The reason why the library cannot run this scenario. Empty unless the scenario is skipped.
  std::string skipReason;
};

std::vector<Scenario> &scenarios();

// Registers a scenario when the program starts.
struct Registration {
  Registration(const std::string &name, ServerKind serverKind, std::function<void(Context &)> run);
  Registration(const std::string &name, const std::string &skipReason);
};
