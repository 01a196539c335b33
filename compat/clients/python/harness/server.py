"""A server under test: a zoo.cfg in a dedicated directory, and the process started by $ZK_LAUNCH."""
import os
import pathlib
import random
import signal
import socket
import subprocess
import tempfile
import time

LAUNCHER = os.environ.get("ZK_LAUNCH", "")
BASE_CONFIG = """tickTime=500
minSessionTimeout=1000
maxSessionTimeout=60000
maxClientCnxns=0
clientPortAddress=127.0.0.1
admin.enableServer=false
4lw.commands.whitelist=*
"""
# Running servers, which are killed however the run ends.
running_servers = set()
# The results of find_free_port, because a port stays free until its server has started.
allocated_ports = set()


def find_free_port():
    """Returns a free port below the ephemeral range, where a retrying client could connect to itself."""
    for _ in range(200):
        port = random.randrange(12000, 30000)
        if port in allocated_ports:
            continue
        allocated_ports.add(port)
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind(("127.0.0.1", port))
                return port
            except OSError:
                pass
    raise RuntimeError("no free port")


def send_four_letter_word(port, command):
    """Returns the response to a four-letter command, which is empty if the connection fails."""
    try:
        with socket.create_connection(("127.0.0.1", port), 5) as connection:
            connection.sendall(command)
            chunks = []
            while chunk := connection.recv(65536):
                chunks.append(chunk)
            return b"".join(chunks)
    except OSError:
        return b""


class Server:
    """A restartable server that keeps its data directory. A secure server gets a second port."""

    def __init__(self, extra_config="", properties="", secure=False):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="server-"))
        self.properties = properties
        self.port = find_free_port()
        self.secure_port = find_free_port() if secure else None
        text = BASE_CONFIG + "dataDir=%s\nclientPort=%s\n" % (self.directory / "data", self.port) + extra_config
        if secure:
            text += "secureClientPort=%s\nsecureClientPortAddress=127.0.0.1\n" % self.secure_port
        self.config = self.directory / "zoo.cfg"
        self.config.write_text(text)
        self.process = None

    @property
    def address(self):
        return "127.0.0.1:%s" % self.port

    def start(self):
        """Starts the process and waits until it serves requests."""
        environment = dict(os.environ)
        environment["ZK_PROPS"] = (environment.get("ZK_PROPS", "") + " " + self.properties).strip()
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen(
                [LAUNCHER, str(self.config)], stdout=log, stderr=log, stdin=subprocess.DEVNULL, env=environment
            )
        running_servers.add(self)
        deadline = time.monotonic() + 90
        while time.monotonic() < deadline and self.process.poll() is None:
            if b"\nMode: " in send_four_letter_word(self.port, b"srvr"):
                return self
            time.sleep(0.05)
        self._terminate(signal.SIGKILL)
        raise RuntimeError("the server did not start: " + (self.directory / "log").read_text()[-2000:])

    def _terminate(self, signum):
        """Sends the signal and waits for the process to exit."""
        if self.process is not None:
            self.process.send_signal(signum)
            self.process.wait(30)
            self.process = None
            running_servers.discard(self)

    def kill(self):
        """Kills the server to simulate a crash."""
        self._terminate(signal.SIGKILL)

    def stop(self):
        """Stops the server gracefully."""
        self._terminate(signal.SIGTERM)


def kill_all():
    """Kills all running servers."""
    for server in list(running_servers):
        server.kill()
