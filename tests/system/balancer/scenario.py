"""scenario.py PROGRAM: runs the HAProxy recipes of docs/recipes.md under load; see tests/README.md#load-balancer."""
import contextlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import Daemon, Failure, PlainAgent, attempt, kill, new_key, request, run, wait_for

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
WEBS = [f"web{n:02}" for n in range(1, 13)]
OTHERS = [f"db{n:02}" for n in range(1, 18)]
NODES = ["lb", *WEBS, *OTHERS]
ADDRESS = {name: f"127.0.39.{n}" for n, name in enumerate(NODES, 1)}
KEY, WRONG_KEY = new_key(), new_key()
RATE = 50

agents: dict[str, PlainAgent] = {}
answers: list[tuple[float, str]] = []  # When a request was sent, and "200 web01 v1" or the failure.
sizes: list[int] = []  # The number of servers in HAProxy's configuration, at each request.
findings: list[str] = []


def check(holds: bool, finding: str) -> None:
    if not holds:
        findings.append(finding)
        print("  FAILED:", finding)


def shell(command: str) -> subprocess.CompletedProcess:
    return attempt("sh", "-c", f"exec 2>&1; export SERF_SIGN=me.key; {command}", seconds=600, environment=agents["lb"].environment())


def write_program(name: str, text: str) -> None:
    Path(name).write_text(text)
    Path(name).chmod(0o755)


def deploy_recipe() -> str:
    return (ROOT / "docs/deploys.md").read_text().split("```bash deploy\n")[1]


def install_recipe() -> str:
    """Writes the scripts of the manual, with this test's directory and port. Returns the command of the watch."""
    page = (ROOT / "docs/recipes.md").read_text()
    blocks = {Path(name).name: text for name, text in re.findall(r"```\w+ (/\S+)\n(.*?)```", page, re.DOTALL)}
    writer = blocks["write-haproxy"].replace("/run/serf-haproxy", str(Path.cwd()))
    writer = re.sub(r" *(user|group) haproxy\n", "", writer)  # a user namespace has no such user
    write_program("write-haproxy", writer.replace("bind :80", f"bind {ADDRESS['lb']}:8000"))
    script = re.search(r"<<'END'\n(.*?)^END", deploy_recipe(), re.DOTALL | re.MULTILINE)[1]
    script = script.replace("/srv/myapp", f"{Path.cwd()}/$SERF_SELF_NAME.app")
    write_program("deploy.sh", script.replace("/etc/systemd/system", f"{Path.cwd()}/$SERF_SELF_NAME.service"))
    Path("build").mkdir()
    Path("build/myapp.service").touch()
    write_program("systemctl", f"""#!/bin/sh
[ "$1" = restart ] || exit 0
cd '{Path.cwd()}'
name=$SERF_SELF_NAME
version=$(cat "$name.app/version")
if grep -qs "server $name " haproxy.cfg; then echo "$name" >> undrained; fi
if [ -e "$name.pid" ]; then kill "$(cat "$name.pid")"; rm "$name.pid"; fi
sleep 0.5
if [ -e "$name.broken" ]; then echo "no space left on device"; exit 1; fi
exec '{sys.executable}' -S '{HERE}/server.py' "${{SERF_RPC_ADDR%:*}}" "$name $version" "$name.pid"
""")
    watch = re.search(r"^ExecStart=(.*)", blocks["serf-haproxy.service"], re.MULTILINE)[1]
    watch = watch.replace("serf watch", "serf watch " + re.search(r"```text filter\n(.*)", page)[1])
    return watch.replace("%%", "%").replace("/usr/local/bin/", "./")


def new_agent(name: str, folder: Path) -> PlainAgent:
    flags = [f"-retry-join={ADDRESS[seed]}" for seed in ("lb", "db01", "db02")]
    flags += ["-retry-interval=1s", f"-event-store={name}.events"]
    if name in WEBS:
        flags += ["-tag=role=web", f"-config-file={folder}/signers.json"]
    return PlainAgent("serf", name, ADDRESS[name], folder, *flags)


