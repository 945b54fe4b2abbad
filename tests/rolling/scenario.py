"""scenario.py SERF WEB_DLL JOBS: restarts and kills a web application under requests and jobs. See tests/README.md.

Three servers have an agent and an instance each. Like a load balancer, this script sends nothing to a server that it is
about to restart. The instances still call each other through service discovery, which has to notice that by itself.
"""

import collections
import contextlib
import http.client
import itertools
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

SERF, WEB = (os.path.abspath(path) for path in sys.argv[1:3])
JOBS = int(sys.argv[3])
FOLDER = tempfile.mkdtemp(prefix="serf-rolling-")  # short, for the paths of sockets
BATCH = 50
LIMIT = 180

answers = collections.Counter()
errors = []
problems = []
ids = []
began = time.monotonic()


class Failure(Exception):
    pass


def say(text):
    print(f"{time.monotonic() - began:6.1f} s  {text}", flush=True)


def wait_for(condition, what, limit=LIMIT):
    start = time.monotonic()
    while not condition():
        if time.monotonic() - start > limit:
            raise Failure(f"waited {limit} s for {what}")
        time.sleep(0.2)


def serf(*words, check=True):
    ended = subprocess.run([SERF, *words], capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=LIMIT)
    if check and ended.returncode != 0:
        raise Failure(f"serf {words[0]}: {ended.stdout}{ended.stderr}")
    return ended.stdout.strip() if ended.returncode == 0 else None


class Server:
    def __init__(self, number):
        self.name, self.host = f"web{number}", f"127.0.61.{number}"
        self.folder = f"{FOLDER}/{self.name}"
        self.address = f"unix://{self.folder}/serf.sock"
        self.place = [f"-dir={self.folder}", f"-node={self.name}", f"-bind={self.host}"]
        self.processes = {}
        self.is_serving, self.callers = False, 0

    def call(self, command, *words, check=True):
        return serf(command, f"-rpc-addr={self.address}", *words, check=check)

    def request(self, method, path):
        """Returns the status, or 0 without a response, and the body or the error."""
        with contextlib.closing(http.client.HTTPConnection(self.host, 8080, timeout=LIMIT)) as connection:
            try:
                connection.request(method, path)
                response = connection.getresponse()
                return response.status, response.read().decode()
            except (OSError, http.client.HTTPException) as error:
                return 0, repr(error)

    def start(self, part):
        command = [SERF, "agent", f"-config-dir={self.folder}"] if part == "agent" else [
            "dotnet", WEB, f"--urls=http://{self.host}:8080", f"--Serf:Agent={self.address}",
            f"--Ledger={self.folder}.ledger", "--Logging:LogLevel:Microsoft.AspNetCore=Warning",
            "--Logging:LogLevel:System.Net.Http=Warning"]
        with open(f"{self.folder}.{part}.log", "a") as log:
            self.processes[part] = subprocess.Popen(command, stdout=log, stderr=log, cwd=FOLDER)
        if part == "agent":
            wait_for(lambda: self.call("members", check=False), f"the agent of {self.name}")

    def stop(self, part, how):
        process = self.processes.pop(part)
        process.send_signal(how)
        if process.wait(LIMIT) != 0 and how != signal.SIGKILL:
            raise Failure(f"the {part} of {self.name} has exited with {process.returncode}")

    def serve(self):
        wait_for(lambda: self.request("GET", "/ready") == (200, "Healthy"), f"the instance of {self.name}")
        for server in SERVERS:
            wait_for(lambda: server.call("members", f"-name={self.name}", "-status=alive", "-tag=service.web=.+"),
                     f"the service of {self.name}")
        self.is_serving = True

    def restart(self, parts, how):
        with balancer:
            self.is_serving = False
        wait_for(lambda: self.callers == 0, f"the requests to {self.name}")
        for part in parts:
            self.stop(part, how)
        for part in reversed(parts):
            self.start(part)
        self.serve()


SERVERS = [Server(number) for number in (1, 2, 3)]
balancer = threading.Lock()
turns = itertools.cycle(SERVERS)


def balanced(method, path):
    with balancer:
        server = next(server for server in turns if server.is_serving)
        server.callers += 1
    try:
        status, body = server.request(method, path)
    finally:
        with balancer:
            server.callers -= 1
    if status != 200:
        errors.append(f"at {time.monotonic() - began:.1f} s, {method} {path} on {server.name}: {status} {body}")
    return body if status == 200 else None


