"""Runs the SQL and the shell of one document, and compares what they print with what the document says.

    docs.py sites FILE                          prints the required servers: site|server NAME VERSION [SETTING=VALUE ...]
    docs.py run FILE HOME [--accept | --show]   runs the document on existing servers, whose ports are in HOME/NAME/port
    docs.py check FILE ...                      lists broken links between files, and blocks without a language, which
                                                would be skipped

tests/docs.sh calls it, and docs/internals/contributing.md describes the conventions. Invariants: each block of SQL or shell is run
or says why not, and its complete output is compared.
"""

import contextlib
import difflib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass

RUNNABLE = {"sql", "sh", "bash", "shell", "console"}
DIRECTIVE = re.compile(r"<!--\s*(site|server|not run|setup|setup-sh|wait|daemon):\s*(.*?)\s*-->", re.S)
FENCE = re.compile(r"^( *)```+(.*)$")
BLOCK_SECONDS = 60
MARK = "\x01"

# Values that differ between runs. Everything else must match exactly.
MASKS = [
    (re.compile(r"\b[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\b"), "UUID"),
    (re.compile(r"\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z-[0-9a-f]{4}\b"), "STAMP"),
    (re.compile(r"\b\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d+)?([+-]\d\d(:\d\d)?|Z)?"), "TIME"),
    (re.compile(r"-?\b\d\d:\d\d:\d\d(\.\d+)?\b"), "DURATION"),
    (re.compile(r"\b[0-9a-f]{12}(-\d+)?\b"), "LANE"),
    (re.compile(r"\b[0-9a-f]{32}\b"), "CHAIN"),
    (re.compile(r"\([1-9] kB\)"), "(FEW kB)"),
    (re.compile(r"@[\w.:%]+/shop\b"), "@HOST/shop"),
    (re.compile(r"-{2,}"), "--"),
    (re.compile(r" {2,}"), " "),
]
# An id that a document truncates.
SHORTENED = re.compile(r"\b[0-9a-f]+-?…")
# The code of an invitation.
INVITATION = re.compile(r"\b(?:[0-9A-Z]{5}-){8,}[0-9A-Z]{1,5}\b")
# The empty table that psql prints for a function without a result.
VOID = re.compile(r"^ *\w+ *\n-+\n *\n\(1 row\)\n\n?", re.M)


@dataclass
class Step:
    kind: str
    text: str
    line: int
    indent: int = 0
    # Lines of the block with the expected output, from 0, as a half-open range. A console block is its own output.
    expected: tuple = None


def steps_of(lines):
    """Returns the steps of a document in order, and a list of its mistakes."""
    steps, wrong, at, not_run = [], [], 0, False
    while at < len(lines):
        if lines[at].lstrip().startswith("<!--"):
            end = at
            while "-->" not in lines[end] and end + 1 < len(lines):
                end += 1
            found = DIRECTIVE.match("\n".join(lines[at : end + 1]).strip())
            if found and found[1] == "not run":
                not_run = True
            elif found:
                steps.append(Step(found[1], found[2], at + 1))
            at = end + 1
            continue
        fence = FENCE.match(lines[at])
        if not fence:
            if re.match(r" {4,}\S", lines[at]) and at and not lines[at - 1].strip():
                wrong.append(f"{at + 1}: a block by indentation: put it between fences, and say its language")
            not_run = not_run and not lines[at].strip()
            at += 1
            continue
        indent, language = len(fence[1]), fence[2].strip()
        begin = end = at + 1
        while end < len(lines) and lines[end].strip() != "```":
            end += 1
        if language in RUNNABLE and not not_run:
            text = "\n".join(line[indent:] for line in lines[begin:end])
            step = Step(language if language in ("sql", "console") else "sh", text, at + 1, indent)
            steps.append(step)
            if language == "console":
                step.expected = (begin, end)
        elif language == "text" and steps and steps[-1].kind in ("sql", "sh") and steps[-1].expected is None:
            # Only if there are just blank lines between the two blocks.
            above = at - 1
            while above >= 0 and not lines[above].strip():
                above -= 1
            if lines[above].strip() == "```" and steps[-1].line == opening_of(lines, above):
                steps[-1].expected = (begin, end)
        elif language.split(",")[0].lower() in ("", "psql", "postgresql", "pgsql"):
            wrong.append(f"{at + 1}: a block of {language or 'no language'}: say sql, sh, console or text")
        not_run = False
        at = end + 1
    return steps, wrong


def opening_of(lines, closing):
    """Returns the number, from 1, of the line that opens the block with this closing line."""
    at = closing - 1
    while at >= 0 and not FENCE.match(lines[at]):
        at -= 1
    return at + 1


def masked(text):
    lines = [line.rstrip() for line in text.strip("\n").splitlines()]
    text = "\n".join(lines)
    for pattern, word in MASKS:
        text = pattern.sub(word, text)
    return text.strip()


