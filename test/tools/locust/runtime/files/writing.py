"""Writes to a socket under a lease, which holds a new write back and lets one that has begun finish."""

import math
import select
import socket

import gevent
import locust  # noqa: F401
from loadswarm_locust.lease import Lease

lease = Lease(lambda _: True, lambda: None)
lease.install()
ours, theirs = socket.socketpair()


def received(size):
    data = b""
    with gevent.Timeout(20):
        while len(data) < size:
            data += theirs.recv(1 << 20)
    return data


for data in (b"short", bytearray(b"short"), bytes(range(256)) * 20_000):
    lease.renew(-math.inf)
    writer = gevent.spawn(ours.sendall, data)
    gevent.sleep(0.01)
    assert lease.waiting == {writer}
    assert not select.select([theirs], [], [], 0)[0]
    lease.renew(math.inf)
    first = theirs.recv(1)
    lease.renew(-math.inf)
    assert first + received(len(data) - 1) == data
    assert writer.get() is None
    assert not select.select([theirs], [], [], 0)[0]
