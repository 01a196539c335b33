"""A TCP proxy that injects network faults between client and server."""
import socket
import threading

from harness.server import find_free_port


class Relay:
    """Forwards bytes in both directions, and can withhold them or drop all connections."""

    def __init__(self, port):
        self.target_port = port
        self.listener = socket.create_server(("127.0.0.1", find_free_port()))
        self.port = self.listener.getsockname()[1]
        self.forwarding = threading.Event()
        self.forwarding.set()
        self.lock = threading.Lock()
        self.sockets = set()
        self.closed = False
        threading.Thread(target=self._accept, daemon=True).start()

    @property
    def address(self):
        return "127.0.0.1:%s" % self.port

    def freeze(self):
        """Stops forwarding but keeps connections open, so neither side sees an error."""
        self.forwarding.clear()

    def thaw(self):
        """Closes existing connections, discarding withheld bytes, and resumes forwarding for new ones."""
        self.drop_connections()
        self.forwarding.set()

    def drop_connections(self):
        """Closes all connections. New connections are still accepted."""
        with self.lock:
            sockets, self.sockets = self.sockets, set()
        for sock in sockets:
            try:
                sock.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass
            sock.close()

    def close(self):
        self.closed = True
        self.listener.close()
        self.drop_connections()
        self.forwarding.set()

    def _accept(self):
        while True:
            try:
                downstream, _ = self.listener.accept()
            except OSError:
                return
            try:
                upstream = socket.create_connection(("127.0.0.1", self.target_port), 5)
            except OSError:
                downstream.close()
                continue
            with self.lock:
                self.sockets |= {downstream, upstream}
            for source, sink in ((downstream, upstream), (upstream, downstream)):
                threading.Thread(target=self._pump, args=(source, sink), daemon=True).start()

    def _pump(self, source, sink):
        try:
            source.settimeout(None)
            while data := source.recv(65536):
                self.forwarding.wait()
                sink.sendall(data)
        except OSError:
            pass
        for sock in (source, sink):
            try:
                sock.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass
            sock.close()
