"""A proxy that counts the bytes of both directions, and breaks connections."""

import contextlib
import select
import socket
import threading
from collections.abc import Iterable
from pathlib import Path


class Line:
    def __init__(self, to: Path | int, limit: int | None = None, breaks: Iterable[int] = ()) -> None:
        """Leads from a free port of loopback to a Unix socket, or to another port.

        Each connection ends after `limit` bytes. A connection also ends when the bytes of all pass one of `breaks`.
        """
        self.to = to
        self.limit = limit
        self.breaks = sorted(breaks)
        self.connections = 0
        self.bytes = 0
        self.is_up = True
        self.ends: set[socket.socket] = set()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port: int = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.carry, args=[self.listener.accept()[0]], daemon=True).start()

    def carry(self, near: socket.socket) -> None:
        self.connections += 1
        carried = 0
        family = socket.AF_UNIX if isinstance(self.to, Path) else socket.AF_INET
        self.ends.add(near)
        with contextlib.suppress(OSError), near, socket.socket(family) as far:
            if not self.is_up:
                return
            far.connect(str(self.to) if isinstance(self.to, Path) else ("127.0.0.1", self.to))
            for end in (near, far) if family == socket.AF_INET else (near,):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            waiting = {near: b"", far: b""}
            while (room := min(self.limit - carried, 1 << 16) if self.limit else 1 << 16) > 0:
                # An end that does not read must not keep the other direction from flowing.
                sources = [one for one, other in ((near, far), (far, near)) if not waiting[other]]
                readable, writable, _ = select.select(sources, [end for end in waiting if waiting[end]], [])
                for end in writable[:1]:
                    sent = end.send(waiting[end][:room], socket.MSG_DONTWAIT)
                    waiting[end] = waiting[end][sent:]
                    carried += sent
                    self.bytes += sent
                for end in readable:
                    if not (data := end.recv(room)):
                        return
                    if self.breaks and self.bytes + len(data) > self.breaks[0]:
                        del self.breaks[0]
                        # The lost bytes were sent, so they count.
                        self.bytes += len(data)
                        return
                    waiting[far if end is near else near] = data

    def cut(self) -> None:
        """Ends all connections, and each new one until `mend`."""
        self.is_up = False
        while self.ends:
            with contextlib.suppress(OSError):
                self.ends.pop().shutdown(socket.SHUT_RDWR)

    def mend(self) -> None:
        self.is_up = True

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
