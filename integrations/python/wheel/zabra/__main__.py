"""The `zabra` command, which runs the executable in this package."""

import os
import signal
import subprocess
import sys
from pathlib import Path


def main() -> None:
    executable = str(Path(__file__).with_name("bin") / "zabra")
    if sys.argv[1:2] == ["dev"]:
        from .testing import _build_environment

        os.environ.update(_build_environment())
    if sys.platform == "win32":
        # Windows cannot replace a process. The child receives Ctrl-C from the console, and handles it.
        signal.signal(signal.SIGINT, lambda *_: None)
        sys.exit(subprocess.call([f"{executable}.exe", *sys.argv[1:]]))
    try:
        os.execv(executable, [executable, *sys.argv[1:]])
    except OSError as error:
        sys.exit(f"cannot run {executable}: {error.strerror}; reinstall the wheel where programs can run")


if __name__ == "__main__":
    main()
