"""A ZooKeeper-compatible test server with fault injection.

    def test_lock(zookeeper):
        zookeeper.fault("lose-reply", op="create")
        client = KazooClient(zookeeper.connect_string)

The zabra wheel contains this file as zabra.testing, and registers its fixtures with pytest. If you copy the
file to your tests instead, import the fixtures: `from zabra_server import zookeeper`.
"""

from __future__ import annotations

import atexit
import functools
import http.client
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
from typing import Any, Iterator, Mapping, Sequence, Union
from urllib.parse import quote, urlencode, urlsplit

# A string, a number or kazoo's client_id.
_SessionId = Union[str, int, Sequence[object]]

_INSTALL_HINT = "install the zabra wheel, put the zabra executable on the PATH, or set ZABRA to its path"
_STOP_TIMEOUT_SECONDS = 5


class ZabraError(Exception):
    """The server failed to start or rejected a request. The message gives the reason."""


class _Operations:
    """Operations shared by servers and spaces."""

    def __init__(self, info: Mapping[str, Any], token: str | None) -> None:
        self.connect_string: str = info["connectString"]
        self.control: str = info["control"]
        self._token = token
        self._last_event = 0

    def sessions(self, session: _SessionId = "all") -> list[dict[str, Any]]:
        """Returns a list such as [{"id": "0x1…", "connected": True, "ephemerals": ["/a"], …}]."""
        return list(self._call("GET", f"/sessions/{_encode_id(session)}"))

    def expire(self, session: _SessionId = "all") -> None:
        """Expires a session immediately, as if it had timed out."""
        self._call("POST", f"/sessions/{_encode_id(session)}/expire")

    def disconnect(self, session: _SessionId = "all") -> None:
        """Closes a session's connection. The session stays alive."""
        self._call("POST", f"/sessions/{_encode_id(session)}/disconnect")

    def fault(
        self,
        do: str,
        *,
        ms: float | None = None,
        code: str | int | None = None,
        times: int | None = None,
        share: float | None = None,
        **on: _SessionId,
    ) -> Fault:
        """Injects a fault: fault("lose-reply", op="create", path="/locks/**", times=2)."""
        if "session" in on:
            on["session"] = _format_id(on["session"])
        definition = {"do": do, "on": on, "ms": ms, "code": code, "times": times, "share": share}
        result = self._call(
            "POST", "/faults", {name: value for name, value in definition.items() if value is not None}
        )
        return Fault(self, result["id"])

    def faults(self) -> list[dict[str, Any]]:
        """Returns all faults that have not been cleared, with their hits."""
        return list(self._call("GET", "/faults"))

    def lift_faults(self) -> None:
        self._call("DELETE", "/faults")

    def tree(self, path: str = "/") -> dict[str, Any]:
        """Returns the znodes below a path.

        Each value is a string, {"base64": "AAE="} or {"data": "x", "ephemeral": "0x1…"}.
        """
        return dict(self._call("GET", "/tree?" + urlencode({"path": path})))

    def load(self, tree: Mapping[str, object]) -> None:
        """Creates or updates znodes, and creates missing parents. Takes the format that tree() returns."""
        self._call("PUT", "/tree", tree)

    def reset(self) -> None:
        """Deletes all znodes and faults, and brings all servers back online. Clients stay connected."""
        self._call("POST", "/reset")

    def checkpoint(self) -> str:
        """Saves the znodes and returns a checkpoint ID for rollback()."""
        return str(self._call("POST", "/checkpoint")["id"])

    def rollback(self, checkpoint: str) -> None:
        self._call("POST", f"/rollback/{_encode_id(checkpoint)}")

    def events(self, since: int = 0) -> list[dict[str, Any]]:
        """Returns the events after event number `since`: [{"n": 1, "atMs": 12, "what": "connected", …}]."""
        return list(self._call("GET", f"/events?since={since}"))

    def advance(self, ms: float) -> None:
        """Advances the virtual clock. Requires ZabraServer(clock="virtual")."""
        self._call("POST", f"/clock/advance?ms={int(ms) if ms == int(ms) else ms}")

    def servers(self) -> list[dict[str, Any]]:
        """Returns a list such as [{"id": 1, "connectString": "…", "serving": True, "leader": True}]."""
        return list(self._call("GET", "/servers"))

    def server(self, number: int) -> Member:
        """Returns a handle that stops, pauses or partitions one server."""
        return Member(self, number)

    def _read_new_events(self) -> list[dict[str, Any]]:
        """Returns the events since the last call."""
        events = self.events(self._last_event)
        self._last_event = events[-1]["n"] if events else self._last_event
        return events

    def _call(self, method: str, path: str, body: object = None) -> Any:
        control = urlsplit(self.control)
        connection = http.client.HTTPConnection(control.netloc, timeout=60)
        headers = {"Authorization": f"Bearer {self._token}"} if self._token else {}
        try:
            connection.request(
                method, control.path + path, None if body is None else json.dumps(body), headers
            )
            response = connection.getresponse()
            result = json.loads(response.read())
        finally:
            connection.close()
        if response.status >= 400:
            raise ZabraError(result["error"])
        return result


