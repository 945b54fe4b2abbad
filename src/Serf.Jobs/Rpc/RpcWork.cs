using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Jobs.Rpc;

// The bodies with which a client runs jobs: docs/protocol/rpc.md#work.

/// <summary>Body of <c>work</c>.</summary>
internal struct WorkRequest : IRecord
{
    /// <summary>The longest <see cref="Handler"/>, in characters.</summary>
    public const int HandlerLengthMax = 128;

    /// <summary>The only version for handlers of events.</summary>
    public const int Version2 = 2;

    /// <summary>The name of the queue.</summary>
    public ByteString Name { get; set; }

    /// <summary>What results and lists call the client.</summary>
    public string Handler { get; set; }

    /// <summary>0 for one.</summary>
    public int Concurrency { get; set; }

    /// <summary>One more than the retries; 0 for the agent's setting.</summary>
    public int AttemptCount { get; set; }

    /// <summary>Zero for no backoff. Ask for <see cref="QueueList.IsCurrent"/> first.</summary>
    public TimeSpan BackoffFirst { get; set; }

    /// <summary>The longest pause, with <see cref="BackoffFirst"/>.</summary>
    public TimeSpan BackoffMax { get; set; }

    /// <summary>Null for none. It may not be valid.</summary>
    public readonly RetryBackoff? Backoff =>
        BackoffFirst == TimeSpan.Zero && BackoffMax == TimeSpan.Zero ? null : new(BackoffFirst, BackoffMax);

    /// <summary>Zero for the agent's setting.</summary>
    public TimeSpan Timeout { get; set; }

    /// <summary>The client knows <c>confirm-job</c>.</summary>
    public bool Confirms { get; set; }

    /// <summary>In place of a queue: <c>user</c> or <c>user:NAME</c>.</summary>
    public string Events { get; set; }

    /// <summary>With <see cref="Events"/>: a random number that the client keeps while it runs.</summary>
    public ulong Instance { get; set; }

    /// <summary>With <see cref="Events"/>: the instance expects events from before this connection.</summary>
    public bool Resumes { get; set; }

    /// <summary>With <see cref="Events"/>: <see cref="Version2"/>.</summary>
    public int Version { get; set; }

    /// <summary>With <see cref="Version"/>: the names of all handlers that the process has for these events.</summary>
    public IReadOnlyList<ByteString>? Siblings { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        AttemptCount = fields.Number(3, "Attempts"u8, AttemptCount);
        BackoffFirst =
            fields.Includes(BackoffFirst != default) ? fields.Duration(11, "BackoffFirst"u8, BackoffFirst) : default;
        BackoffMax = fields.Includes(BackoffMax != default) ? fields.Duration(12, "BackoffMax"u8, BackoffMax) : default;
        Concurrency = fields.Number(2, "Concurrency"u8, Concurrency);
        Confirms = fields.Flag(5, "Confirms"u8, Confirms, isOptional: true);
        Events = fields.Text(6, "Events"u8, Events);
        Handler = fields.Text(1, "Handler"u8, Handler);
        Instance = fields.Number(7, "Instance"u8, Instance);
        Name = fields.Text(0, "Name"u8, Name);
        Resumes = fields.Flag(8, "Resumes"u8, Resumes);
        Siblings = fields.Includes(Siblings is not null) ? fields.Texts(10, "Siblings"u8, Siblings) : null;
        Timeout = fields.Duration(4, "Timeout"u8, Timeout);
        Version = fields.Includes(Version > 0) ? fields.Number(9, "Version"u8, Version) : 0;
    }
}

/// <summary>A record of <c>work</c>.</summary>
internal struct WorkRecord(string kind, int run) : IRecord
{
    public const string Job = "job";
    public const string Cancel = "cancel";
    public const string Ping = "ping";
    public const string End = "end";
    public const string Gap = "gap";

    /// <summary>The <see cref="Run"/> of a gap. The runs of jobs and events begin at 1.</summary>
    public const int GapRun = 0;

    /// <summary>One of the constants.</summary>
    public string Kind { get; set; } = kind;

    /// <summary>Names the run on its connection.</summary>
    public int Run { get; set; } = run;

    public string Id { get; set; } = "";

    /// <summary>That of the queue, or of the event.</summary>
    public ByteString Name { get; set; }

    public int Attempt { get; set; }

