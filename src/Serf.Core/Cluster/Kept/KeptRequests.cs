using System;
using System.Collections.Generic;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;

namespace Serf.Cluster.Kept;

/// <summary>
/// Compares this node's handlers with the table (<c>docs/protocol/kept.md#runs</c>). If one is behind, the node fetches
/// the files, and then sends the record to itself. The run has the order, retries and results of any stored event.
/// </summary>
/// <param name="save">Runs when the table has changed.</param>
internal sealed class KeptRequests(
    NodeContext node, KeptTable table, KeptExchange exchange, FileExchange files, KeptRequests.Sender send,
    Action<Tags, Instant> setTags, Action<Instant> save)
    : NodePart(node)
{
    // After a request that has started no handler, as when no live member has the files.
    private static readonly Backoff _backoff = new(TimeSpan.FromSeconds(10), TimeSpan.FromMinutes(10));

    // No end is reported for an event that an operator has skipped.
    private static readonly TimeSpan _timeout = TimeSpan.FromHours(1);

    private readonly List<Request> _requests = [];
    private List<KeptName> _states = [];
    private Tags _tags = Tags.Empty;

    /// <summary>Sends an event, and calls back with null or the reason why it was not sent.</summary>
    public delegate void Sender(ByteString wireName, byte[]? payload, Action<string?> onCompleted, Instant now);

    /// <summary>Passes the names, and whether the table is current, to <see cref="KeptRuns.Update"/>.</summary>
    public Action<List<KeptName>, bool>? Tell { get; set; }

    /// <summary>The table has changed, or a comparison has begun or ended.</summary>
    public void Update() => Tell?.Invoke(
        table.Entries.ConvertAll(static entry => new KeptName(entry.Name, entry.Serial, entry.IsDeleted)),
        exchange.IsCurrent);

    /// <summary>This node's tags have changed.</summary>
    public void Wake(Instant now)
    {
        if (_states.Count > 0)
        {
            DueAt = now;
        }
    }

    /// <summary>Takes the answer of the handlers.</summary>
    /// <param name="over">The event for which a handler has run for the last time; null for none.</param>
    public void Report(List<KeptName> states, UserEvent? over, bool hasFailed, Instant now)
    {
        _states = states;
        DueAt = now;
        if (over is null || table.Find(over.Name) is not { } entry)
        {
            return;
        }

        ulong content = KeptVersion.ContentOf(over);
        if (content != entry.Content && states.Exists(one => one.Name == over.Name && one.Content == content))
        {
            entry.Content = content;
            entry.Label = KeptEntry.LabelOf(over);
            save(now);
        }

        if (over.Keep is { Step: KeepStep.Record } mark)
        {
            // The run may belong to a request of an earlier agent, while this one still fetches.
            _requests.Find(one => one.Entry == entry && one.Serial == mark.Serial && one.Claim is null)
                ?.End(hasFailed, now);
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        foreach (Request outdated in _requests.FindAll(static one => one.Entry.Serial != one.Serial))
        {
            _requests.Remove(outdated);
            Release(outdated);
        }

        List<KeyValuePair<ByteString, ByteString>> tags = [];
        List<string> failed = [];
        foreach (KeptName state in _states)
        {
            if (table.Find(state.Name) is not { IsDeleted: false } entry)
            {
                continue;
            }

            bool isBehind = entry.Record is { } kept && state.Serial < entry.Serial
                && kept.Target?.Selects(Node.Name, Node.Tags) != false;
            bool hasRequestFailed = isBehind && _requests.Exists(one => one.Entry == entry && one.HasFailed);
            if (state.Content == KeptVersion.Failed || hasRequestFailed)
            {
                failed.Add(entry.Name.ToString());
            }

            if (state.Content > KeptVersion.Failed)
            {
                tags.Add(Tag(KeptEntry.TagPrefix + entry.Name, entry.LabelOf(state.Content)));
            }

            if (isBehind && exchange.IsCurrent && Node.IsAlive)
            {
                Ask(entry, entry.Record!, state, now);
            }
        }

        if (failed.Count > 0)
        {
            tags.Add(Tag(KeptEntry.FailedTag, string.Join(',', failed)));
        }

        if (Tags.From(tags) is { } wanted && !wanted.IsSameAs(_tags))
        {
            _tags = wanted;
            Node.Later(at => setTags(wanted, at));
        }
    }

    public override void Verify()
    {
        foreach (Request request in _requests)
        {
            Invariant.Holds(request.Claim is null || request.RepeatAt == Instant.Never, "a request has one fetch");
            Invariant.Holds(request.Serial <= request.Entry.Serial, "the serial of a name never falls");
            Invariant.Holds(_requests.Find(one => one.Entry == request.Entry) == request, "a name has one request");
        }
    }

    private static KeyValuePair<ByteString, ByteString> Tag(string key, string value) =>
        new(ByteString.FromText(key), ByteString.FromText(value));

    private void Ask(KeptEntry entry, UserEvent record, KeptName state, Instant now)
    {
        if (_requests.Find(one => one.Entry == entry) is not { } request)
        {
            request = new Request(entry, entry.Serial) { RepeatAt = now };
            _requests.Add(request);
        }

        if (request.RepeatAt <= now)
        {
            request.Count++;
            if (record.Files is null || state.Content == KeptVersion.ContentOf(record))
            {
                Send(request, record, now);
            }
            else
            {
                Fetch(request, record);
            }
        }

        DueAt = Instant.Min(DueAt, request.RepeatAt);
    }

    // A run holds its handler's turn while it waits for files. So files that are lost must not get as far as a run,
    // or the repeated requests would keep the handler from all other events.
    private void Fetch(Request request, UserEvent record)
    {
        FileClaim claim = new(record, isReplaceable: false, ended => Node.Later(at => Fetched(request, ended, at)))
        {
            IsForProgram = false,
        };
        Node.Log.Write(
            LogLevel.Info, $"serf: Fetching the files of the kept event {record.Name} {KeptEntry.LabelOf(record)}");
        request.Claim = claim;
        request.RepeatAt = Instant.Never;
        Node.Later(at => files.Claim(claim, at));
    }

    private void Fetched(Request request, FileClaim claim, Instant now)
    {
        // A later record has replaced the request.
        if (request.Claim != claim)
        {
            return;
        }

        Release(request);
        if (claim.Error is { } error)
        {
            Fail(request, error, now);
            return;
        }

        Send(request, claim.Event, now);
        Wake(now);
    }

    private void Release(Request request)
    {
        if (request.Claim is { } claim)
        {
            request.Claim = null;
            Node.Later(at => files.Release(claim, at));
        }
    }

    private void Send(Request request, UserEvent record, Instant now)
    {
        request.RepeatAt = now + _timeout;
        Node.Log.Write(LogLevel.Info, $"serf: Running the kept event {record.Name} {KeptEntry.LabelOf(record)}");
        ByteString name = new EventTarget([Node.Name], EventTarget.In(record.WireName).WireTags)
            .AddTo(EventTarget.NameIn(record.WireName));
        Node.Later(at => send(name, record.Payload is [] ? null : record.Payload, Sent, at));

        void Sent(string? error)
        {
            if (error is not null)
            {
                Fail(request, error, now);
            }
        }
    }

    private void Fail(Request request, string error, Instant now)
    {
        Node.Log.Write(LogLevel.Warn, $"serf: Cannot run the kept event {request.Entry.Name} yet: {error}");
        request.End(hasFailed: true, now);
        Wake(now);
    }

    private sealed class Request(KeptEntry entry, ulong serial)
    {
        public KeptEntry Entry => entry;

        public ulong Serial => serial;

        public int Count { get; set; }

        /// <summary>Null unless the files are being fetched.</summary>
        public FileClaim? Claim { get; set; }

        public Instant RepeatAt { get; set; }

        public bool HasFailed { get; private set; }

        public void End(bool hasFailed, Instant now)
        {
            RepeatAt = now + _backoff.DelayAfter(Count - 1);
            HasFailed = hasFailed;
        }
    }
}
