"""Holds a kazoo lock while a second client waits for it. See check.ts for arguments and output."""

import logging
import sys
import threading
import time

from kazoo.client import KazooClient, KazooState

holder_host, contender_host, path, timeout_ms, mode = sys.argv[1:]
logging.disable(logging.CRITICAL)


def emit(event):
    sys.stdout.write(event + "\n")
    sys.stdout.flush()


def read_loop():
    while True:
        try:
            holder.exists(path)
        except Exception:
            return
        time.sleep(0.05)


holder = KazooClient(holder_host, timeout=int(timeout_ms) / 1000)
holder.start()
holder.Lock(path).acquire()
holder.add_listener(lambda state: emit("resumed" if state == KazooState.CONNECTED else "suspended"))
if mode == "reads":
    threading.Thread(target=read_loop, daemon=True).start()
contender = KazooClient(contender_host, timeout=30, connection_retry={"max_tries": -1, "max_delay": 0.2})
contender.start()
emit("ready")
lock = contender.Lock(path)
while True:
    try:
        if lock.acquire():
            break
    except Exception:
        time.sleep(0.1)
emit("taken")
sys.stdin.read()
