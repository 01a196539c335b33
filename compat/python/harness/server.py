"""A server under test: a zoo.cfg in a dedicated directory, and the process started by $ZK_LAUNCH."""
import os
import pathlib
import random
import signal
import socket
import subprocess
import tempfile
import time

LAUNCH = os.environ.get("ZK_LAUNCH", "")
BASE = """tickTime=500
minSessionTimeout=1000
maxSessionTimeout=60000
maxClientCnxns=0
clientPortAddress=127.0.0.1
admin.enableServer=false
4lw.commands.whitelist=*
"""
# Running servers, which are killed however the run ends.
running = set()


def free_port():
    """Returns a free port below the ephemeral range, where a retrying client could connect to itself."""
    for _ in range(200):
        port = random.randrange(12000, 30000)
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind(("127.0.0.1", port))
                return port
            except OSError:
                pass
    raise RuntimeError("no free port")


def four_letter_word(port, word):
    """Returns the response to a four-letter command, which is empty if the connection fails."""
    try:
        with socket.create_connection(("127.0.0.1", port), 5) as connection:
            connection.sendall(word)
            parts = []
            while part := connection.recv(65536):
                parts.append(part)
            return b"".join(parts)
    except OSError:
        return b""


class Server:
    """A restartable server that keeps its data directory. A secure server gets a second port."""

    def __init__(self, lines="", words="", secure=False):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="server-"))
        self.words = words
        self.port = free_port()
        self.secure_port = free_port() if secure else None
        text = BASE + "dataDir=%s\nclientPort=%s\n" % (self.folder / "data", self.port) + lines
        if secure:
            text += "secureClientPort=%s\nsecureClientPortAddress=127.0.0.1\n" % self.secure_port
        self.config = self.folder / "zoo.cfg"
        self.config.write_text(text)
        self.process = None

    @property
    def address(self):
        return "127.0.0.1:%s" % self.port

    def start(self):
        """Starts the process and waits until it serves requests."""
        environment = dict(os.environ)
        environment["ZK_PROPS"] = (environment.get("ZK_PROPS", "") + " " + self.words).strip()
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                [LAUNCH, str(self.config)], stdout=log, stderr=log, stdin=subprocess.DEVNULL, env=environment
            )
        running.add(self)
        end = time.monotonic() + 90
        while time.monotonic() < end and self.process.poll() is None:
            if b"\nMode: " in four_letter_word(self.port, b"srvr"):
                return self
            time.sleep(0.05)
        self.end(signal.SIGKILL)
        raise RuntimeError("the server did not start: " + (self.folder / "log").read_text()[-2000:])

    def end(self, signum):
        """Sends the signal and waits for the process to exit."""
        if self.process is not None:
            self.process.send_signal(signum)
            self.process.wait(30)
            self.process = None
            running.discard(self)

    def kill(self):
        """Kills the server to simulate a crash."""
        self.end(signal.SIGKILL)

    def stop(self):
        """Stops the server gracefully."""
        self.end(signal.SIGTERM)


def kill_all():
    """Kills all running servers."""
    for server in list(running):
        server.kill()
