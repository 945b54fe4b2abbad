using System;
using Serf.Cluster.Marks;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.History;

/// <summary>The result of one handler run for one event.</summary>
/// <param name="Attempt">The number of the run: 1 for the first.</param>
/// <param name="Failure">Why it failed; empty for success.</param>
/// <param name="EndedAt">Milliseconds since 1970.</param>
/// <param name="Output">The end of the output.</param>
/// <param name="IsOver">The handler will not be retried automatically for this event.</param>
internal sealed record HandlerResult(
    string Command, int Attempt, string Failure, TimeSpan Duration, long EndedAt, byte[] Output, bool IsOver)
{
    private const byte OverFlag = 1;
    private const byte RetrySignerFlag = 2;
    private const byte FetchOnlyFlag = 4;
    private const byte ShortenedFlag = 8;
    private const byte OwnFailureFlag = 16;
    private const int LastLineSizeMax = 200;

    public bool IsSuccess => Failure.Length == 0;

    public FailureKind Kind => FailureText.KindOf(Failure);

    /// <summary>The result is that of the wait for a return and a check, and not of a program.</summary>
    public bool IsVerdict => Command == HealthWait.VerdictName;

    /// <summary>A stop of the agent or the machine has ended the run. A crash leaves no duration.</summary>
    public bool IsCutOff => FailureText.IsCutOff(Kind, Duration);

    /// <summary>The end of the last line of the output that is not empty and no part of a stack trace.</summary>
    public string LastLine
    {
        get
        {
            ReadOnlySpan<byte> text = StackTraces.Trim(Output).TrimEnd(" \t\r\n"u8);
            ReadOnlySpan<byte> line = text[(text.LastIndexOf((byte)'\n') + 1)..];
            return ByteText.FromBytes(line[Math.Max(line.Length - LastLineSizeMax, 0)..]);
        }
    }

    /// <summary>Who signed the retry that caused this run; empty for none.</summary>
    public string RetrySigner { get; init; } = "";

    /// <summary>The node only had to fetch the files of a rollout, so the handler has not run.</summary>
    public bool IsFetchOnly { get; init; }

    /// <summary>
    /// Earlier releases must not find the result in the store. At a retry they would run the handler of that name,
    /// although they know neither files nor commands. Only the writer of the record uses this.
    /// </summary>
    public bool IsHiddenFromEarlier { get; init; }

    /// <summary>Output or earlier runs may have been left out, so that the report fits into a packet.</summary>
    public bool IsShortened { get; init; }

    /// <summary>The run has failed, and is known not to be that of a persistent handler's process.</summary>
    public bool IsOwnFailure { get; init; }

    /// <summary>The output or the failure may have text that a persistent handler wrote about other events.</summary>
    public bool MayQuoteOthers => !IsSuccess && !IsOwnFailure;

    internal void Write(ByteBuffer output, int outputSizeMax = int.MaxValue)
    {
        Varint.WriteText(ByteText.ToBytes(Command), output);
        Varint.Write((ulong)Attempt, output);
        Varint.WriteText(ByteText.ToBytes(Failure), output);
        Varint.Write((ulong)Duration.TotalMilliseconds, output);
        Varint.Write((ulong)EndedAt, output);
        output.WriteByte((byte)((IsOver ? OverFlag : 0) | (RetrySigner.Length > 0 ? RetrySignerFlag : 0)
            | (IsFetchOnly ? FetchOnlyFlag : 0) | (IsShortened ? ShortenedFlag : 0)
            | (IsOwnFailure ? OwnFailureFlag : 0)));
        Varint.WriteText(Output.AsSpan(Math.Max(Output.Length - outputSizeMax, 0)), output);
        if (RetrySigner.Length > 0)
        {
            Varint.WriteText(ByteText.ToBytes(RetrySigner), output);
        }
    }

    /// <summary>Like <see cref="Read"/>, for <see cref="EndedAt"/> alone.</summary>
    internal static long ReadEndedAt(ref VarintReader parts)
    {
        _ = parts.Text();
        _ = parts.Number();
        _ = parts.Text();
        _ = parts.Number();
        return (long)Math.Min(parts.Number(), long.MaxValue);
    }

    /// <summary>Reads what <see cref="Write"/> has written.</summary>
    internal static HandlerResult Read(ref VarintReader parts)
    {
        ulong flags;
        return new(
            ByteText.FromBytes(parts.Text()),
            (int)Math.Min(parts.Number(), int.MaxValue),
            ByteText.FromBytes(parts.Text()),
            TimeSpan.FromMilliseconds(Math.Min(parts.Number(), uint.MaxValue)),
            (long)Math.Min(parts.Number(), long.MaxValue),
            IsOver: ((flags = parts.Fixed(sizeof(byte))) & OverFlag) != 0,
            Output: parts.Text().ToArray())
        {
            IsFetchOnly = (flags & FetchOnlyFlag) != 0,
            IsShortened = (flags & ShortenedFlag) != 0,
            IsOwnFailure = (flags & OwnFailureFlag) != 0,
            RetrySigner = (flags & RetrySignerFlag) != 0 ? ByteText.FromBytes(parts.Text()) : "",
        };
    }
}
