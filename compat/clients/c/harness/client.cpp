#include "client.hpp"
#include "server.hpp"
#include <algorithm>
#include <fstream>

namespace {
void onSession(zhandle_t *, int type, int state, const char *, void *context) {
  if (type == ZOO_SESSION_EVENT) static_cast<Client *>(context)->sessionEvents.put({type, state, ""});
}

struct Completion {
  Latch latch;
  Result result;
};

void onVoid(int rc, const void *data) {
  Completion *completion = static_cast<Completion *>(const_cast<void *>(data));
  completion->result.rc = rc;
  completion->latch.set();
}

void onString(int rc, const char *value, const void *data) {
  Completion *completion = static_cast<Completion *>(const_cast<void *>(data));
  completion->result.rc = rc;
  if (value) completion->result.value = value;
  completion->latch.set();
}
} // namespace

void onEvent(zhandle_t *, int type, int state, const char *path, void *context) {
  if (type != ZOO_SESSION_EVENT) static_cast<EventQueue *>(context)->put({type, state, path ? path : ""});
}

Client::Client(const std::string &address, const Options &options) {
  const clientid_t *id = options.id.client_id ? &options.id : nullptr;
  if (!options.certificates.empty()) {
    handle = zookeeper_init_ssl(address.c_str(), options.certificates.c_str(), onSession, options.timeoutMs, id, this, 0);
  } else if (!options.saslUser.empty()) {
#ifdef HAVE_CYRUS_SASL_H
    passwordFile = makeTempDir("password-") + "/password";
    std::ofstream(passwordFile) << options.saslPassword << "\n";
    zoo_sasl_params_t params{};
    params.service = "zookeeper";
    params.host = "zk-sasl-md5";
    params.mechlist = "DIGEST-MD5";
    params.callbacks = zoo_sasl_make_basic_callbacks(options.saslUser.c_str(), nullptr, passwordFile.c_str());
    handle = zookeeper_init_sasl(address.c_str(), onSession, options.timeoutMs, id, this, 0, nullptr, &params);
#endif
  } else {
    handle = zookeeper_init(address.c_str(), onSession, options.timeoutMs, id, this, 0);
  }
  check(handle != nullptr, "zookeeper_init failed");
}

Client::~Client() { close(); }

void Client::waitForConnection() {
  sessionEvents.waitFor([](const Event &event) { return event.state == ZOO_CONNECTED_STATE; }, "connection");
}

int Client::close() {
  if (!handle) return ZOK;
  zhandle_t *zh = handle;
  handle = nullptr;
  return zookeeper_close(zh);
}

Result Client::create(const std::string &path, const std::string &data, int mode, const ACL_vector *acl, int64_t ttl) {
  Result result;
  char createdPath[4096] = "";
  result.rc = zoo_create2_ttl(handle, path.c_str(), data.data(), data.size(), acl, mode, ttl, createdPath, sizeof createdPath, &result.stat);
  result.value = createdPath;
  return result;
}

int Client::erase(const std::string &path, int version) { return zoo_delete(handle, path.c_str(), version); }

Result Client::exists(const std::string &path, EventQueue *events) {
  Result result;
  result.rc = zoo_wexists(handle, path.c_str(), events ? onEvent : nullptr, events, &result.stat);
  return result;
}

Result Client::get(const std::string &path, EventQueue *events) {
  Result result;
  std::vector<char> data(2 << 20);
  int length = data.size();
  result.rc = zoo_wget(handle, path.c_str(), events ? onEvent : nullptr, events, data.data(), &length, &result.stat);
  if (result.rc == ZOK && length > 0) result.value.assign(data.data(), length);
  return result;
}

Result Client::set(const std::string &path, const std::string &data, int version) {
  Result result;
  result.rc = zoo_set2(handle, path.c_str(), data.data(), data.size(), version, &result.stat);
  return result;
}

Result Client::children(const std::string &path, EventQueue *events) {
  Result result;
  String_vector names{};
  result.rc = zoo_wget_children2(handle, path.c_str(), events ? onEvent : nullptr, events, &names, &result.stat);
  if (result.rc != ZOK) return result;
  result.names.assign(names.data, names.data + names.count);
  std::sort(result.names.begin(), result.names.end());
  deallocate_String_vector(&names);
  return result;
}

int Client::getAcl(const std::string &path, std::vector<AclEntry> &entries) {
  ACL_vector acl{};
  Stat stat;
  const int rc = zoo_get_acl(handle, path.c_str(), &acl, &stat);
  entries.clear();
  if (rc != ZOK) return rc;
  for (int i = 0; i < acl.count; i++) entries.push_back({acl.data[i].perms, acl.data[i].id.scheme, acl.data[i].id.id});
  deallocate_ACL_vector(&acl);
  return rc;
}

int Client::setAcl(const std::string &path, const ACL_vector *acl, int version) {
  return zoo_set_acl(handle, path.c_str(), version, acl);
}

int Client::addAuth(const std::string &scheme, const std::string &credentials) {
  Completion completion;
  const int rc = zoo_add_auth(handle, scheme.c_str(), credentials.data(), credentials.size(), onVoid, &completion);
  if (rc != ZOK) return rc;
  completion.latch.wait("zoo_add_auth response");
  return completion.result.rc;
}

Result Client::sync(const std::string &path) {
  Completion completion;
  const int rc = zoo_async(handle, path.c_str(), onString, &completion);
  if (rc != ZOK) return {rc, "", {}, {}};
  completion.latch.wait("zoo_async response");
  return completion.result;
}

void Client::deleteRecursive(const std::string &path) {
  for (const std::string &name : children(path).names) deleteRecursive(path + "/" + name);
  erase(path);
}
