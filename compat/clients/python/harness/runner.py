"""The scenario registry and runner. Prints one line per scenario, then the totals."""
import faulthandler
import os
import shutil
import sys
import tempfile
import threading
import time
import traceback

from harness.context import Context, SharedServers
from harness.expect import CheckFailed

# Timeout in seconds, after which a scenario is considered hung.
SCENARIO_TIMEOUT = 75
scenarios = {}
skips = {}


def scenario(name):
    """Registers a function that takes a Context as the named scenario."""

    def register(func):
        scenarios[name] = func
        return func

    return register


def skip(name, reason):
    """Records why a scenario from the suites for other languages is skipped here."""
    skips[name] = reason


def run_scenario(func, context):
    """Runs one scenario and cleans up. Returns the failure reason, or None."""
    outcome = []

    def body():
        try:
            func(context)
            outcome.append(None)
        except CheckFailed as failure:
            outcome.append(str(failure))
        except BaseException as error:
            last_frame = traceback.extract_tb(error.__traceback__)[-1]
            frames = [f for f in traceback.extract_tb(error.__traceback__) if "scenarios" in f.filename] or [last_frame]
            outcome.append("%r at %s:%s" % (error, os.path.basename(frames[-1].filename), frames[-1].lineno))

    thread = threading.Thread(target=body, daemon=True)
    thread.start()
    thread.join(SCENARIO_TIMEOUT)
    if not outcome:
        faulthandler.dump_traceback(file=sys.stderr)
        outcome.append("timed out after %s s" % SCENARIO_TIMEOUT)
    context.close()
    return outcome[0]


def run(filters):
    """Runs the scenarios that match the filters and returns the exit code."""
    directory = tempfile.mkdtemp(prefix="zabra-python-")
    tempfile.tempdir = directory
    passed = failed = 0
    shared = SharedServers()
    for name in sorted({**scenarios, **skips}):
        if filters and not any(pattern in name for pattern in filters):
            continue
        if name in skips:
            print("skip %s: %s" % (name, skips[name]))
            continue
        start = time.monotonic()
        reason = run_scenario(scenarios[name], Context(name, shared))
        elapsed_ms = round((time.monotonic() - start) * 1000)
        print("ok %s %d" % (name, elapsed_ms) if reason is None else "FAIL %s %d: %s" % (name, elapsed_ms, " ".join(reason.split())))
        passed, failed = (passed + 1, failed) if reason is None else (passed, failed + 1)
    shared.close()
    if failed:
        print("server directories saved in %s" % directory, file=sys.stderr)
    else:
        shutil.rmtree(directory, ignore_errors=True)
    print("%d passed, %d failed" % (passed, failed))
    return 1 if failed or not passed else 0
