"""scenario.py PROGRAM native|portable|windows CLIENT...: a client works with three agents of PROGRAM through a real sshd.

It deploys as the recipe does, fails a deploy, and rolls it back. A portable client also meets signals, closed pipes and lost
connections. A Windows client runs under Wine, with the program of StandIn as ssh.exe in WINEPATH.
It needs root, and the namespaces of build/isolated.sh.
"""
import http.server
import os
import re
import shlex
import signal
import socket
import socketserver
import subprocess
import sys
import tarfile
import tempfile
import threading
from pathlib import Path

from harness import Agent, Daemon, Failure, attempt, run, say, wait_for

RECIPES = Path(__file__).resolve().parents[3] / "docs/deploys.md"
NAMES = ["web1", "web2", "web3"]


def expect(result: subprocess.CompletedProcess[str], status: int, pattern: str) -> None:
    if result.returncode != status or not re.search(pattern, result.stdout + result.stderr, re.S):
        raise Failure(f"`{shlex.join(result.args)}` must exit with {status} and print /{pattern}/. "
                      f"It exits with {result.returncode}:\n{result.stdout}{result.stderr}")


def check(holds: object, what: str) -> None:
    if not holds:
        raise Failure(what)


def serve(server: socketserver.ThreadingMixIn) -> None:
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()


def start_servers(program: Path, root: Path) -> None:
    """Makes this process the user anna, who may log in to web1 and has her key only in the ssh agent."""
    (root / ".ssh").mkdir()
    (root / "bin").mkdir()
    (root / "bin/serf").symlink_to(program)
    (root / "passwd").write_text(f"anna:*:0:0::{root}:/bin/sh\n" + Path("/etc/passwd").read_text())
    run("mount", "--bind", root / "passwd", "/etc/passwd")
    run("mount", "-t", "tmpfs", "-o", "mode=755", "none", "/run")
    Path("/run/sshd").mkdir()
    for key in ["host", "anna"]:
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", root / key)
    (root / ".ssh/known_hosts").write_text("127.0.0.1 " + (root / "host.pub").read_text())
    (root / ".ssh/config").write_text("Host web1\nHostName 127.0.0.1\nKexAlgorithms curve25519-sha256\n")
    (root / "sshd_config").write_text(
        f"ListenAddress 127.0.0.1\nHostKey {root}/host\nAuthorizedKeysFile {root}/anna.pub\nStrictModes no\nUsePAM no\n"
        f"SetEnv PATH={root}/bin:/usr/bin:/bin SERF_RPC_ADDR=unix://{root}/web1/serf.sock\n")
    Daemon("sshd", root).spawn("/usr/sbin/sshd", "-D", "-e", "-f", root / "sshd_config")
    Daemon("ssh-agent", root).spawn("ssh-agent", "-D", "-a", root / "agent.sock")
    os.environ.update(SSH_AUTH_SOCK=str(root / "agent.sock"), SERF_RPC_ADDR="ssh://web1", no_proxy="localhost")
    wait_for("the ssh agent has the key", lambda: attempt("ssh-add", root / "anna").returncode == 0)
    (root / "anna").unlink()
    wait_for("sshd accepts the key", lambda: attempt("ssh", "web1", "true").returncode == 0)

    first, *others = [Agent(program, name, f"127.0.0.{number + 1}", root) for number, name in enumerate(NAMES)]
    first.init("-tag=role=web", f"-signer={root}/anna.pub")
    first.start()
    for agent in others:
        agent.join(first.run("invite"), "-tag=role=web")
        agent.start()
    first.run("wait", "-alive=3")


