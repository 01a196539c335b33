"""Runs the scenarios whose names contain one of the filters (default: all): run.py [filter…]"""
import importlib
import logging
import os
import pathlib
import signal
import sys

from harness.runner import run
from harness.server import kill_all

# Silence kazoo's logs, because the scenarios cause connection losses on purpose.
logging.disable(logging.CRITICAL)
for file in sorted(pathlib.Path(__file__).with_name("scenarios").glob("*.py")):
    importlib.import_module("scenarios." + file.stem)
signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
exit_code = 130
try:
    exit_code = run(sys.argv[1:])
except SystemExit as exc:
    exit_code = exc.code
finally:
    kill_all()
    sys.stdout.flush()
    # Exit immediately so that the threads of a hung scenario cannot keep the process alive.
    os._exit(exit_code)
