using System;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Primitives;

namespace Serf.Deploys.Records;

/// <summary>
/// Asks the nodes for their <see cref="RecordAnswer"/> (<c>docs/protocol/rollouts.md#asking-for-records</c>). To
/// earlier releases it is a <see cref="HandlerProbe"/> for a name that nobody has, so their agents pass on the answers.
/// </summary>
internal static class RecordProbe
{
    private const int KeyBits = 40;

    // "REC" in ASCII.
    private const ulong Prefix = 0x524543;

    /// <summary>Stands for the name in the record of commands. No event's name has a target's separator.</summary>
    public static ByteString Commands { get; } = ByteString.Copy(EventTarget.Separator);

    /// <summary>Asks for a summary of all records instead. No event has the name that it stands for.</summary>
    public static EventId Summary { get; } = For(new ByteString([.. EventTarget.Separator, (byte)'*']));

    /// <summary>Asks for the claims to a turn instead.</summary>
    public static EventId Turns { get; } = For(new ByteString([.. EventTarget.Separator, (byte)'t']));

    private static ReadOnlySpan<byte> DeployPrefix => [0x00, 0xC1, (byte)'d'];

    /// <param name="key">See <see cref="KeyOf"/>.</param>
    public static EventId For(ByteString key) =>
        new(0, (Prefix << KeyBits) | (EventId.Of(0, key.Span, default).Hash >> (64 - KeyBits)));

    /// <summary>Asks instead for the <see cref="UnkeptBatches"/> of the version that this step belongs to.</summary>
    public static EventId BatchesOf(UserEvent step)
    {
        ByteString version = ByteString.FromText($"b{ContentHash.OfVersion(step):x12}");
        return For(new ByteString([.. EventTarget.Separator, .. version.Span, .. step.Name.Span]));
    }

    public static bool IsProbe(EventId id) => HandlerProbe.IsProbe(id) && id.Hash >> KeyBits == Prefix;

    /// <summary>The name under which a node records the event.</summary>
    public static ByteString KeyOf(UserEvent userEvent) => userEvent switch
    {
        { IsDeploy: true } => KeyOfDeploy(userEvent.Name),
        { Command: not null } => Commands,
        _ => userEvent.Name,
    };

    /// <summary>An event with the name of a deploy must not replace its record.</summary>
    public static ByteString KeyOfDeploy(ByteString name) => new([.. DeployPrefix, .. name.Span]);

    /// <returns>The name of the event or the deploy; empty for commands.</returns>
    public static ByteString NameOf(ByteString key)
    {
        if (key == Commands)
        {
            return default;
        }

        return key.Span.StartsWith(DeployPrefix) ? ByteString.Copy(key.Span[DeployPrefix.Length..]) : key;
    }

    /// <summary>Whether the event may change which version a node has.</summary>
    public static bool Counts(UserEvent userEvent)
    {
        if (userEvent is { Files.IsFetchOnly: true } or { IsKeptRecord: true })
        {
            return false;
        }

        // Most single commands only look at a node.
        return userEvent.Command is null || IsDurable(userEvent);
    }

    /// <summary>Whether the record of the event is synced before its program starts.</summary>
    public static bool IsDurable(UserEvent userEvent) =>
        userEvent.Rollout != default || userEvent.IsDeploy || userEvent.OwesReturn;
}
