"""Imitates a container's CPU limit: a process is stopped once it has used its quota of a 100 ms period.

  limitCpu.py <millicores> <pid>...

Runs until its standard input is closed, and then prints how often it stopped a process. Unlike a cgroup, this
needs no privileges. A process can overrun its quota between two checks, which is deducted from later periods.
"""
import os
import select
import signal
import sys
import time

PERIOD_SECONDS = 0.1
CHECK_INTERVAL_SECONDS = 0.005


def get_cpu_seconds(pid):
    # The clock ID that clock_getcpuclockid(3) returns, which Python does not expose.
    return time.clock_gettime(~pid << 3 | 2)


quota_seconds = int(sys.argv[1]) / 1000 * PERIOD_SECONDS
allowed_seconds = {pid: get_cpu_seconds(pid) + quota_seconds for pid in map(int, sys.argv[2:])}
stopped_pids, stop_count, period_start = set(), 0, time.monotonic()
try:
    while not select.select([sys.stdin], [], [], CHECK_INTERVAL_SECONDS)[0]:
        period_count = (time.monotonic() - period_start) // PERIOD_SECONDS
        period_start += period_count * PERIOD_SECONDS
        for pid, allowed in allowed_seconds.items():
            used = get_cpu_seconds(pid)
            allowed_seconds[pid] = min(allowed + period_count * quota_seconds, used + quota_seconds)
            is_throttled = used >= allowed_seconds[pid]
            if is_throttled != (pid in stopped_pids):
                os.kill(pid, signal.SIGSTOP if is_throttled else signal.SIGCONT)
                stopped_pids ^= {pid}
                stop_count += is_throttled
finally:
    for pid in stopped_pids:
        os.kill(pid, signal.SIGCONT)
print(stop_count)
