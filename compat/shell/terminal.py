"""Tests `zabra shell` interactively in a pseudoterminal: python3 compat/shell/terminal.py <host:port>"""
import os
import pty
import re
import select
import stat
import sys
import tempfile
import time

program = os.path.join(os.path.dirname(__file__), "..", "..", "dist", "bin", "zabra.js")
folder = tempfile.TemporaryDirectory()
history = os.path.join(folder.name, "history")
editor = os.path.join(folder.name, "editor")
with open(editor, "w") as file:
    file.write('#!/bin/sh\nprintf "edited\\n" >"$1"\n')
os.chmod(editor, 0o700)
patience_s = 30
failed = []
passed = 0


class Shell:
    """Runs the shell, or another subcommand, in its own pseudoterminal."""

    def __init__(self, *words, tool="shell"):
        self.seen = ""
        self.pid, self.end = pty.fork()
        if self.pid == 0:
            os.environ.update(ZABRA_HISTORY=history, EDITOR=editor, TERM="xterm", NO_COLOR="")
            os.environ.pop("VISUAL", None)
            os.execvp("node", ["node", program, tool, "--server", sys.argv[1], *words])

    def write(self, text):
        self.seen = ""
        os.write(self.end, text.encode())

    def until(self, pattern):
        """Reads until the output matches the pattern, and returns the output."""
        until = time.monotonic() + patience_s
        while not re.search(pattern, self.seen):
            if not select.select([self.end], [], [], max(0, until - time.monotonic()))[0]:
                raise AssertionError(f"no {pattern!r} in {self.seen!r}")
            try:
                self.seen += os.read(self.end, 65536).decode(errors="replace")
            except OSError:
                raise AssertionError(f"the shell has ended without {pattern!r}: {self.seen!r}") from None
        return self.seen

    def code(self):
        """Waits for the process to exit and returns its exit code."""
        try:
            while os.read(self.end, 65536):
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


@check("commands, sentences in place of Java's words, and control characters that show")
def _():
    shell = Shell()
    shell.until(prompt)
    shell.write("create /people \"a\x1b[31mb\"\r")
    shell.until(r"created /people[\s\S]*" + prompt)
    shell.write("get /none\r")
    shell.until(r"/none: there is no such znode[\s\S]*" + prompt)
    shell.write("quit\r")
    # As in zkCli, the exit code is that of the last command.
    assert shell.code() == 1


@check("completion of commands, options and paths")
def _():
    shell = Shell()
    shell.until(prompt)
    shell.write("getAl\t")
    shell.until("getAllChildrenNumber ")
    shell.write("/peo\t")
    shell.until("/people")
    shell.write("\r")
    shell.until(r"\r\n0\r\n[\s\S]*" + prompt)
    shell.write("\x04")
    assert shell.code() == 0


@check("Ctrl-C stops a command, and the shell goes on")
def _():
    shell = Shell()
    shell.until(prompt)
    shell.write("watch /people\r")
    shell.until("watching /people")
    other = Shell("set", "/people", "changed")
    assert other.code() == 0
    shell.until("/people has new data")
    shell.write("\x03")
    shell.until(prompt)
    shell.write("get /people\r")
    shell.until(r"changed\r\n[\s\S]*" + prompt)
    shell.write("quit\r")
    assert shell.code() == 0


@check("edit writes what the editor leaves")
def _():
    shell = Shell()
    shell.until(prompt)
    shell.write("edit /people\r")
    shell.until(r"/people has the new text[\s\S]*" + prompt)
    shell.write("get /people\r")
    shell.until(r"edited\r\n[\s\S]*" + prompt)
    shell.write("quit\r")
    assert shell.code() == 0


@check("the history lasts, has no passwords, and is for its owner alone")
def _():
    shell = Shell()
    shell.until(prompt)
    shell.write("addauth digest bob:secret\r")
    shell.until(r"secret\s[\s\S]*" + prompt)
    shell.write("quit\r")
    assert shell.code() == 0
    with open(history) as file:
        kept = file.read()
    assert "edit /people\n" in kept and "secret" not in kept, kept
    assert stat.S_IMODE(os.stat(history).st_mode) == 0o600
    shell = Shell()
    shell.until(prompt)
    shell.write("\x1b[A")
    shell.until("quit")
    shell.write("\x03quit\r")
    assert shell.code() == 0


@check("Ctrl-R finds the lines of earlier shells")
def _():
    shell = Shell()
    shell.until(prompt)
    shell.write("\x12edit")
    shell.until(r"reverse-i-search\)`edit': \x1b\[\d+Gedit /people")
    shell.write("\r")
    shell.until(r"nothing has changed[\s\S]*" + prompt)
    shell.write("quit\r")
    assert shell.code() == 0


@check("what was typed before a question is no answer to it")
def _():
    lines = os.path.join(folder.name, "lines")
    with open(lines, "w") as file:
        file.write('{"path":"/early","data":""}\n')
    tool = Shell(lines, tool="import")
    tool.write("y\r")
    tool.until(r"Go on\? \[y/N\] ")
    tool.write("n\r")
    assert tool.code() == 1
    assert Shell("get", "/early").code() == 1


print(f"{passed} passed, {len(failed)} failed")
sys.exit(1 if failed else 0)
