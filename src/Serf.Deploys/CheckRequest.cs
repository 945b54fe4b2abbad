using System;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Primitives;

namespace Serf.Deploys;

/// <summary>
/// The command that has a node run the check of its installed version once
/// (<c>docs/protocol/rollouts.md#asking-a-server-in-service</c>). Its filter carries the deploy's name, and every node
/// matches it.
/// </summary>
internal static class CheckRequest
{
    /// <summary>The history shows it. To a shell it is only a comment.</summary>
    public static ReadOnlySpan<byte> Text => "# the check of the installed version"u8;

    private static ReadOnlySpan<byte> Prefix => "serf-check."u8;

    public static EventTarget TargetOf(ByteString node, ByteString name) => EventTarget
        .Of([node], [new(new([.. Prefix, .. name.Span]), ByteString.FromText(".*"))])
        .With(new RemoteCommand((int)HealthWait.TryTimeMax.TotalSeconds));

    /// <returns>The name of the deploy; null unless the event is such a command.</returns>
    public static ByteString? NameIn(UserEvent userEvent)
    {
        if (userEvent is not { Role: EventRole.Command, Files: null, Target.Filters: [{ } filter] })
        {
            return null;
        }

        bool isRequest =
            userEvent.Rollout == default && filter.Key.Span.StartsWith(Prefix) && Text.SequenceEqual(userEvent.Payload);
        return isRequest ? ByteString.Copy(filter.Key.Span[Prefix.Length..]) : default(ByteString?);
    }
}
