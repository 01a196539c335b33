"""Returns each packet of a TUN device to the kernel after a delay: delayPackets.py <device> <milliseconds>

Prints a line once it is ready. When standard input closes, it delivers the remaining packets, prints the number of
delayed packets and exits.
"""
import collections
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000

device = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", sys.argv[1].encode(), IFF_TUN | IFF_NO_PI))
delay_seconds = int(sys.argv[2]) / 1000
print("ready", flush=True)
queue, inputs, count = collections.deque(), [device, sys.stdin], 0
while inputs or queue:
    readable, _, _ = select.select(inputs, [], [], max(0, queue[0][0] - time.monotonic()) if queue else None)
    if device in readable:
        packet = os.read(device, 65536)
        # The kernel sends IPv6 packets of its own to each new device.
        if packet[0] >> 4 == 4:
            queue.append((time.monotonic() + delay_seconds, packet))
            count += 1
    if sys.stdin in readable:
        inputs = []
    while queue and queue[0][0] <= time.monotonic():
        os.write(device, queue.popleft()[1])
print(count)
