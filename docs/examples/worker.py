import contextlib
import signal
import threading
import time
from serf import Serf

stopping = False


def work(payload, canceled):
    """Sleeps for the seconds in the payload. Returns the output; an exception fails the job."""
    if canceled.wait(float(payload)):
        raise RuntimeError("canceled")
    return b"slept"


def run(agent, job, runs):
    answer = {"Run": job["Run"]}
    print("begin", job["ID"], flush=True)
    try:
        answer["Output"] = work(job["Payload"] or b"", runs[job["Run"]])
    except Exception as error:
        answer["Failure"] = repr(error)
    del runs[job["Run"]]
    with contextlib.suppress(OSError):
        agent.send("finish-job", answer)


def serve(agent):
    """Runs jobs until the agent confirms the stop, or the connection ends."""
    def stop(*_):
        global stopping
        stopping = True
        agent.send("stop", {"Stop": agent.stream})

    runs = {}  # For each run, the event that cancels it.
    records = agent.records("work", {"Name": "sleep", "Handler": "worker.py", "Concurrency": 4})
    signal.signal(signal.SIGTERM, stop)
    try:
        for record in records:
            if record["Type"] == "job":
                runs[record["Run"]] = threading.Event()
                threading.Thread(target=run, args=(agent, record, runs)).start()
            elif record["Type"] == "cancel":
                runs.get(record["Run"], threading.Event()).set()
            elif record["Type"] == "end":
                return
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        agent.close()
        for canceled in list(runs.values()):  # Another worker will begin these jobs.
            canceled.set()


while not stopping:
    try:
        serve(Serf())
    except OSError as error:
        print("disconnected:", error, flush=True)
        time.sleep(1)
