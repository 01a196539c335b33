"""Imitates a container's CPU limit: a process is stopped once it has used its quota of a 100 ms period.

  limitCpu.py <millicores> <pid>...

Runs until its standard input is closed, and then prints how often it stopped a process, and the longest stop in
ms. Unlike a cgroup, this needs no privileges. A process can overrun its quota between two checks, which is
deducted from later periods.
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


def resume(pid):
    os.kill(pid, signal.SIGCONT)
    stop_durations.append(time.monotonic() - stop_times.pop(pid))


quota_seconds = int(sys.argv[1]) / 1000 * PERIOD_SECONDS
allowed_seconds = {pid: get_cpu_seconds(pid) + quota_seconds for pid in map(int, sys.argv[2:])}
stop_times, stop_durations, period_start = {}, [], time.monotonic()
try:
    while not select.select([sys.stdin], [], [], CHECK_INTERVAL_SECONDS)[0]:
        period_count = (time.monotonic() - period_start) // PERIOD_SECONDS
        period_start += period_count * PERIOD_SECONDS
        for pid, allowed in allowed_seconds.items():
            used = get_cpu_seconds(pid)
            allowed_seconds[pid] = min(allowed + period_count * quota_seconds, used + quota_seconds)
            is_throttled = used >= allowed_seconds[pid]
            if is_throttled and pid not in stop_times:
                os.kill(pid, signal.SIGSTOP)
                stop_times[pid] = time.monotonic()
            elif not is_throttled and pid in stop_times:
                resume(pid)
finally:
    for pid in list(stop_times):
        resume(pid)
print(len(stop_durations), round(1000 * max(stop_durations, default=0)))
