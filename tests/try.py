#!/usr/bin/env python3
"""Tests examples/try.sh, the script of `make try`: the README's session, a terminal, and that nothing is left behind.

GUNDB_BINARY is the path of the program gundb; the default is target/debug/gundb.
"""

import os
import pty
import re
import select
import shutil
import signal
import subprocess
import tempfile
import unittest

from docs import masked

SCRIPT = "examples/try.sh"
PATIENCE_SECONDS = 120


def blocks(language):
    """Returns the README's blocks of code in a language."""
    with open("README.md") as readme:
        return re.findall(rf"^```{language}\n(.*?)^```", readme.read(), re.M | re.S)


def start(**variables):
    """Starts the script with pipes, in a process group of its own."""
    return subprocess.Popen([SCRIPT], env=os.environ | variables, text=True, start_new_session=True,
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            preexec_fn=accept_interrupts)


def accept_interrupts():
    """Restores SIGINT, which a test in the background inherits as ignored."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)


class Terminal:
    """A terminal in which make runs the script."""

    def __init__(self):
        self.unread = ""
        self.pid, self.descriptor = pty.fork()
        if self.pid == 0:
            accept_interrupts()
            environment = os.environ | {"TERM": "xterm", "MAKEFLAGS": ""}
            os.execvpe("make", ["make", "--file=/dev/null", f"--eval=try:; @{SCRIPT}"], environment)

    def type(self, text):
        os.write(self.descriptor, text.encode())

    def read_until(self, text):
        """Waits for a text, and returns the output before it."""
        while text not in self.unread:
            if not select.select([self.descriptor], [], [], PATIENCE_SECONDS)[0]:
                raise TimeoutError(f"expected {text!r} after {self.unread!r}")
            self.unread += os.read(self.descriptor, 4096).decode(errors="replace")
        before, self.unread = self.unread.split(text, 1)
        return before


class Try(unittest.TestCase):
    def assert_removed(self, output):
        """Checks that the directory of the server in the output is gone, and that no server uses it."""
        directory = re.search(r"/\S*/gundb\.\w+(?=/sites)", output)[0]
        self.assertFalse(os.path.exists(directory))
        with open("/proc/net/unix", errors="replace") as sockets:
            self.assertNotIn(directory, sockets.read())

    def test_session_of_the_readme_prints_what_it_shows(self):
        # Settings for the user's own server and store must not apply.
        process = start(PGHOSTADDR="invalid", PGSERVICE="missing", GUNDB_STORE="/dev/null/store")
        alarms = "SELECT 'ERROR: ' || message FROM gundb.health WHERE status = 'CRITICAL';\n"
        output, _ = process.communicate("".join(["\\set ON_ERROR_STOP on\n", *blocks("sql"), alarms]), PATIENCE_SECONDS)
        self.assertEqual(process.returncode, 0, output)
        self.assertNotRegex(output, "ERROR|WARNING|gundb: ")
        self.assertEqual(len(blocks("text")), 3)
        rest = masked(output)
        for expected in map(masked, blocks("text")):
            self.assertIn(expected, rest, output)
            rest = rest.split(expected, 1)[1]
        self.assert_removed(output)

    def test_interrupt_ends_a_session_from_a_pipe(self):
        with start() as process:
            process.stdin.write("SHOW unix_socket_directories;\n")
            process.stdin.flush()
            line = next(line for line in process.stdout if re.fullmatch(r" /\S+/sites\n", line))
            os.killpg(process.pid, signal.SIGINT)
            # psql may notice the signal only after its next read.
            process.communicate(timeout=PATIENCE_SECONDS)
        self.assertEqual(process.returncode, 130)
        self.assert_removed(line)

    def test_interrupt_during_the_start_removes_the_server(self):
        with tempfile.TemporaryDirectory(dir="/tmp") as scratch:
            os.chmod(scratch, 0o755)
            # The script looks for its client programs with realpath, once the server runs.
            with open(f"{scratch}/realpath", "w") as wrapper:
                wrapper.write(f'#!/bin/sh\ncase $1 in */sites/*) echo "$1" >&2; kill -INT 0;; esac\n'
                              f'exec {shutil.which("realpath")} "$@"\n')
            os.chmod(f"{scratch}/realpath", 0o755)
            process = start(PATH=f"{scratch}:{os.environ['PATH']}")
            output, _ = process.communicate(timeout=PATIENCE_SECONDS)
        self.assertEqual(process.returncode, 130, output)
        self.assertNotIn("Two sites", output)
        self.assert_removed(output)

    def test_interrupts_at_the_prompt_keep_the_session(self):
        terminal = Terminal()
        self.addCleanup(os.close, terminal.descriptor)
        banner = terminal.read_until("paris=# ")
        self.assertNotIn("\x1b[?2004h", banner, "bracketed paste is on")
        # make would end at the second signal.
        for _ in range(2):
            terminal.type("DO $$ BEGIN RAISE NOTICE 'sleeps'; PERFORM pg_sleep(600); END $$;\n")
            terminal.read_until("NOTICE:  sleeps")
            terminal.type("\x03")
            terminal.read_until("canceling statement")
            terminal.read_until("paris=# ")
        terminal.type("\\c tokyo\n")
        terminal.read_until("tokyo=# ")
        terminal.type("\\q\n")
        self.assertEqual(os.waitpid(terminal.pid, 0)[1], 0)
        self.assert_removed(banner)


if __name__ == "__main__":
    os.chdir(os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
    unittest.main()
