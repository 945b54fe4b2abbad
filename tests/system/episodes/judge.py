"""Compares the runs of the handlers with the events that the agents have confirmed. Each function yields findings."""
from collections.abc import Iterator

from ledger import Book, Ledger, Life, Run, Sent

# A job that was sent this long before a separation may not have ended on all nodes yet.
JOB_SECONDS = 5


def findings(ledger: Ledger) -> list[str]:
    found = losses(ledger)
    for book in (ledger.items, ledger.settings):
        for life in ledger.lives.values():
            found += wrong_runs(book, life)
    return [*found, *repeated_jobs(ledger)]


def losses(ledger: Ledger) -> list[str]:
    return [*lost_items(ledger), *lost_settings(ledger), *lost_jobs(ledger)]


def wrong_runs(book: Book, life: Life) -> Iterator[str]:
    last_runs: dict[str, Run] = {}
    newest: dict[Life, int] = {}
    for run in book.runs():
        if run.life != life.name:
            continue
        if run.payload not in book.sent:
            yield f"UNKNOWN: {life.name} ran '{run.payload}', which nobody sent"
            continue
        sent = book.sent[run.payload]
        earlier = last_runs.get(run.payload)
        last_runs[run.payload] = run
        # A run that a kill has interrupted is repeated, and is told so.
        if earlier and not (earlier.start in life.killed_starts and run.attempt > earlier.attempt):
            yield f"REPEATED: {life.name} ran {sent} again"
        elif sent.number < newest.get(sent.sender, 0):
            yield f"REORDERED: {life.name} ran {sent} after number {newest[sent.sender]}"
        elif sent.ended_at < life.born_at - 1:
            yield f"STALE: {life.name} ran {sent}, and exists only since {life.born_at:.1f} s"
        newest[sent.sender] = max(sent.number, newest.get(sent.sender, 0))


def lost_items(ledger: Ledger) -> Iterator[str]:
    ran = {(run.life, run.payload) for run in ledger.items.runs()}
    for sent in ledger.items.confirmed():
        missing = [life for life in survivors(ledger) if (life.name, sent.payload) not in ran]
        # The only copy may have been on a disk that was thrown away.
        if sent.sender.is_over and missing == survivors(ledger):
            continue
        for life in missing:
            if is_owed(sent, life) and not is_reported_loss(sent, [life]):
                yield f"LOST: {life.name} never ran {sent}"


def lost_settings(ledger: Ledger) -> Iterator[str]:
    """These events are coalesced, so only the last of each sender must run."""
    last_sent = {sent.sender: sent for sent in ledger.settings.confirmed() if not sent.sender.is_over}
    runs = [(run.life, ledger.settings.sent.get(run.payload)) for run in ledger.settings.runs()]
    for life in survivors(ledger):
        for sender, sent in last_sent.items():
            numbers = [ran.number for name, ran in runs if name == life.name and ran and ran.sender is sender]
            if is_owed(sent, life) and max(numbers, default=0) < sent.number and not is_reported_loss(sent, [life]):
                yield f"LOST: {life.name} never ran the setting {sent}"


def lost_jobs(ledger: Ledger) -> Iterator[str]:
    ran = {run.payload for run in ledger.jobs.runs()}
    for sent in ledger.jobs.confirmed():
        if sent.payload not in ran and not sent.sender.is_over and not is_reported_loss(sent, survivors(ledger)):
            yield f"LOST: nobody ran the job {sent}"


def repeated_jobs(ledger: Ledger) -> Iterator[str]:
    """A job runs again only if its worker has died, was cut off, or has stopped alone (docs/jobs.md)."""
    last_runs: dict[str, Run] = {}
    for run in ledger.jobs.runs():
        earlier = last_runs.get(run.payload)
        last_runs[run.payload] = run
        if earlier is None or run.payload not in ledger.jobs.sent:
            continue
        sent, worker = ledger.jobs.sent[run.payload], ledger.lives[earlier.life]
        if earlier.start in worker.killed_starts | worker.lone_starts:
            continue
        if any(start - JOB_SECONDS <= sent.ended_at and sent.began_at <= end for start, end in ledger.separations):
            continue
        yield f"REPEATED: {earlier.life} and {run.life} ran the job {sent}"


def survivors(ledger: Ledger) -> list[Life]:
    return [life for life in ledger.lives.values() if not life.is_over]


def is_owed(sent: Sent, life: Life) -> bool:
    return sent.sender is life or sent.began_at > life.joined_at


def is_reported_loss(sent: Sent, losers: list[Life]) -> bool:
    """Not even the sender's disk could hold the event, and an alarm has said that events are lost."""
    return (sent.sender.was_full(sent.began_at, sent.ended_at)
            and any(life.has_reported_loss for life in [sent.sender, *losers]))
