"""Relays connections to loopback ports as a slow network would, and stops reading replies on request.

The loopback interface buffers megabytes for each connection, so a server never notices a slow reader. A small
receive buffer and segment size prevent that, and Node can set neither.

Usage: relay.py PORT...
Prints a JSON list with the relay's port for each PORT. Then executes and echoes the input lines "stall" and
"resume", and exits at the end of its input.
"""
import json
import socket
import sys
import threading

CHUNK_BYTES = 16384
can_read = threading.Event()
can_read.set()


def forward(source, target, gate):
    try:
        while chunk := source.recv(CHUNK_BYTES):
            if gate is not None:
                gate.wait()
            target.sendall(chunk)
    except OSError:
        pass
    try:
        target.shutdown(socket.SHUT_RDWR)
    except OSError:
        pass


def relay(client, port):
    with client, socket.socket() as server:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 8192)
        server.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1000)
        for sock in (client, server):
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if server.connect_ex(("127.0.0.1", port)) == 0:
            requests = start_thread(forward, client, server, None)
            forward(server, client, can_read)
            requests.join()


def accept(listener, port):
    while True:
        start_thread(relay, listener.accept()[0], port)


def start_thread(function, *args):
    thread = threading.Thread(target=function, args=args, daemon=True)
    thread.start()
    return thread


def listen(port):
    listener = socket.create_server(("127.0.0.1", 0))
    start_thread(accept, listener, port)
    return listener.getsockname()[1]


print(json.dumps([listen(int(port)) for port in sys.argv[1:]]), flush=True)
for line in sys.stdin:
    {"stall": can_read.clear, "resume": can_read.set}[line.strip()]()
    print(line.strip(), flush=True)
