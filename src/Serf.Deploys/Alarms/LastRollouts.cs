using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Persistence;
using Serf.Deploys.Records;
using Serf.Primitives;

namespace Serf.Deploys.Alarms;

/// <summary>
/// Follows the last rollout of each name, whichever nodes it selects. A node that refuses its batch has no record of
/// it, so only the closing event shows that failure (<c>docs/protocol/alarms.md#failed-rollouts</c>).
/// </summary>
internal sealed class LastRollouts
{
    public const string FileName = "last-rollouts";

    // A rollout with a longer name or longer filters is not stored.
    private const int EntrySizeMax = 4096;

    // A node that was down for longer may never receive the rollouts that have replaced those in its file.
    private static readonly TimeSpan _fileAgeMax = TimeSpan.FromDays(7);

    // The oldest first.
    private readonly List<LastRollout> _entries = [];
    private Action? _save;

    public static FileFormat Format { get; } = new ChecksumFormat(
        version: 1, sizeMax: (RecordTable.SlotCountMax + 1) * EntrySizeMax,
        "The node has forgotten which rollouts were refused or stopped");

    public LastAttempts Attempts { get; } = new();

    public UnkeptBatches Unkept { get; } = new();

    /// <summary>The newest first.</summary>
    public List<FailedRollout> Failed =>
        [.. _entries.Select(static entry => entry.Failure).OfType<FailedRollout>().Reverse()];

    /// <summary>Of the rollouts that are not kept.</summary>
    public List<RolloutProgress> Progress =>
        [.. _entries.Select(static entry => entry.Progress).OfType<RolloutProgress>()];

    /// <summary>Without this call, nothing is stored.</summary>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public void Open(ResultFiles files, IHostClock clock)
    {
        Attempts.Open(files);
        Unkept.Save = files.Open(UnkeptBatches.FileName, UnkeptBatches.Format, Unkept.Load);
        Action<byte[]> replace = files.Open(FileName, Format, body => Load(body, clock.WallTime));
        _save = () => replace(Encode(clock.WallTime));
    }

    public void Load(ReadOnlySpan<byte> body, long now)
    {
        VarintReader fields = new(body);
        if (now - (long)fields.Number(long.MaxValue) > _fileAgeMax.TotalMilliseconds)
        {
            return;
        }

        _entries.AddRange(fields.Items(LastRollout.Read, RecordTable.SlotCountMax));
    }

    /// <summary>Only rollouts that were given up are stored, so one that succeeds costs no write.</summary>
    public byte[] Encode(long now)
    {
        using ByteBuffer output = new();
        Varint.Write((ulong)now, output);
        foreach (LastRollout entry in _entries.FindAll(static one => one.IsGivenUp))
        {
            using ByteBuffer one = new();
            entry.Write(one);
            if (one.Written.Length <= EntrySizeMax)
            {
                output.Write(one.Written);
            }
        }

        return output.Written.ToArray();
    }

    public void Take(UserEvent userEvent)
    {
        if (userEvent is { IsDeploy: true, Keep.Step: KeepStep.Attempt, Details.IsRollback: false }
            && HasListedSender(userEvent))
        {
            Attempts.Add(userEvent);
        }

        if (userEvent.Keep is not null && HasListedSender(userEvent))
        {
            Unkept.Take(userEvent);
        }

        // A rollback has no batch if all nodes have its version.
        bool isStep = userEvent.Rollout != default || userEvent is { Files.IsFetchOnly: true }
            or { Keep.Step: KeepStep.Deletion } or { Keep.Step: KeepStep.Attempt, Details.IsRollback: true };
        if (isStep && HasListedSender(userEvent))
        {
            TakeStep(userEvent);
        }
        else if (userEvent.IsClosing && HasListedSender(userEvent))
        {
            Close(userEvent);
        }
        else if (userEvent.Command is null && HasListedSender(userEvent))
        {
            TakePlain(userEvent);
        }
    }

    private static bool HasListedSender(UserEvent userEvent) =>
        userEvent.Admission is { } admission ? admission.Signer is not null : userEvent.Command is null;

    private void TakeStep(UserEvent step)
    {
        LastRollout entry = LastRollout.Of(step);
        LastRollout? known = _entries.Find(one => one.Key == entry.Key);
        if (known is not null && !entry.IsAfter(known))
        {
            return;
        }

        LastRollout? replaced = known;
        if (replaced is null && _entries.Count == RecordTable.SlotCountMax)
        {
            replaced = _entries.Find(static one => one.Failure is null) ?? _entries[0];
        }

        RolloutProgress? before = known?.Progress?.Rollout == step.Rollout ? known.Progress : null;
        bool isPlainBatch = step.Rollout != default && step.Keep is null && RecordProbe.Counts(step);
        entry.Progress = isPlainBatch ? RolloutProgress.After(before, step) : before;
        _entries.RemoveAll(one => ReferenceEquals(one, replaced));
        _entries.Add(entry);
        if (replaced is { IsGivenUp: true })
        {
            _save?.Invoke();
        }
    }

    // A newer event replaces the records, which then no longer tell whom the rollout has reached.
    private void TakePlain(UserEvent plain)
    {
        foreach (LastRollout entry in _entries)
        {
            if (entry.Progress is null || entry.Key != plain.Name || entry.LamportTime >= plain.LamportTime)
            {
                continue;
            }

            entry.Progress = null;
            if (entry.IsGivenUp)
            {
                _save?.Invoke();
            }
        }
    }

    private void Close(UserEvent closing)
    {
        if (ClosingEvent.Parse(closing.Payload) is not { } end)
        {
            return;
        }

        UserEvent? attempt = Attempts.Close(closing, end);
        LastRollout? closed = _entries.Find(entry => entry.Last?.Name == end.Name && entry.Start == end.Rollout.Time);

        // A deploy without files whose -before fails has had no other step.
        if (closed is null && attempt is not null && end.Verdict.State == RolloutVerdict.Failed)
        {
            TakeStep(attempt);
            closed = _entries.Find(entry => entry.Last == attempt);
        }

        if (closed?.Last is not { } last || last.Admission?.Signer?.Name != closing.Admission?.Signer?.Name)
        {
            return;
        }

        if (end.Verdict.State == RolloutVerdict.Ok)
        {
            closed.Progress = closed.Progress is { } progress ? progress with { HasSucceeded = true } : null;
            return;
        }

        if (end.Verdict.State == RolloutVerdict.Failed)
        {
            closed.Failure ??= FailedRollout.Of(last, end);
        }

        closed.IsGivenUp = true;
        _save?.Invoke();
    }
}