def load(ending):
    while not ending.wait(0.01):
        if name := balanced("GET", "/call"):
            answers[name] += 1


def send(first, end):
    for number in range(first, end, BATCH):
        ids.extend((balanced("POST", f"/orders?first={number}&count={min(BATCH, end - number)}") or "").split())


def ledger(word):
    runs = collections.Counter()
    for server in SERVERS:
        with contextlib.suppress(FileNotFoundError), open(f"{server.folder}.ledger") as file:
            runs.update(int(line.split()[1]) for line in file if line.startswith(word) and line.endswith("\n"))
    return runs


def with_jobs(first, count, steps):
    """Takes each step while its share of the jobs is sent and runs. Returns how many jobs have begun more than once."""
    for index, (name, step) in enumerate(steps):
        start, end = (first + count * part // len(steps) for part in (index, index + 1))
        sender = threading.Thread(target=send, args=(start, end), daemon=True)
        sender.start()
        wait_for(lambda: max(ledger("begun"), default=-1) >= start, "the first job of a step")
        say(name)
        step()
        sender.join()

    numbers = range(first, first + count)
    wait_for(lambda: ledger("done").keys() >= set(numbers), "all jobs", limit=LIMIT + count / 20)
    for job in ids[::max(len(ids) // 100, 1)]:
        if (status := balanced("GET", f"/result?id={job}")) != "Succeeded":
            problems.append(f"the result of job {job} is {status}")
    for server in SERVERS:
        wait_for(lambda: '"id"' not in server.call("queue", "-list", "-format=json", "orders"), "an empty queue")
    begun = ledger("begun")
    return sum(begun[number] > 1 for number in numbers)


def restarts(verb, how, *groups):
    return [(f"{verb} the {' and the '.join(parts)} of {server.name}",
             lambda server=server, parts=parts: server.restart(parts, how)) for parts in groups for server in SERVERS]


def set_up():
    key = serf("keygen", f"-sign={FOLDER}/ops.key")
    serf("init", *SERVERS[0].place, f"-signer=ops:{key}")
    SERVERS[0].start("agent")
    for server in SERVERS[1:]:
        serf("join", *server.place, SERVERS[0].call("invite"))
        server.start("agent")
    for server in SERVERS:
        server.start("instance")
    for server in SERVERS:
        server.serve()


def run_everywhere():
    SERVERS[0].call("run", f"-sign={FOLDER}/ops.key", "--", f"echo ran >>{FOLDER}/ran")
    with open(f"{FOLDER}/ran") as file:
        if (count := len(file.readlines())) != len(SERVERS):
            raise Failure(f"the command has run {count} times")


def run():
    set_up()
    ending = threading.Event()
    callers = [threading.Thread(target=load, args=(ending,), daemon=True) for _ in range(4)]
    for caller in callers:
        caller.start()
    repeated = with_jobs(0, JOBS, [
        *restarts("restart", signal.SIGTERM, ["instance", "agent"], ["agent"]),
        ("rotate the key", lambda: SERVERS[1].call("keys", "-rotate")),
        ("run a command on all servers", run_everywhere)])
    ending.set()
    for caller in callers:
        caller.join()
    say(f"{JOBS} jobs: none lost, {repeated} repeated. {answers.total()} requests {dict(answers)}, {len(errors)} failed")
    problems.extend([*errors[:10], *(["jobs were repeated"] if repeated else []),
                     *(["not all instances have answered"] if len(answers) < len(SERVERS) else [])])

    repeated = with_jobs(JOBS, JOBS // 2, restarts("kill", signal.SIGKILL, ["instance"], ["agent"]))
    say(f"{JOBS // 2} jobs with kills: none lost, {repeated} repeated")
    if problems:
        raise Failure("\n".join(problems))


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        run()
    except Failure as failure:
        say(f"FAILED: {failure}\nThe logs are in {FOLDER}.")
        return 1
    finally:
        for server in SERVERS:
            for part in list(server.processes):
                server.stop(part, signal.SIGKILL)
    shutil.rmtree(FOLDER)
    say("Passed.")
    return 0


sys.exit(main())
