using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster;

/// <summary>
/// The reserved tags of an <see cref="EventTarget"/>, which say more than which nodes are meant. The directory
/// <c>Marks</c> has their bytes, because the event store and the files of every node must read them. The path of an
/// event asks only for what follows from them, such as <see cref="MayCoalesce"/>.
/// </summary>
internal sealed record EventMarks
{
    public static EventMarks None { get; } = new();

    /// <summary>Null for none.</summary>
    public EventFiles? Files { get; private init; }

    /// <summary>See <see cref="JobDelay"/>; zero for none.</summary>
    public TimeSpan Delay { get; private init; }

    /// <summary>Null unless the payload is a command. An event has it only if that command is to run.</summary>
    public RemoteCommand? Command { get; private init; }

    /// <summary>See <see cref="RolloutMark"/>; the default unless the event is a batch.</summary>
    public EventId Rollout { get; private init; }

    /// <summary>Null unless the event is a batch. Those that release 1.19 has stored have none.</summary>
    public BatchPlan? Plan { get; private init; }

    /// <summary>Null unless the event belongs to a kept rollout.</summary>
    public KeepMark? Keep { get; private init; }

    /// <summary>Null unless the event is kept. Those that release 1.19 has stored have none.</summary>
    public KeptDetails? Details { get; private init; }

    /// <summary>The event belongs to a kept rollout of a command.</summary>
    public bool IsDeploy { get; private init; }

    /// <summary>Only the result of <see cref="OfEvent"/> has it.</summary>
    public EventRole Role { get; private init; }

    /// <summary>The event has a delay, which may be over.</summary>
    public bool IsDelayed => Delay > TimeSpan.Zero;

    /// <summary>Only a <c>one:</c> handler receives the event.</summary>
    public bool IsForOneNode => IsDelayed || Files is { IsPayload: true };

    /// <summary>An event that runs no handler must not replace one that does.</summary>
    public bool MayCoalesce => Command is null && Keep is null && !IsForOneNode && Files is not { IsFetchOnly: true };

    /// <summary>The event takes effect when it arrives, or never.</summary>
    public bool IsNowOrNever => Command is not null;

    /// <summary>Nodes send the event again, at any later time and under its first signature.</summary>
    public bool IsSentAgain => Keep is { Step: KeepStep.Record };

    /// <summary>The signature does not cover the list of nodes, so that a node can send the event to itself.</summary>
    public bool IsSignedForAnyNode => Keep is { Step: not KeepStep.Batch };

    /// <summary>
    /// The configured limit of the size is for what users write. A kept record has only the limit of the protocol,
    /// because its batches were within the limit of their sender. So has the closing event of a rollout.
    /// </summary>
    public bool IgnoresSizeLimit => IsSentAgain || Role == EventRole.Closing;

    /// <summary>Without a setting, the original's limit holds, because its sender plans the marks for that.</summary>
    public bool HasSmallLimit => Command is not null || IsDeploy;

    /// <summary>The bytes that do not count toward the configured limit.</summary>
    public int ExemptSize => (Plan?.Size ?? 0) + (Details?.Size ?? 0);

    public bool IsEmpty => Files is null && Command is null && Rollout == default && Keep is null && !IsDelayed;

    /// <summary>False if these bytes of a target have no mark. That is much cheaper than to read them.</summary>
    public static bool MayBeIn(ReadOnlySpan<byte> target) =>
        target.IndexOf(EventFiles.TagName.Span) >= 0 || target.IndexOf(RemoteCommand.TagName.Span) >= 0
        || target.IndexOf(RolloutMark.TagName.Span) >= 0 || target.IndexOf(KeepMark.TagName.Span) >= 0
        || JobDelay.MayBeIn(target);

    /// <summary>Reads the valid marks. Any other stays a filter, and <see cref="ErrorOf"/> finds it.</summary>
    public static EventMarks Read(Tags tags)
    {
        EventFiles? files = EventFiles.Parse(tags[EventFiles.TagName.Span]);
        RemoteCommand? command = RemoteCommand.Parse(tags[RemoteCommand.TagName.Span]);
        EventId rollout = RolloutMark.Parse(tags[RolloutMark.TagName.Span].ToString());
        KeepMark? keep = KeepMark.Parse(tags[KeepMark.TagName.Span].ToString());
        if (command is null && keep is null && rollout == default)
        {
            TimeSpan delay = JobDelay.Parse(tags[JobDelay.TagName.Span]);
            return files is null && delay == TimeSpan.Zero ? None : new() { Files = files, Delay = delay };
        }

        KeptDetails? details = keep is null ? null : KeptDetails.Parse(tags[KeptDetails.TagName.Span]);
        return new()
        {
            Files = files,
            Command = command,
            Rollout = rollout,
            Plan = rollout == default ? null : BatchPlan.Parse(tags[BatchPlan.TagName.Span]),
            Keep = keep,
            Details = details,
            IsDeploy = command is not null && details is { Label.Length: > 0 },
        };
    }

