// ACLs and authentication schemes.
#include "scenario.hpp"
#include <algorithm>

namespace {
using Entries = std::vector<AclEntry>;

// The library delays zoo_add_auth packets until the next ping. A short session timeout reduces the wait.
Options shortTimeoutOptions() {
  Options options;
  options.timeoutMs = 3000;
  return options;
}

// The SHA-1 hash of ann:secret, as stored in digest ACLs.
const AclEntry ann{ZOO_PERM_ALL, "digest", "ann:7RJfAeIvrl4zdj6sS2fXrQHDvHM="};

Registration digest("acl.digest", ServerKind::shared, [](Context &t) {
  Client &owner = t.connectWithRoot(shortTimeoutOptions()), &other = t.connect(shortTimeoutOptions());
  const Acl acl({ann});
  Entries entries;
  const std::string path = t.root + "/node";
  checkEqual(owner.create(path, "private", 0, acl.get()).rc, ZOK, "create");
  checkEqual(owner.get(path).rc, ZNOAUTH, "get without authentication");
  checkEqual(owner.addAuth("digest", "ann:secret"), ZOK, "zoo_add_auth");
  checkEqual(owner.get(path).value, "private", "get as the owner");
  checkEqual(owner.getAcl(path, entries), ZOK, "zoo_get_acl");
  checkEqual(entries, Entries{ann}, "stored ACL");
  checkEqual(other.addAuth("digest", "ann:wrong"), ZOK, "add auth with a wrong password");
  checkEqual(other.get(path).rc, ZNOAUTH, "get with a wrong password");
  checkEqual(owner.create(t.root + "/mine", "", 0, &ZOO_CREATOR_ALL_ACL).rc, ZOK, "create with the auth scheme");
  owner.getAcl(t.root + "/mine", entries);
  checkEqual(entries, Entries{ann}, "expanded auth ACL");
  checkEqual(t.connect().create(t.root + "/x", "", 0, &ZOO_CREATOR_ALL_ACL).rc, ZINVALIDACL, "create with the auth scheme while unauthenticated");
  // The library resends the credentials after reconnecting.
  Relay &relay = t.startRelay(t.server->port);
  Client &reconnecting = t.connectTo(relay.address(), shortTimeoutOptions());
  reconnecting.addAuth("digest", "ann:secret");
  relay.dropConnections();
  reconnecting.sessionEvents.waitFor([](const Event &event) { return event.state == ZOO_CONNECTING_STATE; }, "connection loss");
  reconnecting.waitForConnection();
  checkEqual(reconnecting.get(path).value, "private", "get after reconnect");
});

Registration ipWorld("acl.ip-world", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot();
  const std::vector<std::pair<AclEntry, int>> cases = {{{ZOO_PERM_ALL, "ip", "127.0.0.1"}, ZOK},
                                                      {{ZOO_PERM_READ, "ip", "127.0.0.0/8"}, ZOK},
                                                      {{ZOO_PERM_ALL, "ip", "10.1.2.3"}, ZNOAUTH},
                                                      {{ZOO_PERM_ALL, "ip", "10.0.0.0/8"}, ZNOAUTH},
                                                      {{ZOO_PERM_READ, "world", "anyone"}, ZOK},
                                                      {{ZOO_PERM_WRITE, "world", "anyone"}, ZNOAUTH}};
  for (const auto &[entry, rc] : cases) {
    const Acl acl({entry});
    const std::string created = client.create(t.root + "/n-", "x", ZOO_PERSISTENT_SEQUENTIAL, acl.get()).value;
    checkEqual(client.get(created).rc, rc, "get with " + toString(entry));
  }
  for (const AclEntry &entry : Entries{{31, "ip", "nonsense"}, {31, "ip", "127.0.0.1/64"}, {31, "world", "someone"}, {31, "nonsense", "x"}, {31, "digest", "no-colon"}}) {
    const Acl acl({entry});
    checkEqual(client.create(t.root + "/bad", "", 0, acl.get()).rc, ZINVALIDACL, "create with " + toString(entry));
  }
  const Acl empty({});
  checkEqual(client.create(t.root + "/bad", "", 0, empty.get()).rc, ZINVALIDACL, "create with an empty ACL");
  checkEqual(client.setAcl(t.root, empty.get()), ZINVALIDACL, "set an empty ACL");
});

