using System;
using Serf.Wire.Messages;

namespace Serf.Cluster.Marks;

/// <summary>What a user event is. It follows from the name alone, so it is the same on every node.</summary>
internal enum EventRole : byte
{
    /// <summary>For handlers, or a job.</summary>
    Plain,

    /// <summary>A command of <c>serf run</c>.</summary>
    Command,

    /// <summary>A batch of <c>serf event -keep</c>.</summary>
    KeptBatch,

    /// <summary>A node sends itself a kept event that it lacks.</summary>
    KeptCatchUp,

    /// <summary>A batch of <c>serf deploy</c>.</summary>
    DeployBatch,

    /// <summary>A node sends itself a deploy that it lacks.</summary>
    DeployCatchUp,

    /// <summary>An attempt, a record or a deletion. Only the table of kept events receives it.</summary>
    TableStep,

    /// <summary>The end of a rollout. Only the history receives it.</summary>
    Closing,
}

/// <summary>Groups of <see cref="EventRole"/>, and what the stores of events and files conclude from it.</summary>
internal static class EventRoles
{
    extension(EventRole role)
    {
        public bool RunsHandlers => role is EventRole.Plain or EventRole.KeptBatch or EventRole.KeptCatchUp;

        public bool IsCatchUp => role is EventRole.KeptCatchUp or EventRole.DeployCatchUp;
    }

    extension(UserEvent userEvent)
    {
        /// <summary>Whether this version of a kept name is for a node with these tags, in any batch.</summary>
        public bool Suits(Tags tags) =>
            userEvent.Target?.FiltersMatch(tags) != false && (!userEvent.Marks.IsDeploy || userEvent.Marks.Suit(tags));

        /// <summary>The other event is a newer version of this one.</summary>
        public bool IsOutdatedBy(UserEvent other)
        {
            if (!userEvent.IsBefore(other) || userEvent.Name != other.Name)
            {
                return false;
            }

            return (userEvent.Marks.Role, other.Marks.Role) switch
            {
                // Equal commands may each install something else.
                (EventRole.Command, EventRole.Command) => true,

                // The order of equal events makes no difference.
                (EventRole.Plain, EventRole.Plain or EventRole.KeptBatch) => !HaveOneContent(userEvent, other),
                (EventRole.KeptBatch, EventRole.Plain) => !HaveOneContent(userEvent, other),

                // Kept rollouts are ordered by their serials instead.
                _ => false,
            };
        }
    }

    private static bool HaveOneContent(UserEvent one, UserEvent other) =>
        (one.Files?.Id ?? default) == (other.Files?.Id ?? default) && one.Payload.AsSpan().SequenceEqual(other.Payload);
}
