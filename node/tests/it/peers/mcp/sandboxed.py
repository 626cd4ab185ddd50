"""A server whose tools use files and sockets, and report "ok" or the name of the error. Usage: sandboxed.py"""

import os
import socket
from collections.abc import Callable
from pathlib import Path

from mcp.server.mcpserver import MCPServer

server = MCPServer("sandboxed")


def outcome(action: Callable[[], object]) -> str:
    try:
        action()
    except OSError as error:
        return type(error).__name__
    return "ok"


@server.tool()
def read(target: str) -> str:
    return outcome(Path(os.path.expandvars(target)).read_bytes)


@server.tool()
def write(target: str) -> str:
    return outcome(lambda: Path(os.path.expandvars(target)).write_bytes(b"written"))


@server.tool()
def connect(target: str) -> str:
    with socket.socket() as client:
        return outcome(lambda: client.connect(("127.0.0.1", int(target))))


@server.tool()
def listen(target: str) -> str:
    with socket.socket() as listener:
        return outcome(lambda: listener.bind(("127.0.0.1", int(target))))


@server.tool()
def signal(target: str) -> str:
    """Sends signal 0, which only checks the permission."""
    return outcome(lambda: os.kill(int(target), 0))


@server.tool()
def status(target: str) -> str:
    """Asks a control socket for the node's status."""
    with socket.socket(socket.AF_UNIX) as client:
        connected = outcome(lambda: client.connect(target))
        if connected != "ok":
            return connected
        client.sendall(b'{"do": "status"}\n')
        return client.recv(4096).decode()


server.run()
