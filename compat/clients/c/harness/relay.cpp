#include "relay.hpp"
#include "expect.hpp"
#include "server.hpp"
#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

namespace {
int connectLoopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (connect(fd, reinterpret_cast<sockaddr *>(&address), sizeof address) == 0) return fd;
  close(fd);
  return -1;
}

bool sendAll(int sink, const char *data, ssize_t count) {
  while (count > 0) {
    const ssize_t sent = send(sink, data, count, MSG_NOSIGNAL);
    if (sent <= 0) return false;
    data += sent;
    count -= sent;
  }
  return true;
}
} // namespace

Relay::Relay(int targetPort) : targetPort(targetPort), port(findFreePort()), listener(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address{};
  const int enable = 1;
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &enable, sizeof enable);
  check(bind(listener, reinterpret_cast<sockaddr *>(&address), sizeof address) == 0 && listen(listener, 100) == 0,
        "relay failed to listen");
  std::thread([this] { accept(); }).detach();
}

// The relay's threads keep running, without connections, until the scenario's process exits. The object must
// live that long too.
Relay::~Relay() = default;

std::string Relay::address() const { return "127.0.0.1:" + std::to_string(port); }

void Relay::freeze() {
  std::lock_guard<std::mutex> guard(mutex);
  frozen = true;
}

void Relay::thaw() {
  dropConnections();
  std::lock_guard<std::mutex> guard(mutex);
  frozen = false;
  resumed.notify_all();
}

void Relay::dropConnections() {
  std::lock_guard<std::mutex> guard(mutex);
  for (const int fd : sockets) shutdown(fd, SHUT_RDWR);
}

void Relay::accept() {
  int downstream;
  while ((downstream = accept4(listener, nullptr, nullptr, SOCK_CLOEXEC)) >= 0) {
    acceptedCount++;
    const int upstream = connectLoopback(targetPort);
    if (upstream < 0) {
      close(downstream);
      continue;
    }
    auto refCount = std::make_shared<std::atomic<int>>(2);
    std::lock_guard<std::mutex> guard(mutex);
    sockets.insert({downstream, upstream});
    std::thread([=] { pump(downstream, upstream, refCount); }).detach();
    std::thread([=] { pump(upstream, downstream, refCount); }).detach();
  }
}

void Relay::pump(int source, int sink, std::shared_ptr<std::atomic<int>> refCount) {
  char buffer[65536];
  ssize_t received;
  while ((received = recv(source, buffer, sizeof buffer, 0)) > 0) {
    std::unique_lock<std::mutex> guard(mutex);
    resumed.wait(guard, [&] { return !frozen; });
    guard.unlock();
    if (!sendAll(sink, buffer, received)) break;
  }
  std::lock_guard<std::mutex> guard(mutex);
  shutdown(source, SHUT_RDWR);
  shutdown(sink, SHUT_RDWR);
  if (--*refCount > 0) return;
  for (const int fd : {source, sink}) {
    sockets.erase(fd);
    close(fd);
  }
}
