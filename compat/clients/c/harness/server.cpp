#include "server.hpp"
#include "expect.hpp"
#include <arpa/inet.h>
#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <fstream>
#include <mutex>
#include <random>
#include <set>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

namespace {
const char baseConfig[] = "tickTime=500\nminSessionTimeout=1000\nmaxSessionTimeout=60000\nmaxClientCnxns=0\n"
                    "clientPortAddress=127.0.0.1\nadmin.enableServer=false\n4lw.commands.whitelist=*\n"
                    "extendedTypesEnabled=true\n";

sockaddr_in loopbackAddress(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}
} // namespace

int findFreePort() {
  // A port stays free until its server has started, so it must not be returned twice.
  static std::set<int> allocatedPorts;
  static std::mutex mutex;
  const std::lock_guard<std::mutex> lock(mutex);
  std::random_device random;
  for (int attempt = 0; attempt < 200; attempt++) {
    const int port = 12000 + random() % 18000, enable = 1;
    const sockaddr_in address = loopbackAddress(port);
    const int probe = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &enable, sizeof enable);
    const bool isFree = bind(probe, reinterpret_cast<const sockaddr *>(&address), sizeof address) == 0;
    close(probe);
    if (isFree && allocatedPorts.insert(port).second) return port;
  }
  throw AssertionFailure("no free port");
}

std::string sendFourLetterWord(int port, const std::string &command) {
  const sockaddr_in address = loopbackAddress(port);
  const int connection = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const timeval timeout{5, 0};
  setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  std::string response;
  if (connect(connection, reinterpret_cast<const sockaddr *>(&address), sizeof address) == 0 &&
      send(connection, command.data(), command.size(), MSG_NOSIGNAL) == static_cast<ssize_t>(command.size())) {
    char buffer[65536];
    ssize_t count;
    while ((count = recv(connection, buffer, sizeof buffer, 0)) > 0) response.append(buffer, count);
  }
  close(connection);
  return response;
}

std::string makeTempDir(const std::string &prefix) {
  std::string dir = std::string(getenv("SUITE_DIR")) + "/" + prefix + "XXXXXX";
  check(mkdtemp(&dir[0]) != nullptr, "cannot create " + dir);
  return dir;
}

Server::Server(const std::string &extraConfig, const std::string &properties, bool isSecure)
    : port(findFreePort()), securePort(isSecure ? findFreePort() : 0), dir(makeTempDir("server-")), properties(properties) {
  std::ofstream file(dir + "/zoo.cfg");
  file << baseConfig << "dataDir=" << dir << "/data\nclientPort=" << port << "\n" << extraConfig;
  if (isSecure) file << "secureClientPort=" << securePort << "\nsecureClientPortAddress=127.0.0.1\n";
}

Server::~Server() { kill(); }

std::string Server::address() const { return "127.0.0.1:" + std::to_string(port); }

void Server::launch() {
  // Prepare everything first: a multithreaded process may only make async-signal-safe calls between fork and
  // exec.
  const std::string config = dir + "/zoo.cfg", log = dir + "/log";
  const char *launcher = getenv("ZK_LAUNCH"), *inherited = getenv("ZK_PROPS");
  const std::string propsEnv = "ZK_PROPS=" + std::string(inherited ? inherited : "") + " " + properties;
  std::vector<char *> environment;
  for (char **entry = environ; *entry; entry++)
    if (std::string(*entry).rfind("ZK_PROPS=", 0) != 0) environment.push_back(*entry);
  environment.push_back(const_cast<char *>(propsEnv.c_str()));
  environment.push_back(nullptr);
  const pid_t parent = getpid();
  pid = fork();
  if (pid != 0) return;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);
  const int out = open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0644), in = open("/dev/null", O_RDONLY);
  dup2(in, 0);
  dup2(out, 1);
  dup2(out, 2);
  for (int fd = 3; fd < 1024; fd++) close(fd);
  char *const arguments[] = {const_cast<char *>(launcher), const_cast<char *>(config.c_str()), nullptr};
  execve(launcher, arguments, environment.data());
  _exit(127);
}

void Server::start() {
  launch();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(90);
  while (std::chrono::steady_clock::now() < deadline && waitpid(pid, nullptr, WNOHANG) == 0) {
    if (sendFourLetterWord(port, "srvr").find("\nMode: ") != std::string::npos) return;
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  kill();
  throw AssertionFailure("the server did not start, see " + dir + "/log");
}

void Server::kill() {
  if (pid <= 0) return;
  ::kill(pid, SIGKILL);
  waitpid(pid, nullptr, 0);
  pid = -1;
}

std::string fixturePath(const std::string &name) { return std::string(getenv("SUITE_FIXTURES")) + "/" + name; }

std::string readFile(const std::string &file) {
  std::ifstream stream(file);
  std::stringstream text;
  text << stream.rdbuf();
  return text.str();
}

Server *newSecureServer() {
  const std::string jaas = makeTempDir("jaas-") + "/jaas.conf";
  std::ofstream(jaas) << "Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob=\"secret\" user_ann=\"word\"; };\n";
  std::string password = readFile(fixturePath("password.txt"));
  password.erase(password.find_last_not_of("\n") + 1);
  const std::string config = "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n"
                            "ssl.keyStore.location=" + fixturePath("server.jks") + "\nssl.keyStore.password=" + password +
                            "\nssl.trustStore.location=" + fixturePath("trust.jks") + "\nssl.trustStore.password=" + password +
                            "\nfips-mode=false\nauthProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n"
                            "authProvider.2=org.apache.zookeeper.server.auth.X509AuthenticationProvider\n";
  return new Server(config, "-Djava.security.auth.login.config=" + jaas, true);
}
