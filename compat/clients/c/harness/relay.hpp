// A TCP proxy that injects network faults between client and server.
#pragma once
#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>

// Forwards bytes in both directions. `freeze` withholds incoming bytes, and `dropConnections` closes all
// connections.
class Relay {
public:
  explicit Relay(int targetPort);
  Relay(const Relay &) = delete;
  ~Relay();
  std::string address() const;
  // Returns the number of connections accepted so far.
  int accepted() const { return acceptedCount; }
  // Stops forwarding but keeps connections open, so neither side sees an error.
  void freeze();
  // Closes existing connections, discarding withheld bytes, and resumes forwarding for new ones.
  void thaw();
  // Closes all connections. New connections are still accepted.
  void dropConnections();

private:
  void accept();
  void pump(int source, int sink, std::shared_ptr<std::atomic<int>> refCount);
  const int targetPort;
  const int port;
  int listener;
  std::mutex mutex;
  std::condition_variable resumed;
  std::atomic<int> acceptedCount{0};
  bool frozen = false;
  std::set<int> sockets;
};