def start_agent(name: str, key: str = KEY) -> None:
    agents[name].launch(f"-encrypt={key}")


def start_machines(names: list[str]) -> None:
    for name in names:
        if name in WEBS:
            run(sys.executable, "-S", HERE / "server.py", ADDRESS[name], name + " v1", name + ".pid")
        start_agent(name)
    wait_for_all()


def wait_for_all() -> None:
    check(shell(f"serf wait -alive={len(NODES)}").returncode == 0, "not all agents are alive")
    wait_for("HAProxy has all servers", lambda: servers() == WEBS and Path("haproxy.cfg").exists())


def kill_daemon(name: str) -> None:
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        pid = int(Path(name + ".pid").read_text())
        Path(name + ".pid").unlink()
        os.kill(pid, signal.SIGKILL)


def servers() -> list[str] | None:
    """The servers of the running HAProxy."""
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as stats:
        stats.connect("haproxy.sock")
        stats.sendall(b"show servers state\n")
        return sorted(re.findall(r" web \d+ (\S+) ", stats.makefile().read()))
    return None


def visit() -> None:
    start = time.monotonic()
    status, text = request(ADDRESS["lb"], 8000, "GET", "/", seconds=10)
    answers.append((start, f"{status} {text[:80]}"))


def load(stop: threading.Event) -> None:
    due = time.monotonic()
    while not stop.wait(max(0, due - time.monotonic())):
        due += 1 / RATE
        threading.Thread(target=visit).start()
        sizes.append(Path("haproxy.cfg").read_text().count("    server "))


@contextlib.contextmanager
def step(title: str, servers_min: int):
    """Yields a list for the times at which servers are killed: a request in progress on one of them gets a 502."""
    print(title)
    answers.clear()
    sizes.clear()
    kills: list[float] = []
    yield kills
    # What goes wrong may show late, and the next step must not count as "at once" with this one.
    time.sleep(3)
    failed = [(start, text) for start, text in answers if not text.startswith("200 ")]
    print(f"  {len(answers)} requests, {len(failed)} failed; never fewer than {min(sizes)} servers")
    blamed = [text for start, text in failed if not (text.startswith("502 ") and any(abs(start - at) < 0.5 for at in kills))]
    check(not blamed, f"requests have failed: {set(blamed)}")
    check(min(sizes) >= servers_min, f"fewer than {servers_min} servers")


def show(command: str) -> subprocess.CompletedProcess:
    result = shell(command)
    print(f"  $ {command}\n" + "".join(f"    {line}\n" for line in result.stdout.splitlines()), end="")
    return result


def deploy(version: str, batch: str = "3") -> int:
    """Runs the one-script deploy, and returns its exit code."""
    Path("build/version").write_text(version)
    command = re.search(r"\nEND\n(.*?)\n```", deploy_recipe(), re.DOTALL)[1]
    command = command.replace("-batch=1", f"-batch={batch}").replace("app v1", f"app {version}")
    return show(command.replace("localhost", "${SERF_RPC_ADDR%:*}")).returncode


def check_version(version: str) -> None:
    expected = {f"200 {name} {version}" for name in WEBS}
    wait_for(f"all servers answer with {version}", lambda: {text for _, text in answers[-RATE:]} == expected, 20)
    check(not Path("undrained").exists(), "a server was restarted while HAProxy had it")


def fail_deploy(version: str) -> None:
    Path("web05.broken").touch()
    check(deploy(version) == 1, "the deploy has not failed")
    time.sleep(3)
    check(not {text for _, text in answers} & {f"200 {name} {version}" for name in WEBS[6:]}, "the deploy went on")
    Path("web05.broken").unlink()


def deploys() -> None:
    with step("A rolling deploy", 6):
        check(deploy("v2") == 0, "the deploy has failed")
        check_version("v2")
    with step("A node fails, and the deploy is repeated", 6):
        fail_deploy("v3")
        check(deploy("v3") == 0, "the same command does not finish it")
        check_version("v3")
    with step("A node fails, and the deploy is rolled back", 6):
        fail_deploy("v4")
        check(show("serf rollback app").returncode == 0, "the rollback has failed")
        check_version("v3")


