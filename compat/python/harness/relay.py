"""A TCP proxy that injects network faults between client and server."""
import socket
import threading

from harness.server import free_port


class Relay:
    """Forwards bytes in both directions. `freeze` withholds them, and `cut` closes all connections."""

    def __init__(self, port):
        self.target = port
        self.listener = socket.create_server(("127.0.0.1", free_port()))
        self.port = self.listener.getsockname()[1]
        self.flowing = threading.Event()
        self.flowing.set()
        self.lock = threading.Lock()
        self.sockets = set()
        self.closed = False
        threading.Thread(target=self._accept, daemon=True).start()

    @property
    def address(self):
        return "127.0.0.1:%s" % self.port

    def freeze(self):
        """Stops forwarding but keeps connections open, so neither side sees an error."""
        self.flowing.clear()

    def thaw(self):
        """Closes existing connections, discarding withheld bytes, and resumes forwarding for new ones."""
        self.cut()
        self.flowing.set()

    def cut(self):
        """Closes all connections. New connections are still accepted."""
        with self.lock:
            sockets, self.sockets = self.sockets, set()
        for one in sockets:
            try:
                one.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass
            one.close()

    def close(self):
        self.closed = True
        self.listener.close()
        self.cut()
        self.flowing.set()

    def _accept(self):
        while True:
            try:
                near, _ = self.listener.accept()
            except OSError:
                return
            try:
                far = socket.create_connection(("127.0.0.1", self.target), 5)
            except OSError:
                near.close()
                continue
            with self.lock:
                self.sockets |= {near, far}
            for source, sink in ((near, far), (far, near)):
                threading.Thread(target=self._pump, args=(source, sink), daemon=True).start()

    def _pump(self, source, sink):
        try:
            source.settimeout(None)
            while data := source.recv(65536):
                self.flowing.wait()
                sink.sendall(data)
        except OSError:
            pass
        for one in (source, sink):
            try:
                one.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass
            one.close()
