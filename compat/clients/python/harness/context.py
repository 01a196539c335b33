"""Per-scenario resources: servers, clients, and a root znode. Closed when the scenario ends."""
import threading

from kazoo.client import KazooClient

from harness.expect import WAIT_TIMEOUT
from harness.relay import Relay
from harness.secured import create_secure_server
from harness.server import Server


class SharedServers:
    """Servers shared between scenarios, started on first use."""

    def __init__(self):
        self.servers = {}

    def get(self, name, factory):
        if name not in self.servers:
            self.servers[name] = factory().start()
        return self.servers[name]

    def close(self):
        for server in self.servers.values():
            server.kill()


class Context:
    """The resources of one scenario."""

    def __init__(self, name, shared):
        self.root = "/" + name.replace(".", "-")
        self.shared = shared
        self.clients = []
        self.servers = []
        self.relays = []
        self.threads = []

    @property
    def server(self):
        """The shared server."""
        return self.shared.get("shared", Server)

    @property
    def secure_server(self):
        """The shared server with TLS and SASL."""
        return self.shared.get("secure", create_secure_server)

    def start_server(self, extra_config=""):
        """Starts a dedicated server for this scenario."""
        server = Server(extra_config)
        self.servers.append(server)
        return server.start()

    def relay(self, server=None):
        """Returns a fault-injecting proxy for the server."""
        relay = Relay((server or self.server).port)
        self.relays.append(relay)
        return relay

    def create_client(self, address=None, **options):
        """Returns an unstarted client. Retry delays are short, so scenarios wait only for the server."""
        options.setdefault("timeout", 20)
        options.setdefault("connection_retry", dict(max_tries=-1, delay=0.05, backoff=1.3, max_delay=0.5))
        options.setdefault("command_retry", dict(max_tries=-1, delay=0.05, backoff=1.3, max_delay=0.5))
        client = KazooClient(hosts=address or self.server.address, **options)
        self.clients.append(client)
        return client

    def client(self, address=None, **options):
        """Returns a started client."""
        client = self.create_client(address, **options)
        client.start(WAIT_TIMEOUT)
        return client

    def client_with_root(self, address=None, **options):
        """Returns a started client after creating the scenario's root znode."""
        client = self.client(address, **options)
        client.ensure_path(self.root)
        return client

    def spawn(self, func, *args):
        """Runs a function in a thread. join_all waits for it and re-raises its exception."""
        job = Job(func, args)
        self.threads.append(job)
        return job

    def join_all(self):
        for job in self.threads:
            job.result()
        self.threads = []

    def close(self):
        """Releases all resources. Thaws the relays first, or clients would block while closing."""
        for relay in self.relays:
            relay.thaw()
        for client in self.clients:
            close_quietly(client)
        for relay in self.relays:
            relay.close()
        for server in self.servers:
            server.kill()


class Job:
    """A thread with a result."""

    def __init__(self, func, args):
        self.value = None
        self.error = None
        self.thread = threading.Thread(target=self._run, args=(func, args), daemon=True)
        self.thread.start()

    def _run(self, func, args):
        try:
            self.value = func(*args)
        except BaseException as error:
            self.error = error

    def result(self):
        self.thread.join(WAIT_TIMEOUT)
        if self.thread.is_alive():
            raise TimeoutError("thread did not finish within %s s" % WAIT_TIMEOUT)
        if self.error is not None:
            raise self.error
        return self.value


def close_quietly(client):
    """Closes a client regardless of its state."""
    try:
        client.stop()
        client.close()
    except Exception:
        pass
