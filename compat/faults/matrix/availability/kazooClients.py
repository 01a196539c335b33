"""Runs kazoo clients. realClients.ts describes the arguments and the output."""
import itertools
import logging
import os
import random
import sys
import threading
import time

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException


def get_time_ms():
    return time.monotonic_ns() // 1_000_000


def run(name, activity, timeout_ms, servers):
    # By default, the delay between attempts keeps doubling, and would exceed the outage that is being measured.
    client = KazooClient(servers, timeout=int(timeout_ms) / 1000, randomize_hosts=False, logger=logging.getLogger(name),
                         connection_retry={"max_tries": -1, "max_delay": 1})

    def on_state_change(state):
        if state != KazooState.CONNECTED:
            os.write(1, f"{name} disconnected\n".encode())

    client.add_listener(on_state_change)
    client.start_async()
    owner_id = None
    for step in itertools.count():
        time.sleep(int(sys.argv[1]) / 1000 * (0.5 + random.random()))
        session_id, _ = client.client_id or (None, None)
        if session_id is None:
            continue
        start_ms, data = get_time_ms(), b"entry %d" % step
        try:
            if session_id != owner_id:
                client.create(f"/owners/{name}", data, ephemeral=True, sequence=True)
                owner_id = session_id
            if activity == "reading":
                client.get("/register")
            elif activity == "writing" and step % 4 == 0:
                client.create("/entries/e", data, sequence=True)
            elif activity == "writing":
                client.set("/register", data)
            os.write(1, f"{name} {session_id} {start_ms} {get_time_ms()}\n".encode())
        except KazooException as error:
            client.logger.warning(repr(error))


logging.basicConfig(level=logging.INFO, format="%(asctime)s %(name)s %(message)s")
threads = [threading.Thread(target=run, args=argument.split()) for argument in sys.argv[2:]]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