    public byte[]? Payload { get; set; }

    public string Signer { get; set; } = "";

    public string File { get; set; } = "";

    /// <inheritdoc cref="EventRequest.Trace"/>
    public string Trace { get; set; } = "";

    /// <summary>The client may begin the job only after <c>confirm-job</c> has succeeded.</summary>
    public bool NeedsConfirmation { get; set; }

    /// <summary>Why a run is canceled: one of the words of <see cref="Cluster.Handlers.CancelReason"/>.</summary>
    public string Reason { get; set; } = "";

    /// <summary>The node that has sent the event; empty if it is not known.</summary>
    public ByteString Sender { get; set; }

    /// <summary>The events with which the client may continue the run.</summary>
    public IReadOnlyList<NextEvent>? Next { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Attempt = fields.Number(3, "Attempt"u8, Attempt);
        NeedsConfirmation = fields.Flag(7, "Confirm"u8, NeedsConfirmation, isOptional: true);
        File = fields.Text(6, "File"u8, File);
        Id = fields.Text(2, "ID"u8, Id);
        Name = fields.Text(9, "Name"u8, Name);
        Next = fields.Includes(Next is { Count: > 0 }) ? fields.Records(11, "Next"u8, Next) : null;
        Payload = fields.Bytes(4, "Payload"u8, Payload);
        Reason = fields.Text(8, "Reason"u8, Reason);
        Run = fields.Number(1, "Run"u8, Run);
        Sender = fields.Includes(!Sender.IsEmpty) ? fields.Text(12, "Sender"u8, Sender) : default;
        Signer = fields.Text(5, "Signer"u8, Signer);
        if (fields.Includes(Trace is { Length: > 0 }))
        {
            Trace = fields.Text(10, "Trace"u8, Trace);
        }

        Kind = fields.Text(0, "Type"u8, Kind);
    }
}

/// <summary>A further event of a batch.</summary>
internal record struct NextEvent(string Id, ByteString Name, byte[]? Payload, ByteString Sender, string Signer)
    : IRecord
{
    public NextEvent(UserEvent next)
        : this(next.Id.ToString(), next.Name, next.Payload, next.Sender, next.Admission?.Signer?.Name ?? "")
    {
    }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Id = fields.Text(0, "ID"u8, Id);
        Name = fields.Text(1, "Name"u8, Name);
        Payload = fields.Bytes(2, "Payload"u8, Payload);
        Sender = fields.Text(3, "Sender"u8, Sender);
        Signer = fields.Text(4, "Signer"u8, Signer);
    }
}

/// <summary>An event of a batch that has succeeded.</summary>
internal record struct PassedEvent(TimeSpan Duration) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Duration = fields.Duration(0, "Duration"u8, Duration);
}

/// <summary>Body of <c>confirm-job</c>.</summary>
internal struct ConfirmJobRequest(int run) : IRecord
{
    public int Run { get; set; } = run;

    void IRecord.Visit<TFields>(ref TFields fields) => Run = fields.Number(0, "Run"u8, Run);
}

/// <summary>Body of <c>finish-job</c>.</summary>
internal struct FinishJobRequest : IRecord
{
    public int Run { get; set; }

    /// <summary>Empty for success.</summary>
    public string Failure { get; set; }

    public byte[]? Output { get; set; }

    /// <summary>No retry can help with the failure.</summary>
    public bool IsFatal { get; set; }

    /// <summary>The job waits again, and the run does not count.</summary>
    public bool Releases { get; set; }

    /// <summary>The events of a batch that have succeeded. The other fields are about the event after them.</summary>
    public IReadOnlyList<PassedEvent>? Passed { get; set; }

    /// <summary>That event is still running, and the run stays open.</summary>
    public bool Continues { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Continues = fields.Flag(5, "Continues"u8, Continues, isOptional: true);
        Failure = fields.Text(1, "Failure"u8, Failure);
        IsFatal = fields.Flag(6, "Fatal"u8, IsFatal, isOptional: true);
        Output = fields.Bytes(2, "Output"u8, Output);
        Passed = fields.Includes(Passed is { Count: > 0 }) ? fields.Records(4, "Passed"u8, Passed) : null;
        Releases = fields.Flag(3, "Release"u8, Releases);
        Run = fields.Number(0, "Run"u8, Run);
    }
}