def start_stand_ins(root: Path) -> None:
    class Ssh(socketserver.StreamRequestHandler):
        rbufsize = 0

        def handle(self) -> None:
            words = self.rfile.readline().decode().removesuffix("\n").split("\0")
            subprocess.run(["ssh", *words], stdin=self.connection, stdout=self.connection, start_new_session=True)

    class SshAgent(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            with socket.socket(socket.AF_UNIX) as agent:
                agent.connect(os.environ["SSH_AUTH_SOCK"])
                while size := self.rfile.read(4):
                    agent.sendall(size + self.rfile.read(int.from_bytes(size, "big")))
                    size = agent.recv(4, socket.MSG_WAITALL)
                    self.wfile.write(size + agent.recv(int.from_bytes(size, "big"), socket.MSG_WAITALL))

    serve(socketserver.ThreadingTCPServer(("127.0.0.1", 2201), Ssh))
    serve(socketserver.ThreadingTCPServer(("127.0.0.1", 2202), SshAgent))
    pipe = Daemon("pipe", root)
    pipe.spawn("wine", "ssh.exe", "agent")
    wait_for("the ssh agent has its pipe", lambda: pipe.check_running() or "listening" in pipe.log.read_text(), 300)


def deploys(client: list[str], root: Path) -> None:
    def versions() -> list[str]:
        return [(root / f"{name}.app/version").read_text() for name in NAMES]

    class Application(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(500 if any(file.read_text() == "v2" for file in root.glob("*.app/version")) else 200)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    def build(version: str) -> None:
        Path("version").write_text(version)
        with tarfile.open("app.tar.gz", "w:gz", compresslevel=1) as archive:
            archive.add("version")
            archive.add("data")

    serve(http.server.ThreadingHTTPServer(("127.0.0.1", 8080), Application))
    Path("data").write_bytes(os.urandom(3_000_000))
    Path("deploy.sh").write_text(
        f'set -eu\napp={root}/$SERF_SELF_NAME.app\nmkdir -p "$app"\ntar -xzf app.tar.gz -C "$app"\necho déployé\n')
    recipe = RECIPES.read_text().split("```bash deploy\n")[1]
    line = re.search(r"^serf (deploy .*\\\n.*)", recipe, re.M)[1].replace("\\\n", "")
    line = re.sub(r"-pause=\S+", "-pause=10ms", line)

    build("v1")
    expect(attempt(*client, *shlex.split(line)), 0, r"web3 \| déployé\n.*3 of 3 nodes succeeded")
    check(versions() == ["v1"] * 3, f"after the deploy, the nodes have {versions()}")
    check((root / "web3.app/data").read_bytes() == Path("data").read_bytes(), "the file has changed on its way")
    say("the one-script deploy has reached three nodes")

    build("v2")
    line = re.sub(r"-check-timeout=\S+", "-check-timeout=1s", line).replace(" v1 ", " v2 ")
    expect(attempt(*client, *shlex.split(line)), 1, r"error: 500.*serf rollback")
    check(sorted(versions()) == ["v1", "v1", "v2"], f"after the failed deploy, the nodes have {versions()}")
    say("a deploy has failed on the first node, and stopped")

    expect(attempt(*client, "rollback", "app"), 0, "v1")
    check(versions() == ["v1"] * 3, f"after the rollback, the nodes have {versions()}")
    say("the rollback has restored it")


def listening_ports() -> set[str]:
    rows = [line.split() for name in ["tcp", "tcp6"] for line in Path("/proc/net", name).read_text().splitlines()]
    return {row[1] for row in rows if row[3] == "0A"}


def running_count() -> int:
    return int(attempt("pgrep", "-cfx", "sleep 600").stdout)


def begin_sleep(client: list[str]) -> subprocess.Popen[str]:
    """Starts a command in a process group of its own, and waits for its live output from all nodes."""
    process = subprocess.Popen(
        ["env", "--default-signal", *client, "run", "-n", "--", "echo begun; sleep 600"], text=True,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True)
    for _ in NAMES:
        line = process.stdout.readline()
        check("begun" in line, f"the command has printed {line!r}")
    wait_for("the command runs on all nodes", lambda: running_count() == 3)
    return process


def result_of(process: subprocess.Popen[str]) -> subprocess.CompletedProcess[str]:
    output, errors = process.communicate(timeout=120)
    return subprocess.CompletedProcess(process.args, process.returncode, output, errors)


def faults(client: list[str], is_windows: bool) -> None:
    expect(attempt("sh", "-c", '"$@" run -node=web2 -- cat <version', "sh", *client), 1, "nothing was sent. Add -stdin")
    expect(attempt(*client, "run", "-stdin", "-node=web2", "--", "cat", stdin="typed\n"), 0, "typed\n")
    result = attempt(*client, "agent")
    expect(result, 1, "needs the program for Linux.*Set up your servers")
    check(result.stdout == "", "an error is also on stdout")
    say("input needs a flag, and an agent needs Linux")

    ports = listening_ports()
    for how in [signal.SIGINT] if is_windows else [signal.SIGINT, signal.SIGTERM]:
        process = begin_sleep(client)
        check(listening_ports() == ports, "the client listens on a port")
        if is_windows:
            process.send_signal(how)
        else:
            os.killpg(process.pid, how)
        expect(result_of(process), 1, "Stopped on 3 nodes")
        check(running_count() == 0, f"the command has survived {how.name}")
        say(f"{how.name} has stopped the command on all nodes")

    script = '{ "$@" run -n -- "while echo line; do sleep 0.1; done & sleep 600"; echo "status $?" >&2; } | head -n 1'
    expect(attempt("sh", "-c", script, "sh", *client), 0, "line\n.*Stopped on .*status 1\n")
    wait_for("the closed pipe has stopped the command", lambda: running_count() == 0)
    say("a closed pipe has stopped it")

    process = begin_sleep(client)
    for server in run("pgrep", "-f", "^serf dial-stdio").split():
        os.kill(int(server), signal.SIGKILL)
    expect(result_of(process), 1, "may still be running.*lost the connection to ssh://web1")
    say("a lost connection is a failure")


def same_commands(program: Path, client: list[str]) -> None:
    ours, theirs = [re.findall(r"^    (\S+) ", run(*words, "-h"), re.M) for words in [[program], client]]
    check(ours == theirs and "deploy" in ours, f"the program has the commands {ours}, and the client has {theirs}")


def main(program: str, kind: str, *words: str) -> None:
    check(os.environ.get("SERF_COMPARE_ISOLATED") == "1", "this test needs root, and the namespaces of build/isolated.sh")
    native, client = Path(program).resolve(), list(words)
    with tempfile.TemporaryDirectory(prefix="serf-client-", ignore_cleanup_errors=True) as folder:
        root = Path(folder)
        os.chdir(root)
        start_servers(native, root)
        if kind == "windows":
            start_stand_ins(root)
        expect(attempt(*client, "version", "-v"), 0, "glibc" if kind == "native" else r"libsodium \S+\n\Z")
        deploys(client, root)
        if kind != "native":
            same_commands(native, client)
            faults(client, kind == "windows")


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except Failure as failure:
        sys.exit(f"FAILED client scenario: {failure}")