def fits(expected, actual):
    """Compares outputs. In the expected one, … matches any text within a line, and on its own line any lines."""
    pattern = []
    for line in masked(expected).splitlines():
        line = SHORTENED.sub("…", line)
        if line.strip() == "…":
            pattern.append(r"(?:.*\n)*?")
        else:
            pattern.append(".*".join(re.escape(part) for part in line.split("…")) + r"\n")
    return re.fullmatch("".join(pattern), masked(actual) + "\n" if masked(actual) else "") is not None


class Sites:
    """The servers of a document, and the host names that it uses for them."""

    def __init__(self, home, work, names, daemons):
        self.home, self.now, self.daemons = home, names[0], daemons
        self.port = {name: open(f"{home}/{name}/port").read().strip() for name in names}
        self.work, self.code = work, "CODE"
        os.mkdir(f"{work}/stick")
        os.chmod(self.work, 0o777)
        os.chmod(f"{self.work}/stick", 0o777)

    def really(self, text):
        for name, port in self.port.items():
            # The options of a foreign server have the port apart from the host.
            text = text.replace(f"host '{name}.example'", f"host '127.0.0.1', port '{port}'")
            text = text.replace(f"{name}.example", f"127.0.0.1:{port}")
        text = text.replace("@localhost/", f"@127.0.0.1:{self.port[self.now]}/")
        # A reader pastes the code that was printed last.
        text = re.sub(r"\bCODE\b", self.code, text)
        # The test servers have no certificates.
        text = re.sub(r"(sslmode(=| '))require", r"\1prefer", text)
        return text.replace("/media/stick", f"{self.work}/stick")

    def as_written(self, text):
        for name, port in self.port.items():
            text = text.replace(f"127.0.0.1:{port}", f"{name}.example")
        return text.replace("sslmode=prefer", "sslmode=require").replace(f"{self.work}/stick", "/media/stick")

    def run(self, command, text):
        environment = dict(os.environ, PGHOST=f"{self.home}/{self.now}", PGPORT=self.port[self.now], PGUSER="postgres")
        environment.update(PGDATABASE="shop", PSQLRC="/dev/null", PSQL_PAGER="", PGTZ="UTC", LC_ALL="C.UTF-8")
        environment["PATH"] = f"{self.home}/{self.now}/tree/bin:{os.environ['PATH']}"
        # No document may see or change the remotes of the person who runs the tests.
        environment["RCLONE_CONFIG"] = f"{self.work}/rclone.conf"
        for name in ("GUNDB_STORE", "RUST_BACKTRACE", "PGOPTIONS"):
            environment.pop(name, None)
        # In a new session, so that all processes of a block can be killed at its end.
        process = subprocess.Popen(command, env=environment, cwd=self.work, text=True, start_new_session=True,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        try:
            printed, _ = process.communicate(self.really(text), timeout=BLOCK_SECONDS)
        finally:
            try:
                os.killpg(process.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
        if codes := INVITATION.findall(printed):
            self.code = codes[-1]
        return process.returncode, VOID.sub("", self.as_written(printed))

    def sql(self, text):
        status, printed = self.run(["psql", "-X", "-q"], text + "\n")
        failed = status != 0 or re.search(r"^(ERROR|FATAL):", printed, re.M)
        return failed, printed

    def wait(self, text):
        """Repeats a query until the last line of its output is t."""
        until = time.monotonic() + BLOCK_SECONDS
        while True:
            _, printed = self.run(["psql", "-X", "-q", "-At"], text + ";\n")
            is_so = printed.rstrip().endswith("t") and "ERROR" not in printed
            if is_so or time.monotonic() > until:
                return not is_so, printed
            time.sleep(0.1)

    def daemon(self, text):
        """Starts a command that runs until the end of the document, and waits until it says "running"."""
        environment = {name: value for name, value in os.environ.items() if name != "GUNDB_STORE"}
        process = subprocess.Popen(text.split(), env=environment, cwd=self.work, text=True, stderr=subprocess.PIPE)
        self.daemons.enter_context(process)
        self.daemons.callback(process.kill)
        printed = ""
        while "running" not in printed and (line := process.stderr.readline()):
            printed += line
        return "running" not in printed, printed

    def sh(self, text):
        return self.run(["bash", "-e", "-o", "pipefail", "-s"], text + "\n")

    def console(self, text):
        """Returns the commands with their output, as on a terminal."""
        commands = []
        for line in text.splitlines():
            if line.startswith("$ "):
                commands.append(line)
            elif commands and commands[-1].endswith("\\"):
                commands[-1] += "\n" + line
        script = "".join(f"printf '{MARK}\\n'\n{command[2:]}\n" for command in commands)
        status, printed = self.run(["bash", "-s"], script)
        parts = printed.split(MARK + "\n")[1:]
        shown = "".join(f"{command}\n{part.rstrip()}\n" if part.strip() else f"{command}\n"
                        for command, part in zip(commands, parts))
        return len(parts) < len(commands), shown


def run(path, home, mode):
    # On disk, because an edge node takes a store in memory for a copy each time it is opened.
    with tempfile.TemporaryDirectory(prefix="gundb.", dir="/tmp") as work, contextlib.ExitStack() as daemons:
        if os.path.relpath(path).startswith("examples/"):
            shutil.copytree(os.path.dirname(path), work, dirs_exist_ok=True)
        return run_in(work, path, home, mode, daemons)


def run_in(work, path, home, mode, daemons):
    lines = open(path).read().split("\n")
    steps, wrong = steps_of(lines)[0], []
    names = [name for _, name, *_ in sites_of(steps)]
    sites, replace, shown = Sites(home, work, names, daemons), [], 0
    for step in steps:
        if step.kind in ("site", "server"):
            sites.now = step.text.split()[0]
            continue
        kind = {"setup": "sql", "setup-sh": "sh"}.get(step.kind, step.kind)
        try:
            failed, printed = getattr(sites, kind)(step.text)
        except subprocess.TimeoutExpired:
            wrong.append(f"{step.line}: takes more than {BLOCK_SECONDS} seconds")
            break
        if mode == "--show" and step.kind in ("sql", "sh", "console"):
            show(sites.now, step, printed, lines[shown : step.line])
            shown = step.line
        if step.expected is None:
            if failed:
                wrong.append(f"{step.line}: fails:\n{printed}")
            continue
        begin, end = step.expected
        expected = "\n".join(line[step.indent :] for line in lines[begin:end])
        if fits(expected, printed):
            continue
        if mode == "--accept":
            new = [" " * step.indent + line.rstrip() if line.strip() else "" for line in printed.strip("\n").split("\n")]
            replace.append((begin, end, new))
        else:
            difference = difflib.unified_diff(expected.splitlines(), [line.rstrip() for line in printed.strip("\n").split("\n")],
                                              "in the document", "printed", lineterm="")
            wrong.append(f"{step.line}: prints something else:\n" + "\n".join(difference))
    for begin, end, new in reversed(replace):
        lines[begin:end] = new
    if replace:
        open(path, "w").write("\n".join(lines))
        print(f"{path}: {len(replace)} outputs are new; read the difference")
    for what in wrong:
        print(f"{path}:{what}")
    return 1 if wrong else 0


def show(site, step, printed, above):
    """Prints a block and its output, below the headings above it."""
    bold, plain = ("\x1b[1m", "\x1b[0m") if sys.stdout.isatty() else ("", "")
    print("".join(f"{line}\n\n" for line in above if line.startswith("## ")), end="")
    if step.kind != "console":
        print("".join(f"{site}> {bold}{line}{plain}\n" for line in step.text.splitlines()))
    print(printed, flush=True)


def sites_of(steps):
    """Returns the servers that a document needs: by default a site named paris."""
    found = []
    for step in steps:
        if step.kind in ("site", "server"):
            name, *words = step.text.split()
            if name not in [known for _, known, *_ in found]:
                version = words.pop(0) if words and words[0].isdigit() else "15"
                found.append((step.kind, name, version, *words))
        elif not found:
            found.append(("site", "paris", "15"))
    return found


def prose_of(path):
    """Yields the lines outside of code blocks."""
    inside = False
    for line in open(path).read().split("\n"):
        if line.lstrip().startswith("```"):
            inside = not inside
        elif not inside:
            yield line


def anchors_of(path):
    """Returns the anchors that GitHub generates for the headings."""
    titles = [line.lstrip("#").strip() for line in prose_of(path) if re.match(r"#+ ", line)]
    return {re.sub(r"[^\w\- ]", "", re.sub(r"\[(.*?)\]\(.*?\)", r"\1", title).lower()).replace(" ", "-") for title in titles}


def dead_links(path):
    for link in re.findall(r"\]\(([^)\s]+)\)", "\n".join(prose_of(path))):
        if re.match(r"\w+:", link):
            continue
        target, _, anchor = link.partition("#")
        target = os.path.normpath(os.path.join(os.path.dirname(path), target)) if target else path
        if not os.path.exists(target) or anchor and anchor not in anchors_of(target):
            yield f"{path}: {link} leads nowhere"


if __name__ == "__main__":
    action, file = sys.argv[1:3]
    if action == "check":
        found = [what for path in sys.argv[2:] for what in dead_links(path)]
        found += [f"{path}:{what}" for path in sys.argv[2:] for what in steps_of(open(path).read().split("\n"))[1]]
        print("\n".join(found), end="\n" if found else "")
        sys.exit(1 if found else 0)
    elif action == "sites":
        for server in sites_of(steps_of(open(file).read().split("\n"))[0]):
            print(*server)
    else:
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
        sys.exit(run(file, sys.argv[3], sys.argv[4] if len(sys.argv) > 4 else None))