def restart(name: str, how: signal.Signals, delay: float, pause: float) -> None:
    time.sleep(delay)
    agents[name].end(how)
    time.sleep(pause)
    start_agent(name)


def restarts() -> None:
    for title, names in ("all web agents", WEBS), ("all agents", NODES):
        for how, pause in (signal.SIGINT, 0), (signal.SIGKILL, 0), (signal.SIGKILL, 4):
            with step(f"A restart of {title} within a second: {how.name}, {pause} s down", 6):
                with ThreadPoolExecutor(len(names)) as pool:
                    tasks = [pool.submit(restart, name, how, n / len(names), pause) for n, name in enumerate(names)]
                for task in tasks:
                    task.result()
                wait_for_all()


def wrong_key() -> None:
    with step("The balancer's agent has a wrong key for longer than -keep-time", 12):
        kill(agents["lb"])
        start_agent("lb", WRONG_KEY)
        time.sleep(70)
        kill(agents["lb"])
        start_agent("lb")
        wait_for_all()


def deaths() -> None:
    with step("One agent is killed", 11):
        kill(agents["web07"])
        seconds = wait_for("its server is dropped", lambda: servers() == WEBS[:6] + WEBS[7:], interval=0.05)
        print(f"  dropped after {seconds:.1f} s")
        check(seconds <= 3, "that is more than 3 s")
        start_agent("web07")
        wait_for_all()
    for count in 6, 8:
        with step(f"15 of 30 machines are killed, {count} web servers among them", 12 - count) as kills:
            victims = WEBS[:count] + OTHERS[count - 15:]
            kills.append(time.monotonic())
            for name in victims:
                kill_daemon(name)
            kill(*(agents[name] for name in victims))
            wait_for("their servers are dropped", lambda: servers() == WEBS[count:] and (
                count == 6 or "8 of 12 members are gone, switching" in Path("watch.log").read_text()))
            print(f"  dropped after {time.monotonic() - kills[0]:.1f} s")
            start_machines(victims)


def main(program: Path) -> int:
    os.environ["PATH"] += ":/usr/sbin"
    if not (shutil.which("haproxy") and shutil.which("curl")):
        print("Skipped: haproxy or curl is not installed.")
        return 0

    folder = Path(tempfile.mkdtemp(prefix="serf-balancer-"))
    os.chdir(folder)
    os.symlink(program, "serf")
    os.environ["PATH"] = f"{folder}:{os.environ['PATH']}"
    key = run("serf", "keygen", "-sign=me.key").strip()
    Path("signers.json").write_text(json.dumps({"run_signers": [f"me:{key}"]}))
    stop = threading.Event()
    agents.update((name, new_agent(name, folder)) for name in NODES)
    watch = Daemon("watch", folder)
    watch.spawn("env", f"SERF_RPC_ADDR={agents['lb'].rpc_address}", "sh", "-c", "exec " + install_recipe())
    try:
        for name in NODES:
            start_agent(name)
        check(shell(f"serf wait -alive={len(NODES)}").returncode == 0, "not all agents are alive")
        check(deploy("v1", batch="100%") == 0, "v1 has failed")
        wait_for_all()
        threading.Thread(target=load, args=(stop,)).start()
        for part in deploys, restarts, wrong_key, deaths:
            part()
    except Failure as fault:
        check(False, str(fault))
    finally:
        stop.set()
        kill(watch, *agents.values())
        for name in ["haproxy", *WEBS]:
            kill_daemon(name)

    if findings:
        print(f"Failed. The logs are in {folder}")
        return 1
    shutil.rmtree(folder)
    print("Passed.")
    return 0


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    sys.stdout.reconfigure(line_buffering=True)
    sys.exit(main(Path(sys.argv[1]).resolve(strict=True)))
