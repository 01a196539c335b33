"""Tests tab completion in bash, zsh and fish: python3 compat/tools/cli/completion.py <host:port>

Each case types a line with Tab keys into a real shell and presses Enter. A wrapper named zabra passes completion
queries to the program, and records the arguments of any other call.
"""
import json
import os
import pty
import select
import shlex
import socket
import subprocess
import sys
import tempfile
import time

server = sys.argv[1]
program = os.path.realpath(os.path.join(os.path.dirname(__file__), "..", "..", "..", "dist", "bin", "zabra.js"))
temp_dir = tempfile.TemporaryDirectory()
home = temp_dir.name
record = os.path.join(home, "record")
timeout_s = 30

# Without this directory, fish parses every manual page in the background.
os.makedirs(os.path.join(home, ".local", "share", "fish", "generated_completions"))
os.mkdir(os.path.join(home, "bin"))
with open(os.path.join(home, "bin", "zabra"), "w") as file:
    file.write(
        f'#!/bin/sh\n[ "$1" != completion ] || exec node {shlex.quote(program)} "$@"\n'
        'printf "%s\\0" "$@" >"$HOME/partial" && mv "$HOME/partial" "$HOME/record"\n'
    )
os.chmod(file.name, 0o700)
with open(os.path.join(home, "credentials"), "w") as file:
    file.write("digest:bob:secret\n")

# This socket never accepts, like a hung server. The other is bound but refuses connections.
hung_socket = socket.create_server(("127.0.0.1", 0))
closed_socket = socket.socket()
closed_socket.bind(("127.0.0.1", 0))
hung_server, closed_server = (f"127.0.0.1:{each.getsockname()[1]}" for each in (hung_socket, closed_socket))


def create(path, *options):
    command = ["node", program, "create", "-p", path, "--server", server, *options]
    subprocess.run(command, check=True, capture_output=True)


names = ["a b", "b'c", 'c"d', "d$(touch pwned)", "e`touch pwned`", "f*[x]?", "g:h=i@j", "h\\i", "i!j;k&", "jé漢", "k'"]
for name in names:
    create(f"/odd/{name}")
create("/odd/l\u202ex")
create("/deep/only/leaf")
create("/vault", "--acl", "auth::cdrwa", "--auth", "digest:bob:secret")
create("/vault/inside", "--auth", "digest:bob:secret")

back = "\x02"  # Ctrl-B moves the cursor to the left.
later_option = f" --server {server}/deep"
# The keys to type after "zabra ", and the arguments that the resulting line must end with.
cases = [
    ("crea\t", ["create"]),
    ("help heal\t", ["help", "healthcheck"]),
    ("create --par\t", ["create", "--parents"]),
    ("dev --clock v\t", ["--clock", "virtual"]),
    ("--memory zo\t", ["zoo.cfg"]),
    ("set /a --file cred\t", ["--file", "credentials"]),
    ("set /a --file=cred\t", ["--file=credentials"]),
    ("--log-format=ap\t", ["--log-format=apache"]),
    ("--log-level wa\t", ["--log-level", "warn"]),
    ("get 2>/dev/null /de\t", ["get", "/deep"]),
    ("get 2> /dev/null </dev/null /de\t", ["get", "/deep"]),
    # The shell does not run the command if the file is missing.
    ("set /a < cred\t", ["set", "/a"]),
    ("set /b <cred\t", ["set", "/b"]),
    ("get /de\t", ["/deep"]),
    ("get /de\t/o\t/\t", ["/deep/only/leaf"]),
    ("get /deep/only\t", ["/deep/only/leaf"]),
    ("shell get /deep/only/l\t", ["/deep/only/leaf"]),
    *((f"get /odd/{name[0]}\t", ["get", f"/odd/{name}"]) for name in names),
    ("get '/odd/b\t", ["/odd/b'c"]),
    ("get '/odd/k\t", ["/odd/k'"]),
    ('get "/odd/d\t', ["/odd/d$(touch pwned)"]),
    ('get "/odd/i\t', ["/odd/i!j;k&"]),
    ("get /odd/a\\ \t", ["/odd/a b"]),
    ("get /odd/g:\t", ["/odd/g:h=i@j"]),
    ("get /odd/l\t", ["/odd/l"]),
    ("get /vault/i\t", ["/vault/i"]),
    ("get --auth digest:bob:secret /vault/i\t", ["/vault/inside"]),
    ("get --auth-file ~/credentials /vault/i\t", ["/vault/inside"]),
    (f"get --server={server}/deep /only/l\t", ["/only/leaf"]),
    ("get --server $CHROOTED /only/l\t", ["/only/leaf"]),
    (f"get /only/l{later_option}{back * len(later_option)}\t", ["/only/leaf", "--server", f"{server}/deep"]),
    ("\x01ZABRA_CONNECT_STRING=$CHROOTED \x05get /only/l\t", ["/only/leaf"]),
    (f"\x01ZABRA_CONNECT_STRING={closed_server} true; \x05get /de\t", ["/deep"]),
    (f"get --server {closed_server} /de\t", ["/de"]),
    (f"get --server {hung_server} /de\t", ["/de"]),
]
open(os.path.join(home, "zoo.cfg"), "w").close()

