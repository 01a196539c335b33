"""Tests `zabra shell` interactively in a pseudoterminal: python3 compat/comparisons/shell/terminal.py <host:port>"""
import os
import pty
import re
import select
import stat
import sys
import tempfile
import time

program = os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", "..", "..", "dist", "bin", "zabra.js")
temp_dir = tempfile.TemporaryDirectory()
history = os.path.join(temp_dir.name, "history")
editor = os.path.join(temp_dir.name, "editor")
with open(editor, "w") as file:
    file.write('#!/bin/sh\nprintf "edited\\n" >"$1"\n')
os.chmod(editor, 0o700)
timeout_s = 30
failed = []
passed = 0


class Shell:
    """Runs the shell, or another subcommand, in its own pseudoterminal."""

    def __init__(self, *args, tool="shell"):
        self.output = ""
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.environ.update(ZABRA_HISTORY=history, EDITOR=editor, TERM="xterm", NO_COLOR="")
            os.environ.pop("VISUAL", None)
            os.execvp("node", ["node", program, tool, "--server", sys.argv[1], *args])

    def write(self, text):
        self.output = ""
        os.write(self.fd, text.encode())

    def read_until(self, pattern):
        """Reads until the output matches the pattern, and returns the output."""
        deadline = time.monotonic() + timeout_s
        while not re.search(pattern, self.output):
            if not select.select([self.fd], [], [], max(0, deadline - time.monotonic()))[0]:
                raise AssertionError(f"no {pattern!r} in {self.output!r}")
            try:
                self.output += os.read(self.fd, 65536).decode(errors="replace")
            except OSError:
                raise AssertionError(f"the shell exited without printing {pattern!r}: {self.output!r}") from None
        return self.output

    def wait(self):
        """Waits for the process to exit and returns its exit code."""
        try:
            while os.read(self.fd, 65536):
                pass
        except OSError:
            pass
        return os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])


def check(name):
    """Runs a check and records the result."""

    def run(body):
        global passed
        try:
            body()
            passed += 1
        except AssertionError as error:
            failed.append(name)
            print(f"{name}: {error}")

    return run


prompt = r"CONNECTED\) \d+\] "


@check("runs commands, prints readable errors, and escapes control characters")
def _():
    shell = Shell()
    shell.read_until(prompt)
    shell.write("create /people \"a\x1b[31mb\"\r")
    shell.read_until(r"created /people[\s\S]*" + prompt)
    shell.write("get /none\r")
    shell.read_until(r"/none: znode does not exist[\s\S]*" + prompt)
    shell.write("quit\r")
    # As in zkCli, the exit code is that of the last command.
    assert shell.wait() == 1


@check("completes commands, options, and paths")
def _():
    shell = Shell()
    shell.read_until(prompt)
    shell.write("getAl\t")
    shell.read_until("getAllChildrenNumber ")
    shell.write("/peo\t")
    shell.read_until("/people")
    shell.write("\r")
    shell.read_until(r"\r\n0\r\n[\s\S]*" + prompt)
    shell.write("\x04")
    assert shell.wait() == 0


@check("Ctrl-C interrupts a command without exiting the shell")
def _():
    shell = Shell()
    shell.read_until(prompt)
    shell.write("watch /people\r")
    shell.read_until("watching /people")
    other = Shell("set", "/people", "changed")
    assert other.wait() == 0
    shell.read_until("/people was modified")
    shell.write("\x03")
    shell.read_until(prompt)
    shell.write("get /people\r")
    shell.read_until(r"changed\r\n[\s\S]*" + prompt)
    shell.write("quit\r")
    assert shell.wait() == 0


@check("edit writes the editor's output to the znode")
def _():
    shell = Shell()
    shell.read_until(prompt)
    shell.write("edit /people\r")
    shell.read_until(r"updated /people[\s\S]*" + prompt)
    shell.write("get /people\r")
    shell.read_until(r"edited\r\n[\s\S]*" + prompt)
    shell.write("quit\r")
    assert shell.wait() == 0


@check("history is persistent, omits passwords, and is readable only by its owner")
def _():
    shell = Shell()
    shell.read_until(prompt)
    shell.write("addauth digest bob:secret\r")
    shell.read_until(r"secret\s[\s\S]*" + prompt)
    shell.write("quit\r")
    assert shell.wait() == 0
    with open(history) as file:
        saved_history = file.read()
    assert "edit /people\n" in saved_history and "secret" not in saved_history, saved_history
    assert stat.S_IMODE(os.stat(history).st_mode) == 0o600
    shell = Shell()
    shell.read_until(prompt)
    shell.write("\x1b[A")
    shell.read_until("quit")
    shell.write("\x03quit\r")
    assert shell.wait() == 0


@check("Ctrl-R searches the history of earlier sessions")
def _():
    shell = Shell()
    shell.read_until(prompt)
    shell.write("\x12edit")
    shell.read_until(r"reverse-i-search\)`edit': \x1b\[\d+Gedit /people")
    shell.write("\r")
    shell.read_until(r"no changes[\s\S]*" + prompt)
    shell.write("quit\r")
    assert shell.wait() == 0


@check("ignores input typed before a confirmation prompt")
def _():
    import_file = os.path.join(temp_dir.name, "lines")
    with open(import_file, "w") as file:
        file.write('{"path":"/early","data":""}\n')
    tool = Shell(import_file, tool="import")
    tool.write("y\r")
    tool.read_until(r"Continue\? \[y/N\] ")
    tool.write("n\r")
    assert tool.wait() == 1
    assert Shell("get", "/early").wait() == 1


print(f"{passed} passed, {len(failed)} failed")
sys.exit(1 if failed else 0)
