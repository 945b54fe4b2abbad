"""What the Python scenarios of the tests and benchmarks share: bounded waits, commands, and agents."""
import base64
import contextlib
import http.client
import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

Word = str | Path

# Only the main thread receives signals. Its handler can set this, so that the other threads unwind and clean up.
interrupted = threading.Event()

_began = time.monotonic()


class Failure(Exception):
    """The scenario cannot go on."""


def elapsed() -> float:
    return time.monotonic() - _began


def say(text: str) -> None:
    print(f"{elapsed():6.1f} s  {text}", flush=True)


def new_key() -> str:
    return base64.b64encode(os.urandom(32)).decode()


def pause(seconds: float) -> None:
    if interrupted.wait(seconds):
        raise Failure("interrupted")


def holds_within(seconds: float, condition: Callable[[], object], interval: float = 0.1) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        pause(interval)
    return True


def wait_for(what: str, condition: Callable[[], object], seconds: float = 90, interval: float = 0.1) -> float:
    """Returns the seconds that it took."""
    start = time.monotonic()
    if not holds_within(seconds, condition, interval):
        raise Failure(f"waited {seconds:.0f} s until {what}")
    return time.monotonic() - start


def attempt(*words: Word, stdin: str = "", seconds: float = 120,
            environment: Mapping[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    """Runs a command, which may fail but must end."""
    pause(0)
    command = [str(word) for word in words]
    try:
        return subprocess.run(command, input=stdin, text=True, capture_output=True, timeout=seconds, env=environment)
    except subprocess.TimeoutExpired:
        raise Failure(f"waited {seconds:.0f} s until `{' '.join(command)}` ends") from None


def run(*words: Word, stdin: str = "", seconds: float = 120) -> str:
    """Runs a command that must succeed, and returns its output."""
    return _output(attempt(*words, stdin=stdin, seconds=seconds))


def _output(result: subprocess.CompletedProcess[str], place: str = "") -> str:
    if result.returncode != 0:
        raise Failure(f"`{' '.join(result.args)}`{place} exits with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout


def request(host: str, port: int, method: str, path: str, body: str | None = None, *, seconds: float) -> tuple[int, str]:
    """Returns the status and the body of an HTTP response. Without a response, it returns 0 and the error."""
    with contextlib.closing(http.client.HTTPConnection(host, port, timeout=seconds)) as connection:
        try:
            connection.request(method, path, body)
            response = connection.getresponse()
            return response.status, response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return 0, repr(error)


class Daemon:
    """A program in the background, which can be started again. It runs in ROOT, and appends to ROOT/NAME.log."""

    def __init__(self, name: str, root: Path) -> None:
        self.name = name
        self.log = root / f"{name}.log"
        self._process: subprocess.Popen[bytes] | None = None

    def __str__(self) -> str:
        return self.name

    @property
    def process(self) -> subprocess.Popen[bytes]:
        if self._process is None:
            raise Failure(f"{self} was never started")
        return self._process

    def spawn(self, *words: Word) -> None:
        # An agent's default store is in ROOT too.
        environment = {**os.environ, "STATE_DIRECTORY": str(self.log.parent.resolve())}
        with self.log.open("ab") as log:
            self._process = subprocess.Popen(
                words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.log.parent, env=environment)

    def check_running(self) -> None:
        if self.process.poll() is not None:
            raise self._exit_failure()

    def end(self, how: signal.Signals, seconds: float = 90) -> int:
        """Sends the signal, and returns the exit code."""
        self.process.send_signal(how)
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            raise Failure(f"waited {seconds:.0f} s until {self} ends after {how.name}") from None

    def stop(self) -> None:
        """Sends SIGTERM, after which the program must exit with 0."""
        if self.end(signal.SIGTERM) != 0:
            raise self._exit_failure()

    def _exit_failure(self) -> Failure:
        last_lines = self.log.read_text(errors="replace").splitlines()[-3:]
        return Failure("\n".join([f"{self} has exited with {self.process.returncode}:", *last_lines]))


def kill(*daemons: Daemon) -> None:
    """Kills all at the same moment, apart from those that do not run."""
    processes = [daemon._process for daemon in daemons if daemon._process is not None]
    for process in processes:
        process.kill()
    for process in processes:
        process.wait()


class Agent(Daemon):
    """An agent with its settings and its socket in ROOT/NAME, as `serf init` and `serf join` make them.

    Without a host, it chooses its own address. The prefix, such as nsenter, comes before each of its commands.
    """

    def __init__(self, program: Word, name: str, host: str | None, root: Path, prefix: Sequence[str] = ()) -> None:
        super().__init__(name, root)
        self.host = host
        self.directory = root / name
        self.socket = self.directory / "serf.sock"
        self.rpc_address = f"unix://{self.socket}"
        self.flags = [f"-config-dir={self.directory}"]
        self._serf = [*prefix, program]

    def environment(self) -> dict[str, str]:
        """In which the command line calls this agent."""
        return {**os.environ, "SERF_RPC_ADDR": self.rpc_address}

    def attempt(self, *arguments: str, stdin: str = "", seconds: float = 120) -> subprocess.CompletedProcess[str]:
        """Runs a command of serf, which may fail."""
        return attempt(*self._serf, *arguments, stdin=stdin, seconds=seconds, environment=self.environment())

    def run(self, *arguments: str, stdin: str = "", seconds: float = 120) -> str:
        """Runs a command of serf that must succeed, and returns its output."""
        return _output(self.attempt(*arguments, stdin=stdin, seconds=seconds), f" on {self}")

    def init(self, *flags: str) -> None:
        self.run("init", *self._place(), *flags)

    def join(self, token: str, *flags: str) -> None:
        self.run("join", *self._place(), *flags, "-", stdin=token)

    def launch(self, *flags: str) -> None:
        """Starts the agent, and does not wait for it."""
        self.spawn(*self._serf, "agent", *self.flags, *flags)

    def start(self) -> None:
        self.launch()
        wait_for(f"{self} answers", self.answers, interval=0.02)

    def answers(self) -> bool:
        self.check_running()
        return self.attempt("members").returncode == 0

    def _place(self) -> list[str]:
        flags = [f"-dir={self.directory}", f"-node={self.name}"]
        if self.host is not None:
            flags.append(f"-bind={self.host}")
        return flags


class PlainAgent(Agent):
    """An agent that is set up with flags, and has RPC on a TCP port. The program may also be HashiCorp Serf."""

    def __init__(self, program: Word, name: str, host: str, root: Path, *flags: str) -> None:
        super().__init__(program, name, host, root)
        self.rpc_address = f"{host}:7373"
        self.flags = [f"-node={name}", f"-bind={host}", f"-rpc-addr={self.rpc_address}", *flags]
