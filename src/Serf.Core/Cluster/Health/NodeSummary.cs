using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Deploys.Alarms;
using Serf.Deploys.Records;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Health;

/// <summary>
/// A node's answer to <see cref="RecordProbe.Summary"/>. It travels as the output of a result
/// (<c>docs/protocol/alarms.md#answers</c>).
/// </summary>
internal sealed record NodeSummary(List<RecordSummary> Records, List<OnceEnd> OnceEnds, ulong NewSince = 0)
    : RolloutSummary(Records, NewSince)
{
    private const string ResultName = "-summary";
    private const ulong RecordType = 1;
    private const ulong OnceEndType = 2;
    private const ulong FailedRolloutType = 3;
    private const ulong TrialType = 4;
    private const ulong BegunType = 5;
    private const ulong VoterType = 6;
    private const ulong StateType = 7;
    private const ulong FaultType = 8;
    private const ulong BacklogType = 9;

    private const ulong StoppingFlag = 1;
    private const ulong SettledFlag = 2;
    private const ulong OnceFlag = 4;

    /// <inheritdoc cref="OnceCoordinator.VoterPair"/>
    public List<string> VoterPair { get; init; } = [];

    /// <summary>It knows a key or a job of <c>serf once</c>.</summary>
    public bool UsesOnce { get; init; }

    /// <inheritdoc cref="OnceTimeliness.Timely" path="/returns"/>
    public List<ulong> TimelyJobs { get; init; } = [];

    /// <summary>The most important first.</summary>
    public List<NodeFault> Faults { get; init; } = [];

    /// <summary>Null if no event waits for a handler.</summary>
    public Backlog? Backlog { get; init; }

    /// <summary>The result is a summary, but perhaps not a whole one.</summary>
    public static bool IsIn(IReadOnlyList<HandlerResult> results) => results is [{ Command: ResultName }];

    /// <returns>Null if there is none, or only a part.</returns>
    public static NodeSummary? In(IReadOnlyList<HandlerResult> results)
    {
        if (!IsIn(results) || results[0].IsShortened)
        {
            return null;
        }

        VarintReader entries = new(results[0].Output);
        NodeSummary summary = new([], [], entries.Number()) { MayLackRecords = entries.Number() != 0 };
        while (!entries.Rest.IsEmpty)
        {
            ulong type = entries.Number();
            VarintReader fields = new(entries.Text());
            if (type == RecordType)
            {
                summary.Records.Add(RecordSummary.Read(ref fields));
            }
            else if (type == OnceEndType)
            {
                summary.OnceEnds.Add(OnceEnd.Read(ref fields));
            }
            else if (type == FailedRolloutType)
            {
                summary.FailedRollouts.Add(FailedRollout.Read(ref fields));
            }
            else if (type == TrialType)
            {
                summary.Trials.Add(PassedTrial.Read(ref fields));
            }
            else if (type == BegunType)
            {
                summary.Begun.Add(BegunRollout.Read(ref fields));
            }
            else if (type == VoterType)
            {
                summary.VoterPair.Add(ByteText.FromBytes(fields.Text()));
            }
            else if (type == StateType)
            {
                summary = summary.WithState(ref fields);
            }
            else if (type == FaultType)
            {
                summary.Faults.Add(NodeFault.Read(ref fields));
            }
            else if (type == BacklogType)
            {
                summary = summary with { Backlog = Backlog.Read(ref fields) };
            }

            if (fields.IsDamaged)
            {
                return null;
            }
        }

        return entries.IsDamaged ? null : summary;
    }

    public HandlerResult ToResult()
    {
        using ByteBuffer output = new();
        using ByteBuffer entry = new();
        Varint.Write(NewSince, output);
        int flagOffset = output.Length;
        Varint.Write(MayLackRecords ? 1UL : 0, output);
        foreach (OnceEnd end in OnceEnds)
        {
            end.Write(entry);
            Append(OnceEndType, entry, output, Limits.RunOutputSizeMax / 2);
        }

        AppendUnfinished(entry, output);
        AppendState(entry, output);

        // The records of many deploys would fill the answer.
        int recordsEnd = FailedRollouts.Count == 0 ? Limits.RunOutputSizeMax : Limits.RunOutputSizeMax * 3 / 4;
        bool hasAllRecords = true;
        foreach (RecordSummary record in Records)
        {
            record.Write(entry);
            hasAllRecords &= Append(RecordType, entry, output, recordsEnd);
        }

        foreach (FailedRollout rollout in FailedRollouts)
        {
            rollout.Write(entry);
            Append(FailedRolloutType, entry, output, Limits.RunOutputSizeMax);
        }

        foreach (string voter in VoterPair)
        {
            Varint.WriteText(ByteText.ToBytes(voter), entry);
            Append(VoterType, entry, output, Limits.RunOutputSizeMax);
        }

        // Otherwise a rollout whose record is left out would seem to have stopped before this node.
        byte[] bytes = output.Written.ToArray();
        if (!hasAllRecords)
        {
            bytes[flagOffset] = 1;
        }

        return new HandlerResult(ResultName, 1, "", default, 0, bytes, IsOver: true);
    }

    private void AppendUnfinished(ByteBuffer entry, ByteBuffer output)
    {
        // Leaves room for the records.
        const int SizeMax = Limits.RunOutputSizeMax * 5 / 8;
        foreach (PassedTrial trial in Trials)
        {
            trial.Write(entry);
            Append(TrialType, entry, output, SizeMax);
        }

        foreach (BegunRollout rollout in Begun)
        {
            rollout.Write(entry);
            Append(BegunType, entry, output, SizeMax);
        }
    }

    private void AppendState(ByteBuffer entry, ByteBuffer output)
    {
        ulong flags = (IsStopping ? StoppingFlag : 0) | (HasSettled ? SettledFlag : 0) | (UsesOnce ? OnceFlag : 0);
        Varint.Write(flags, entry);
        Varint.Write((ulong)TimelyJobs.Count, entry);
        foreach (ulong hash in TimelyJobs)
        {
            Varint.Write(hash, entry);
        }

        Append(StateType, entry, output, Limits.RunOutputSizeMax);
        if (Backlog is not null)
        {
            Backlog.Write(entry);
            Append(BacklogType, entry, output, Limits.RunOutputSizeMax);
        }

        // Leaves room for the records.
        int sizeMax = Math.Min(output.Length + (Limits.RunOutputSizeMax / 4), Limits.RunOutputSizeMax);
        foreach (NodeFault fault in Faults)
        {
            fault.Write(entry);
            Append(FaultType, entry, output, sizeMax);
        }
    }

    private NodeSummary WithState(ref VarintReader fields)
    {
        ulong flags = fields.Number();
        for (ulong count = fields.Number(OnceJobs.CountMax); count > 0; count--)
        {
            TimelyJobs.Add(fields.Number());
        }

        return this with
        {
            IsStopping = (flags & StoppingFlag) != 0,
            HasSettled = (flags & SettledFlag) != 0,
            UsesOnce = (flags & OnceFlag) != 0,
        };
    }

    /// <returns>Whether it has had room.</returns>
    private static bool Append(ulong type, ByteBuffer entry, ByteBuffer output, int sizeMax)
    {
        // The type and the length.
        const int HeadSize = 3;
        bool fits = output.Length + HeadSize + entry.Length <= sizeMax;
        if (fits)
        {
            Varint.Write(type, output);
            Varint.WriteText(entry.Written, output);
        }

        entry.Clear();
        return fits;
    }
}