def _parse_command(text: str) -> list[str]:
    """Splits at spaces outside quotes, unless the text names a file. A backslash escapes only a space."""
    if os.path.isfile(text):
        return [text]
    quoted = r""""([^"]*)"|'([^']*)'|\\( )"""
    return [re.sub(quoted, r"\1\2\3", found.group()) for found in re.finditer(rf"(?:{quoted}|\S)+", text)]


def _find_command() -> list[str]:
    """Prefers ZABRA, then the wheel's executable, then the PATH, then a locally installed npm package."""
    command = _parse_command(os.environ.get("ZABRA", ""))
    if command and command != ["zabra"]:
        return command
    if __name__ == "zabra.testing":
        name = "zabra.exe" if sys.platform == "win32" else "zabra"
        return [os.path.join(os.path.dirname(__file__), "bin", name)]
    if shutil.which("zabra"):
        return ["zabra"]
    if shutil.which("npx"):
        return ["npx", "--no", "--offline", "--", "zabra"]
    raise ZabraError(f"cannot find zabra; {_INSTALL_HINT}")


def _format_setting(name: str, value: str | float) -> str:
    return f"-D{name}={json.dumps(value) if isinstance(value, bool) else value}"


class ZabraServer(_Operations):
    """Runs `zabra dev` with the given options: ZabraServer(servers=3, clock="virtual").

    `config` holds zoo.cfg settings: ZabraServer(config={"enforceQuota": True}).
    The server exits with the test process, even if that process is killed.
    """

    def __init__(self, *, config: Mapping[str, str | float] | None = None, **options: str | int) -> None:
        command = _find_command()
        args = [arg for name, value in options.items() for arg in ("--" + name.replace("_", "-"), str(value))]
        args += [_format_setting(name, value) for name, value in (config or {}).items()]
        # The server exits when its standard input closes, so it never outlives this process. It runs in its
        # own process group so that Ctrl-C reaches only the tests, because fixtures read its events during
        # teardown.
        try:
            self._process = subprocess.Popen(
                [shutil.which(command[0]) or command[0], *command[1:], "dev", *args],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                creationflags=0x200 if sys.platform == "win32" else 0,
                start_new_session=sys.platform != "win32",
            )
        except OSError as error:
            raise ZabraError(
                f"cannot run {command[0]}: {error.strerror}; set ZABRA to the path of a zabra executable"
            ) from error
        assert self._process.stdin and self._process.stdout
        self._stdin, self._stdout = self._process.stdin, self._process.stdout
        atexit.register(self.stop)
        line = self._stdout.readline()
        if not line:
            self.stop()
            hint = f"; if zabra is not installed, {_INSTALL_HINT}" if command[0] == "npx" else ""
            raise ZabraError(
                f"{shlex.join(command)} dev exited with code {self._process.returncode}; "
                f"see its standard error for details{hint}"
            )
        super().__init__(json.loads(line), str(options["token"]) if "token" in options else None)

    def space(self) -> Space:
        """Creates a space with its own root znode, for tests that run in parallel."""
        return Space(self.control, self._token)

    def stop(self) -> None:
        atexit.unregister(self.stop)
        self._stdin.close()
        try:
            self._process.wait(_STOP_TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired:
            # The server may be a child of npx or zabra.cmd, so kill the whole process tree.
            if sys.platform == "win32":
                subprocess.run(["taskkill", "/F", "/T", "/PID", str(self._process.pid)], capture_output=True)
            else:
                os.killpg(self._process.pid, signal.SIGKILL)
            self._process.kill()
            self._process.wait()
        self._stdout.close()

    def __enter__(self) -> ZabraServer:
        return self

    def __exit__(self, *error: object) -> None:
        self.stop()


class Space(_Operations):
    """A new space on the server at a control URL. Its operations affect only its own clients and znodes."""

    def __init__(self, control: str, token: str | None = None) -> None:
        self._server = _Operations({"connectString": None, "control": control}, token)
        created = self._server._call("POST", "/spaces")
        self.id: str = created["id"]
        self.root: str = created["root"]
        super().__init__({**created, "control": f"{control}/spaces/{self.id}"}, token)

    def remove(self) -> None:
        """Ends the space's sessions and deletes its znodes."""
        self._server._call("DELETE", f"/spaces/{self.id}")

    def __enter__(self) -> Space:
        return self

    def __exit__(self, *error: object) -> None:
        self.remove()


class Fault:
    """A handle for an injected fault. As a context manager, it clears the fault on exit."""

    def __init__(self, server: _Operations, number: str) -> None:
        self._server = server
        self.id = number

    @property
    def hits(self) -> list[dict[str, Any]]:
        """One entry for each trigger: [{"session": "0x1…", "op": "create", "path": "/a", "atMs": 12}]."""
        return next((each["hits"] for each in self._server.faults() if each["id"] == self.id), [])

    def lift(self) -> None:
        self._server._call("DELETE", f"/faults/{self.id}")

    def __enter__(self) -> Fault:
        return self

    def __exit__(self, *error: object) -> None:
        self.lift()


class Member:
    """One server in an ensemble."""

    def __init__(self, server: _Operations, number: int) -> None:
        self._server = server
        self.id = number

    def stop(self) -> None:
        """Stops the server. Its transaction log and snapshots are retained."""
        self._run_operation("stop")

    def start(self) -> None:
        self._run_operation("start")

    def pause(self) -> None:
        """Freezes the server, as SIGSTOP would."""
        self._run_operation("pause")

    def resume(self) -> None:
        self._run_operation("resume")

    def isolate(self, *, silent: bool = False) -> None:
        """Partitions the server from all other servers, but not from its clients.

        If silent, packets are dropped and connections stay open.
        """
        self._run_operation(f"isolate?silent={json.dumps(silent)}")

    def cut(self, other: int, *, silent: bool = False) -> None:
        """Partitions the server from the server with the ID `other`."""
        self._run_operation(f"cut?from={other}&silent={json.dumps(silent)}")

    def rejoin(self) -> None:
        self._run_operation("rejoin")

    def _run_operation(self, operation: str) -> None:
        self._server._call("POST", f"/servers/{self.id}/{operation}")


def _encode_id(value: _SessionId) -> str:
    """Encodes an ID as a URL path segment."""
    return quote(_format_id(value), safe="")


def _format_id(value: _SessionId) -> str:
    """Converts an ID to a string. Accepts a string, a number or kazoo's client_id."""
    return str(value[0] if isinstance(value, (tuple, list)) else value)


_shared = functools.lru_cache(maxsize=None)(ZabraServer)


def pytest_configure() -> None:
    """Import this hook into conftest.py to start one server for the spaces of all pytest-xdist workers."""
    _ensure_control_url()


def _ensure_control_url() -> str:
    if "ZABRA_CONTROL" not in os.environ:
        os.environ["ZABRA_CONTROL"] = ZabraServer().control
    return os.environ["ZABRA_CONTROL"]


def _print_new_events(server: _Operations) -> None:
    for event in server._read_new_events()[-50:]:
        print(json.dumps(event))


try:
    import pytest
except ImportError:
    pass  # Only the fixtures need pytest.
else:

    @pytest.fixture
    def zookeeper() -> Iterator[ZabraServer]:
        """A shared server that is reset for each test. If a test fails, pytest prints the server's events."""
        server = _shared()
        server.reset()
        server._read_new_events()
        yield server
        _print_new_events(server)

    @pytest.fixture
    def space() -> Iterator[Space]:
        """A new space on the server whose control URL is in ZABRA_CONTROL, or else on a new server."""
        with Space(_ensure_control_url()) as new_space:
            yield new_space
            _print_new_events(new_space)
