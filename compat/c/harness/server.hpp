// A server under test: a zoo.cfg in a dedicated directory, and the process started by $ZK_LAUNCH.
#pragma once
#include <string>
#include <sys/types.h>

// Returns a free port below the ephemeral range, where a retrying client could connect to itself.
int freePort();

// Returns the response to a four-letter command, which is empty if the connection fails.
std::string fourLetterWord(int port, const std::string &word);

// Creates a unique directory inside the run's directory.
std::string newFolder(const std::string &prefix);

class Server {
public:
  // `lines` is appended to zoo.cfg, and `words` (-Dname=value) is passed to the launcher. A secure server
  // gets a second port.
  explicit Server(const std::string &lines = "", const std::string &words = "", bool secure = false);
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
  const std::string folder;
  std::string words;
  pid_t process = -1;
};

// Creates a server with mutual TLS on its second port and SASL DIGEST-MD5 users bob and ann.
Server *securedServer();

// Returns the path of a file in test/fixtures/tls.
std::string fixture(const std::string &name);
std::string contents(const std::string &file);
