using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Primitives;

namespace Serf.Deploys;

/// <summary>What a <see cref="UserEvent"/> means for commands, rollouts and kept names.</summary>
internal static class DeployEvents
{
    // The bits of UserEvent.Notes.
    private const byte OwedReturn = 1;
    private const byte ReportedUnwritable = 2;

    extension(UserEvent userEvent)
    {
        public EventRole Role => userEvent.Marks.Role;

        /// <summary>Null unless the payload is a command that is to run. No handler receives such an event.</summary>
        public RemoteCommand? Command => userEvent.Marks.Command;

        /// <summary>The rollout that the event is a batch of; the default for none.</summary>
        public EventId Rollout => userEvent.Series;

        /// <inheritdoc cref="EventMarks.Plan"/>
        public BatchPlan? Plan => userEvent.Marks.Plan;

        /// <inheritdoc cref="EventMarks.Keep"/>
        public KeepMark? Keep => userEvent.Marks.Keep;

        /// <inheritdoc cref="EventMarks.Details"/>
        public KeptDetails? Details => userEvent.Marks.Details;

        /// <inheritdoc cref="EventMarks.IsDeploy"/>
        public bool IsDeploy => userEvent.Marks.IsDeploy;

        /// <summary>The event only changes the table of kept events. No handler receives it.</summary>
        public bool IsKeptRecord => userEvent.Role == EventRole.TableStep;

        /// <summary>The event ends a rollout. Only the history receives it.</summary>
        public bool IsClosing => userEvent.Role == EventRole.Closing;

        /// <summary>What follows the run; null for nothing. A deploy is also checked in a catch-up.</summary>
        public HealthWait? Health => userEvent.Role == EventRole.DeployCatchUp || userEvent.OwesReturn
            ? userEvent.Details?.Health
            : userEvent.Plan?.Health;

        /// <summary>This catch-up follows a missed restart, and expects one if its record does.</summary>
        public bool OwesReturn => (userEvent.Notes & OwedReturn) != 0;

        /// <summary>For a kept batch: this node has answered earlier that it cannot store it.</summary>
        public bool WasReportedUnwritable => (userEvent.Notes & ReportedUnwritable) != 0;

        /// <summary>A record includes the catch-up of a kept event only if it owes a return.</summary>
        public static UserEvent OfRecordedRun(ulong lamportTime, ByteString wireName, byte[] payload)
        {
            UserEvent recorded = new(lamportTime, wireName, payload, coalesce: false);
            if (recorded.Role == EventRole.KeptCatchUp)
            {
                recorded.OweReturn();
            }

            return recorded;
        }

        /// <summary>Only <see cref="Runs.KeptRuns"/> decides this, before the run is recorded.</summary>
        public void OweReturn() => userEvent.Notes |= OwedReturn;

        /// <summary>Call this before other threads get the event.</summary>
        public void NoteReportedUnwritable() => userEvent.Notes |= ReportedUnwritable;

        /// <summary>The name in wire format under which a node sends this kept record to itself.</summary>
        public ByteString WireNameFor(ByteString node) =>
            new EventTarget([node], EventTarget.In(userEvent.WholeTarget).WireTags)
                .AddTo(userEvent.Signature?.AddTo(userEvent.Name) ?? userEvent.Name);
    }
}
