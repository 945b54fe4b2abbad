using System;
using System.Globalization;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Once.Rpc;

/// <summary>Body of <c>once</c>. The fields are those of <see cref="OnceParameters"/>.</summary>
internal record struct OnceRequest(ByteString Key, int VoterCountMin, TimeSpan Keep, TimeSpan Timeout) : IRecord
{
    public bool ReportsRun { get; set; }

    public int NameSize { get; set; }

    public bool AllowsOverlap { get; set; }

    public TimeSpan Period { get; set; }

    internal readonly OnceParameters Parameters => new(Key, VoterCountMin, Keep, Timeout)
    {
        ReportsRun = ReportsRun,
        NameSize = NameSize,
        AllowsOverlap = AllowsOverlap,
        Period = Period,
    };

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Keep = fields.Duration(2, "Keep"u8, Keep);
        Key = fields.Text(0, "Key"u8, Key);
        NameSize = fields.Number(4, "NameSize"u8, NameSize);
        VoterCountMin = fields.Number(1, "Of"u8, VoterCountMin);
        AllowsOverlap = fields.Flag(5, "Overlap"u8, AllowsOverlap);
        Period = fields.Includes(Period != default) ? fields.Duration(7, "Period"u8, Period) : default;
        ReportsRun = fields.Flag(6, "Reports"u8, ReportsRun);
        Timeout = fields.Duration(3, "Timeout"u8, Timeout);
    }
}

/// <summary>Reply to <c>once</c>. All strings are empty if the call was refused.</summary>
/// <param name="Ticket">For <c>once-run</c>; empty unless the call has won and reports its run.</param>
internal record struct OnceReply(string Outcome, string Detail, string Ticket = "") : IRecord
{
    /// <summary>The values of <see cref="Outcome"/>.</summary>
    public const string Won = "won";
    public const string Taken = "taken";
    public const string Busy = "busy";
    public const string NoMajority = "no-majority";

    internal static string TextOf(OnceTicket? ticket) =>
        ticket is { } known ? $"{known.Call:x16}{known.Instance:x2}" : "";

    internal static OnceTicket? Parse(string text) => text.Length == 18
        && ulong.TryParse(text.AsSpan(0, 16), NumberStyles.AllowHexSpecifier, null, out ulong call)
        && byte.TryParse(text.AsSpan(16), NumberStyles.AllowHexSpecifier, null, out byte instance)
            ? new OnceTicket(call, instance)
            : null;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Detail = fields.Text(1, "Detail"u8, Detail);
        Outcome = fields.Text(0, "Outcome"u8, Outcome);
        Ticket = fields.Includes(Ticket is { Length: > 0 }) ? fields.Text(2, "Ticket"u8, Ticket) : "";
    }
}

/// <summary>Body of <c>once-run</c>: what has become of the command of a call that has won.</summary>
/// <param name="State">One of the constants.</param>
/// <param name="Detail">The exit status, or why the command could not start.</param>
internal record struct OnceRunRequest(
    ByteString Key, int NameSize, TimeSpan Keep, string Ticket, string State, string Detail) : IRecord
{
    public const string Running = "running";
    public const string Ended = "ended";
    public const string NotStarted = "not-started";

    /// <summary>The client lacks the program, and so has made no call and has no ticket.</summary>
    public const string Due = "due";

    /// <inheritdoc cref="OnceParameters.Period"/>
    public TimeSpan Period { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Detail = fields.Text(5, "Detail"u8, Detail);
        Keep = fields.Duration(2, "Keep"u8, Keep);
        Key = fields.Text(0, "Key"u8, Key);
        NameSize = fields.Number(1, "NameSize"u8, NameSize);
        Period = fields.Includes(Period != default) ? fields.Duration(6, "Period"u8, Period) : default;
        State = fields.Text(4, "State"u8, State);
        Ticket = fields.Text(3, "Ticket"u8, Ticket);
    }
}

/// <summary>Reply to <c>reset-voters</c>.</summary>
/// <param name="Voters">The names, separated by commas.</param>
internal record struct VotersReply(string Voters) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Voters = fields.Text(0, "Voters"u8, Voters);
}

/// <summary>Body of <c>once-forget</c>.</summary>
internal record struct OnceForgetRequest(ByteString Name) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Name = fields.Text(0, "Name"u8, Name);
}

/// <summary>Reply to <c>once-forget</c>.</summary>
/// <param name="WasKnown">The agent itself knew the job.</param>
internal record struct OnceForgetReply(bool WasKnown) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        WasKnown = fields.Flag(0, "Known"u8, WasKnown);
    }
}