shells = {
    "bash": (["--norc", "--noprofile"], 'eval "$(zabra completion bash)"'),
    "zsh": (["-f"], "bindkey -e; autoload compinit; compinit -u -D; source <(zabra completion zsh)"),
    "fish": ([], "set fish_autosuggestion_enabled 0; zabra completion fish | source"),
}


def run_line(fd, keys):
    """Types a line, and returns the arguments that zabra received and the output on the terminal."""
    os.write(fd, f"{keys}\r".encode())
    output = b""
    deadline = time.monotonic() + timeout_s
    while not os.path.exists(record):
        if time.monotonic() > deadline:
            os.write(fd, b"\x03")
            return [], output
        if select.select([fd], [], [], 0.02)[0]:
            output += os.read(fd, 65536)
    with open(record) as file:
        args = file.read().split("\0")[:-1]
    os.remove(record)
    return args, output


def wait_for_prompt(fd, output):
    """Waits until the line editor is active, so that the terminal does not interpret the next keys."""
    while b"\x1b[?2004h" not in output.rpartition(b"\x1b[?2004l")[2]:
        assert select.select([fd], [], [], timeout_s)[0], f"no prompt in {output!r}"
        output += os.read(fd, 65536)


passed = failed = 0
for shell, (options, setup) in shells.items():
    pid, fd = pty.fork()
    if pid == 0:
        os.chdir(home)
        path = f"{home}/bin:{os.environ['PATH']}"
        env = dict(HOME=home, PATH=path, TERM="xterm", LANG="C.UTF-8", ZABRA_CONNECT_STRING=server)
        os.execvpe(shell, [shell, *options], {**env, "CHROOTED": f"{server}/deep"})
    wait_for_prompt(fd, b"")
    wait_for_prompt(fd, run_line(fd, f"{setup}; zabra ready")[1])
    for keys, expected in cases:
        # While fish completes a word, it hides the text after the cursor.
        if shell == "fish" and back in keys:
            continue
        # Bash hides the assignments before a command.
        if shell == "bash" and "=$CHROOTED" in keys:
            continue
        started = time.monotonic()
        args, output = run_line(fd, f"zabra {keys}")
        is_quick = time.monotonic() - started < 6
        is_quiet = b"zabra completion:" not in output and b"Error" not in output
        if args[-len(expected) :] == expected and is_quick and is_quiet and not os.path.exists(f"{home}/pwned"):
            passed += 1
        else:
            failed += 1
            print(f"{shell}: {keys!r} gave {json.dumps(args)}; the terminal showed {output[-300:]!r}", flush=True)
        wait_for_prompt(fd, output)
    os.close(fd)
    os.waitpid(pid, 0)

print(f"{passed} passed, {failed} failed")
sys.exit(1 if failed else 0)
