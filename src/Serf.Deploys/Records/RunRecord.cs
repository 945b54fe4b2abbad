using System;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Records;

/// <summary>How far a recorded run has come.</summary>
internal enum RecordState : byte
{
    Running,

    /// <summary>The run is over, and the node has yet to return or to pass its check.</summary>
    Unchecked,
    Ok,
    Failed,
}

/// <summary>
/// The last run that a node has begun for a name, or for a rollout of a command
/// (<c>docs/protocol/rollouts.md#records</c>).
/// </summary>
/// <param name="Failure">Why the run has failed, or is still unchecked; empty for neither.</param>
internal sealed record RunRecord(RunMark Mark, RecordState State, string Failure = "")
{
    /// <summary>With these, the record and two more marks fit into a packet.</summary>
    public const int OutputSizeMax = 400;

    /// <inheritdoc cref="OutputSizeMax"/>
    public const int FailureSizeMax = 160;

    /// <summary>The pause before a catch-up has reached its limit long before.</summary>
    public const int RestartCountMax = 15;

    private const ulong ReturnedFlag = 1;
    private const ulong CutOffFlag = 2;
    private const ulong UnchangedFlag = 4;
    private const ulong FailedCheckFlag = 8;
    private const ulong MissedReturnFlag = 16;
    private const ulong ReturnedLateFlag = 32;
    private const int RestartCountShift = 6;

    /// <summary>The end of what the last failed check has printed.</summary>
    public byte[] Output { get; init; } = [];

    /// <summary>The agent or the machine has started anew, as the batch expects.</summary>
    public bool HasReturned { get; init; }

    /// <summary>That restart has ended the run, so its exit code is unknown.</summary>
    public bool IsCutOff { get; init; }

    /// <summary>No program has started, because the node had this version already.</summary>
    public bool IsUnchanged { get; init; }

    /// <summary>The program has succeeded, and only its check has failed.</summary>
    public bool HasFailedCheck { get; init; }

    /// <summary>It has failed because the agent or the machine had not started anew at the timeout.</summary>
    public bool HasMissedReturn { get; init; }

    /// <summary>The return that it has missed has come since.</summary>
    public bool HasReturnedLate { get; init; }

    /// <summary>
    /// For a catch-up: how many tries in a row before it have failed, and were followed by a restart of the agent.
    /// </summary>
    public int RestartCount { get; init; }

    public static RunRecord Read(ref VarintReader fields)
    {
        RunMark mark = RunMark.Read(ref fields);
        RecordState state = (RecordState)fields.Number((ulong)RecordState.Failed);
        ulong flags = fields.Number();
        return new(mark, state, ByteText.FromBytes(fields.Text()))
        {
            Output = fields.Text().ToArray(),
            HasReturned = (flags & ReturnedFlag) != 0,
            IsCutOff = (flags & CutOffFlag) != 0,
            IsUnchanged = (flags & UnchangedFlag) != 0,
            HasFailedCheck = (flags & FailedCheckFlag) != 0,
            HasMissedReturn = (flags & MissedReturnFlag) != 0,
            HasReturnedLate = (flags & ReturnedLateFlag) != 0,
            RestartCount = (int)((flags >> RestartCountShift) & RestartCountMax),
        };
    }

    public void Write(ByteBuffer output)
    {
        Mark.Write(output);
        Varint.Write((ulong)State, output);
        Varint.Write(
            (HasReturned ? ReturnedFlag : 0) | (IsCutOff ? CutOffFlag : 0) | (IsUnchanged ? UnchangedFlag : 0)
            | (HasFailedCheck ? FailedCheckFlag : 0) | (HasMissedReturn ? MissedReturnFlag : 0)
            | (HasReturnedLate ? ReturnedLateFlag : 0) | ((ulong)RestartCount << RestartCountShift),
            output);
        byte[] failure = ByteText.ToBytes(Failure);
        Varint.WriteText(failure.AsSpan(0, Math.Min(failure.Length, FailureSizeMax)), output);
        Varint.WriteText(Output.AsSpan(Math.Max(Output.Length - OutputSizeMax, 0)), output);
    }
}