    /// <summary>These marks of a target as they hold for its event.</summary>
    /// <param name="mergeName">See <see cref="UserEvent.MergeName"/>.</param>
    /// <param name="namesNodes">The target has a list of nodes.</param>
    public EventMarks OfEvent(ByteString mergeName, bool namesNodes)
    {
        if (Command is not null && !IsDeploy)
        {
            return this with { Role = EventRole.Command, Keep = null, Details = null };
        }

        if (Keep is null)
        {
            return mergeName == ClosingEvent.MergeName ? this with { Role = EventRole.Closing } : this;
        }

        return Keep.Step switch
        {
            KeepStep.Batch => this with { Role = IsDeploy ? EventRole.DeployBatch : EventRole.KeptBatch },
            KeepStep.Record when namesNodes =>
                this with { Role = IsDeploy ? EventRole.DeployCatchUp : EventRole.KeptCatchUp },
            _ => this with { Role = EventRole.TableStep, Command = null },
        };
    }

    /// <summary>Whether this tag was read as a mark, and so is no filter.</summary>
    public bool Has(ByteString tag) =>
        (tag == EventFiles.TagName && Files is not null)
        || (tag == RemoteCommand.TagName && Command is not null)
        || (tag == KeepMark.TagName && Keep is not null)
        || (tag == KeptDetails.TagName && Details is not null)
        || (tag == JobDelay.TagName && IsDelayed)
        || (tag == BatchPlan.TagName && Plan is not null)
        || (tag == RolloutMark.TagName && Rollout != default);

    /// <returns>The other target with these marks.</returns>
    public EventTarget AddTo(EventTarget target)
    {
        if (Rollout != default)
        {
            target = target.With(RolloutMark.TagName, RolloutMark.TagValue(Rollout));
        }

        if (Plan is not null)
        {
            target = target.With(BatchPlan.TagName, Plan.TagValue);
        }

        if (Files is not null)
        {
            target = target.With(Files);
        }

        if (IsDelayed)
        {
            target = target.With(JobDelay.TagName, JobDelay.TagValue(Delay));
        }

        if (Keep is not null)
        {
            target = target.With(KeepMark.TagName, Keep.TagValue);
        }

        if (Details is not null)
        {
            target = target.With(KeptDetails.TagName, Details.TagValue);
        }

        return Command is null ? target : target.With(RemoteCommand.TagName, Command.TagValue);
    }

    /// <inheritdoc cref="UserEvent.Series"/>
    public EventId SeriesAt(ulong lamportTime) => RolloutMark.Resolve(Rollout, lamportTime);

    /// <inheritdoc cref="UserEvent.DueAt"/>
    public long DueAt(long sentAt) => IsDelayed ? JobDelay.EndOf(Delay, sentAt) : 0;

    /// <summary>A command is not for a node that runs none.</summary>
    public bool Suit(Tags tags) => (Command is null && !IsDeploy) || !CommandsTag.RunsNone(tags);

    /// <summary>
    /// As a filter, a reserved tag could match the missing tag, and handlers would run without what it stands for.
    /// </summary>
    /// <returns>Null, or the reason why a target with these marks and filters cannot be used.</returns>
    public string? ErrorOf(List<KeyValuePair<ByteString, ByteString>> filters)
    {
        if (filters.Exists(static tag => tag.Key == EventFiles.TagName))
        {
            return "the ID of the files is not valid";
        }

        if (filters.Exists(static tag => tag.Key == RemoteCommand.TagName))
        {
            return "the command's options are not valid";
        }

        if (filters.Exists(static tag => tag.Key == KeepMark.TagName || tag.Key == KeptDetails.TagName)
            || (Keep is not null && Command is not null && !IsDeploy))
        {
            return "the mark of a kept event is not valid";
        }

        return filters.Exists(static tag => tag.Key == JobDelay.TagName)
            ? $"only a job can have a delay, of at most {JobDelay.Max.Days} days"
            : null;
    }

    /// <param name="unable">At least one member whose program knows no targets.</param>
    /// <returns>Null if these marks add no reason of their own against the event.</returns>
    public string? ErrorFor(List<MemberInfo> unable)
    {
        if (Files is null && Keep is null)
        {
            return IsDelayed ? JobDelay.RejectionPrefix + JobDelay.ObstacleOf(unable[0].Name.ToString()) : null;
        }

        const int NameCountMax = 10;
        List<string> names = unable[..Math.Min(unable.Count, NameCountMax)].ConvertAll(static member =>
            $"{member.Name} ({(member.Release.IsKnown ? member.Release.ToString() : "HashiCorp Serf")})");
        string need = this switch
        {
            { IsDeploy: true } => "run deploys",
            { Keep: not null } => "keep events",
            _ => "receive files",
        };
        return $"these members cannot {need}, which needs Serf.Native 2.0 or later: {string.Join(", ", names)}"
            + (unable.Count > NameCountMax ? $" and {unable.Count - NameCountMax} more" : "");
    }
}
