// A server under test: a zoo.cfg in a dedicated directory, and the process started by $ZK_LAUNCH.
#pragma once
#include <string>
#include <sys/types.h>

// Returns a free port below the ephemeral range, where a retrying client could connect to itself.
int findFreePort();

// Returns the response to a four-letter command, which is empty if the connection fails.
std::string sendFourLetterWord(int port, const std::string &command);

// Creates a unique directory inside the run's directory.
std::string makeTempDir(const std::string &prefix);

class Server {
public:
  // `extraConfig` is appended to zoo.cfg, and `properties` (-Dname=value) is passed to the launcher. A secure
  // server gets a second port.
  explicit Server(const std::string &extraConfig = "", const std::string &properties = "", bool isSecure = false);
  Server(const Server &) = delete;
  ~Server();
  // Starts the process and waits until it serves requests. It is killed when the calling thread exits.
  void start();
  // Kills the process to simulate a crash. The server can be restarted on the same data directory.
  void kill();

  std::string address() const;
  const int port;
  const int securePort;

private:
  void launch();
  const std::string dir;
  std::string properties;
  pid_t pid = -1;
};

// Creates a server with mutual TLS on its second port and SASL DIGEST-MD5 users bob and ann.
Server *newSecureServer();

// Returns the path of a file in test/fixtures/tls.
std::string fixturePath(const std::string &name);
std::string readFile(const std::string &file);