Registration noauth("acl.noauth", ServerKind::shared, [](Context &t) {
  // Checks that each permission allows its operations and that no other permission does.
  Client &owner = t.connectWithRoot(shortTimeoutOptions()), &client = t.connect();
  owner.addAuth("digest", "ann:secret");
  const std::vector<std::pair<int, std::function<int(const std::string &)>>> operations = {
      {ZOO_PERM_READ, [&](const std::string &path) { return client.get(path).rc; }},
      {ZOO_PERM_READ, [&](const std::string &path) { return client.children(path).rc; }},
      {ZOO_PERM_READ, [&](const std::string &path) { return client.exists(path).rc; }},
      {ZOO_PERM_WRITE, [&](const std::string &path) { return client.set(path, "").rc; }},
      {ZOO_PERM_CREATE, [&](const std::string &path) { return client.create(path + "/new").rc; }},
      {ZOO_PERM_DELETE, [&](const std::string &path) { return client.erase(path + "/child"); }},
      {ZOO_PERM_ADMIN, [&](const std::string &path) { return client.setAcl(path, &ZOO_OPEN_ACL_UNSAFE); }}};
  for (const int granted : {ZOO_PERM_READ, ZOO_PERM_WRITE, ZOO_PERM_CREATE, ZOO_PERM_DELETE, ZOO_PERM_ADMIN})
    for (size_t n = 0; n < operations.size(); n++) {
      const std::string path = t.root + "/" + toString(granted) + "-" + toString(n);
      owner.create(path);
      owner.create(path + "/child");
      const Acl acl({ann, {granted, "world", "anyone"}});
      checkEqual(owner.setAcl(path, acl.get()), ZOK, "zoo_set_acl");
      checkEqual(operations[n].second(path), granted == operations[n].first ? ZOK : ZNOAUTH, "call " + toString(n) + " with permission " + toString(granted));
    }
  const std::string restricted = t.root + "/closed";
  Entries entries;
  const Acl acl({ann});
  owner.create(restricted, "", 0, acl.get());
  checkEqual(client.getAcl(restricted, entries), ZNOAUTH, "getACL without permission");
  checkEqual(client.create(restricted + "/child").rc, ZNOAUTH, "create child without permission");
  checkEqual(client.erase(restricted + "/missing"), ZNOAUTH, "delete missing child without permission");
  checkEqual(client.create(restricted + "/missing/child").rc, ZNONODE, "create under a missing parent");
  owner.create(restricted + "/child");
  checkEqual(client.create(restricted + "/child").rc, ZNOAUTH, "create existing child without permission");
  checkEqual(client.erase(restricted + "/child", 7), ZNOAUTH, "delete with a wrong version and no permission");
  checkEqual(client.set(restricted, "", 7).rc, ZNOAUTH, "set with a wrong version");
  checkEqual(owner.setAcl(restricted, &ZOO_READ_ACL_UNSAFE, 5), ZBADVERSION, "setACL with a wrong version");
  checkEqual(owner.setAcl(restricted, &ZOO_READ_ACL_UNSAFE, 0), ZOK, "setACL with the correct version");
  checkEqual(owner.setAcl(restricted, &ZOO_OPEN_ACL_UNSAFE), ZNOAUTH, "setACL after dropping ADMIN");
  // A reader without ADMIN can see the ACL entries, but not the password hashes.
  const Acl mixed({ann, {ZOO_PERM_READ, "world", "anyone"}});
  owner.create(t.root + "/mixed", "", 0, mixed.get());
  client.getAcl(t.root + "/mixed", entries);
  checkEqual(entries[0].id, "ann:x", "redacted digest ID");
});

Registration unknownScheme("auth.unknown-scheme", ServerKind::shared, [](Context &t) {
  Client &client = t.connect(shortTimeoutOptions());
  checkEqual(client.addAuth("nonsense", "a:b"), ZAUTHFAILED, "zoo_add_auth");
  checkEqual(client.sessionEvents.next("state").state, ZOO_AUTH_FAILED_STATE, "session state");
  checkEqual(client.exists("/").rc, ZINVALIDSTATE, "request after auth failure");
});

#ifdef HAVE_CYRUS_SASL_H
Registration sasl("auth.sasl", ServerKind::secure, [](Context &t) {
  Options bob, annOptions, wrongPassword;
  bob.saslUser = wrongPassword.saslUser = "bob";
  bob.saslPassword = "secret";
  wrongPassword.saslPassword = "wrong";
  annOptions.saslUser = "ann";
  annOptions.saslPassword = "word";
  Client &owner = t.connectWithRoot(bob);
  const Acl acl({{ZOO_PERM_ALL, "sasl", "bob"}});
  Entries entries;
  const std::string path = t.root + "/node";
  checkEqual(owner.create(path, "bob's", 0, acl.get()).rc, ZOK, "create");
  checkEqual(owner.get(path).value, "bob's", "get as bob");
  checkEqual(t.connect(annOptions).get(path).rc, ZNOAUTH, "get as ann");
  checkEqual(t.connect().get(path).rc, ZNOAUTH, "get as an anonymous client");
  owner.create(t.root + "/mine", "", 0, &ZOO_CREATOR_ALL_ACL);
  owner.getAcl(t.root + "/mine", entries);
  check(std::find(entries.begin(), entries.end(), AclEntry{ZOO_PERM_ALL, "sasl", "bob"}) != entries.end(), "auth ACL should expand to the SASL user: " + toString(entries));
  Client rejected(t.server->address(), wrongPassword);
  eventually([&] { return zoo_state(rejected.handle) == ZOO_AUTH_FAILED_STATE; }, "rejection of a wrong password");
  checkEqual(rejected.exists("/").rc, ZINVALIDSTATE, "request after auth failure");
  // The library authenticates again after reconnecting.
  Relay &relay = t.startRelay(t.server->port);
  Client &reconnecting = t.connectTo(relay.address(), bob);
  relay.dropConnections();
  reconnecting.sessionEvents.waitFor([](const Event &event) { return event.state == ZOO_CONNECTING_STATE; }, "connection loss");
  reconnecting.waitForConnection();
  checkEqual(reconnecting.get(path).value, "bob's", "get after reconnect");
});
#else
Registration sasl("auth.sasl", "the library was built without SASL: Cyrus SASL headers not found");
#endif

