"""Runs kazoo writers. See writerPool.ts for the commands and the output."""

import itertools
import logging
import os
import sys
import threading
import time

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException
from kazoo.protocol.states import EventType

batch_size, pause_ms = map(int, sys.argv[1:])
clients: dict[str, KazooClient] = {}
logging.basicConfig(level=logging.WARNING, format="%(asctime)s %(message)s")


def emit(path: str, event: str) -> None:
    os.write(1, f"{path} {event}\n".encode())


def write(path: str, timeout_ms: str, servers: str, mode: str = "") -> None:
    # By default, the delay between attempts keeps doubling, and would exceed the outage that is being measured.
    retry = {"max_tries": -1, "max_delay": 1}
    client = KazooClient(servers, timeout=int(timeout_ms) / 1000, randomize_hosts=False, connection_retry=retry)
    client.start(30)

    def on_state(state: str) -> None:
        if state != KazooState.CONNECTED and path in clients:
            emit(path, "disconnected")

    client.add_listener(on_state)
    clients[path] = client
    if mode:
        client.Lock(f"{path}/lock").acquire()
    if mode == "busy":
        threading.Thread(target=read_continuously, args=(client, path), daemon=True).start()
    for first in itertools.count(0, batch_size):
        if path not in clients:
            break
        numbers = [] if mode == "idle" else range(first, first + batch_size)
        results = [client.create_async(f"{path}/writes/{number}-", sequence=True) for number in numbers]
        for number, result in zip(numbers, results):
            try:
                emit(path, f"ok {number} {result.get()}")
            except KazooException as error:
                emit(path, f"failed {number} {type(error).__name__}")
        time.sleep(pause_ms / 1000)
    client.stop()
    client.close()
    emit(path, "closed")


def read_continuously(client: KazooClient, path: str) -> None:
    while path in clients:
        try:
            time.sleep(pause_ms / 1000)
            client.get(path)
            emit(path, "read")
        except KazooException as error:
            if path in clients:
                emit(path, f"readFailed {type(error).__name__}")


def watch(path: str, child: str) -> None:
    def create_watcher(kind: str):
        return lambda event: event.type != EventType.NONE and emit(path, f"fired {kind}")

    client = clients[path]
    client.get(f"{path}/watched", create_watcher("data"))
    client.get_children(f"{path}/watched", create_watcher("children"))
    client.exists(f"{path}/watched/{child}", create_watcher("exists"))
    emit(path, "watching")


for line in sys.stdin:
    command, *arguments = line.split()
    target = {"open": write, "watch": watch, "close": clients.pop}[command]
    threading.Thread(target=target, args=arguments, daemon=True).start()
