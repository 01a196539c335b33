// Thin wrappers around the C client API that use C++ strings. They keep the API's names, return results
// unchanged, and do not retry.
#pragma once
#include "expect.hpp"
#include <cstring>
#include <memory>
#include <zookeeper/zookeeper.h>

struct Event {
  int type;
  int state;
  std::string path;
  bool operator==(const Event &other) const { return type == other.type && path == other.path; }
};

inline std::ostream &operator<<(std::ostream &out, const Event &event) {
  return out << "event " << event.type << " on " << event.path;
}

using EventQueue = BlockingQueue<Event>;

// The return code and output values of a call.
struct Result {
  int rc = 0;
  std::string value;
  std::vector<std::string> names;
  Stat stat{};
};

// Returns all fields of a Stat, for comparison.
inline std::vector<int64_t> statFields(const Stat &stat) {
  return {stat.czxid, stat.mzxid, stat.ctime, stat.mtime, stat.version, stat.cversion, stat.aversion,
          stat.ephemeralOwner, stat.dataLength, stat.numChildren, stat.pzxid};
}

struct AclEntry {
  int perms;
  std::string scheme, id;
  bool operator==(const AclEntry &other) const { return perms == other.perms && scheme == other.scheme && id == other.id; }
};

inline std::ostream &operator<<(std::ostream &out, const AclEntry &entry) {
  return out << entry.scheme << ":" << entry.id << ":" << entry.perms;
}

// An ACL_vector that owns its strings.
class Acl {
public:
  Acl(std::vector<AclEntry> entries) : entries(std::move(entries)) {
    for (AclEntry &entry : this->entries)
      list.push_back({entry.perms, {const_cast<char *>(entry.scheme.c_str()), const_cast<char *>(entry.id.c_str())}});
    vector = {static_cast<int>(list.size()), list.data()};
  }
  Acl(const Acl &) = delete;
  const ACL_vector *get() const { return &vector; }

private:
  std::vector<AclEntry> entries;
  std::vector<ACL> list;
  ACL_vector vector;
};

// Client connection options.
struct Options {
  int timeoutMs = 20000;
  clientid_t id{};
  // CA, certificate, and key in the format of zookeeper_init_ssl. Empty disables TLS.
  std::string certificates;
  std::string saslUser, saslPassword;
};

class Client {
public:
  // Starts connecting without blocking.
  Client(const std::string &address, const Options &options = {});
  Client(const Client &) = delete;
  ~Client();
  // Blocks until the client is connected.
  void waitForConnection();
  int close();

  Result create(const std::string &path, const std::string &data = "", int mode = ZOO_PERSISTENT, const ACL_vector *acl = &ZOO_OPEN_ACL_UNSAFE, int64_t ttl = -1);
  int erase(const std::string &path, int version = -1);
  Result exists(const std::string &path, EventQueue *events = nullptr);
  Result get(const std::string &path, EventQueue *events = nullptr);
  Result set(const std::string &path, const std::string &data, int version = -1);
  Result children(const std::string &path, EventQueue *events = nullptr);
  int getAcl(const std::string &path, std::vector<AclEntry> &entries);
  int setAcl(const std::string &path, const ACL_vector *acl, int version = -1);
  int addAuth(const std::string &scheme, const std::string &credentials);
  Result sync(const std::string &path);
  // Deletes the znode and all of its descendants.
  void deleteRecursive(const std::string &path);
  int64_t id() const { return zoo_client_id(handle)->client_id; }

  zhandle_t *handle = nullptr;
  // Session state events. Their path is empty.
  EventQueue sessionEvents;

private:
  std::string passwordFile;
};

// Watcher callback that appends the event to the `EventQueue` in `context`. Ignores session events.
void onEvent(zhandle_t *, int type, int state, const char *path, void *context);