// Returns options for a client that presents this certificate and trusts this CA.
Options tlsOptions(const std::string &certificate, const std::string &ca = "ca") {
  Options options;
  options.certificates = fixturePath(ca + ".pem") + "," + fixturePath(certificate + ".pem") + "," + fixturePath(certificate + ".pem") + ",none";
  return options;
}

std::string secureAddress(Context &t) { return "127.0.0.1:" + std::to_string(t.server->securePort); }

// Asserts that a client makes several attempts and never connects.
void checkRejected(Context &t, const Options &options, const std::string &message) {
  Relay &relay = t.startRelay(t.server->securePort);
  Client client(relay.address(), options);
  eventually([&] { return relay.accepted() >= 3; }, message + ": third connection attempt");
  checkEqual(client.sessionEvents.size(), 0u, message + ": session events");
}

Registration tlsServer("tls.server", ServerKind::secure, [](Context &t) {
  Client &plain = t.connectWithRoot(), &client = t.connectTo(secureAddress(t), tlsOptions("client"));
  const std::string path = t.root + "/node", data(512000, 'x');
  checkEqual(client.create(path, data).rc, ZOK, "create with 500 KB of data");
  check(client.get(path).value == data && plain.get(path).value == data, "data should match over TLS and plaintext");
  EventQueue &events = t.newEventQueue();
  for (int n = 0; n < 50; n++) {
    // A watch event and a response are sent back to back. Both must arrive without delay.
    client.get(path, &events);
    checkEqual(client.set(path, "y").rc, ZOK, "set");
    checkEqual(events.next("event").type, ZOO_CHANGED_EVENT, "watch event over TLS");
  }
  checkRejected(t, tlsOptions("client", "stranger"), "untrusted server certificate");
});

Registration tlsClient("tls.client-cert", ServerKind::secure, [](Context &t) {
  Client &plain = t.connectWithRoot(), &client = t.connectTo(secureAddress(t), tlsOptions("client"));
  const std::string subjects = readFile(fixturePath("subjects.tsv"));
  const size_t pos = subjects.find("client\t") + 7;
  const AclEntry subject{ZOO_PERM_ALL, "x509", subjects.substr(pos, subjects.find('\n', pos) - pos)};
  Entries entries;
  client.create(t.root + "/mine", "x", 0, &ZOO_CREATOR_ALL_ACL);
  client.getAcl(t.root + "/mine", entries);
  check(std::find(entries.begin(), entries.end(), subject) != entries.end(), "ACL should contain the certificate subject: " + toString(entries));
  checkEqual(client.get(t.root + "/mine").value, "x", "get as the owner");
  checkEqual(plain.get(t.root + "/mine").rc, ZNOAUTH, "get as another client");
  checkRejected(t, tlsOptions("stranger"), "untrusted client certificate");
});

Registration sync("sync-whoami", ServerKind::shared, [](Context &t) {
  // The library has no whoAmI. Expanding an `auth` ACL reveals the same identities (see acl.digest).
  Client &client = t.connectWithRoot(), &other = t.connect();
  for (int n = 0; n < 30; n++) {
    client.set(t.root, std::to_string(n));
    checkEqual(other.sync(t.root).value, t.root, "zoo_async response");
    checkEqual(other.get(t.root).value, std::to_string(n), "data after sync");
  }
  checkEqual(other.sync("/nowhere").rc, ZOK, "sync on a missing znode");
});

Registration config("config-node", ServerKind::shared, [](Context &t) {
  Client &client = t.connect();
  char buffer[1000];
  int length = sizeof buffer;
  Stat stat;
  checkEqual(zoo_getconfig(client.handle, 0, buffer, &length, &stat), ZOK, "zoo_getconfig");
  checkEqual(length, 0, "config length on a standalone server");
  checkEqual(client.set("/zookeeper/config", "x").rc, ZNOAUTH, "set on the config znode");
  length = sizeof buffer;
  checkEqual(zoo_reconfig(client.handle, "server.2=127.0.0.1:2888:3888;2181", nullptr, nullptr, -1, buffer, &length, &stat), ZRECONFIGDISABLED, "zoo_reconfig");
});
} // namespace
