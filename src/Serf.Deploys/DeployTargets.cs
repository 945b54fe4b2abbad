using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Primitives;

namespace Serf.Deploys;

/// <summary>The marks of commands, rollouts and kept names in an <see cref="EventTarget"/>.</summary>
internal static class DeployTargets
{
    extension(EventTarget target)
    {
        /// <summary>Null unless the event is a command.</summary>
        public RemoteCommand? Command => target.Marks.Command;

        /// <inheritdoc cref="EventMarks.Rollout"/>
        public EventId Rollout => target.Marks.Rollout;

        /// <inheritdoc cref="EventMarks.Plan"/>
        public BatchPlan? Plan => target.Marks.Plan;

        /// <inheritdoc cref="EventMarks.Keep"/>
        public KeepMark? Keep => target.Marks.Keep;

        /// <inheritdoc cref="EventMarks.Details"/>
        public KeptDetails? Details => target.Marks.Details;

        /// <inheritdoc cref="EventMarks.IsDeploy"/>
        public bool IsDeploy => target.Marks.IsDeploy;

        public EventTarget With(RemoteCommand command) => target.With(RemoteCommand.TagName, command.TagValue);

        public EventTarget With(KeepMark mark) => target.With(KeepMark.TagName, mark.TagValue);

        public EventTarget With(KeptDetails details) => target.With(KeptDetails.TagName, details.TagValue);

        /// <summary>The same tag filters and marks for one batch of a rollout.</summary>
        /// <remarks>Each mark counts as a filter. The names make up for those that have no room.</remarks>
        public EventTarget ForBatch(List<ByteString> nodes, EventId rollout, BatchPlan? plan = null)
        {
            List<KeyValuePair<ByteString, ByteString>> filters = [.. target.Filters];
            int room = plan is null ? EventTarget.TagCountMax - 1 : EventTarget.TagCountMax - 2;
            bool dropsFilters = filters.Count > room && filters.Count <= EventTarget.TagCountMax;
            EventTarget batch = target.Marks.AddTo(EventTarget.Of(nodes, dropsFilters ? filters[..room] : filters))
                .With(RolloutMark.TagName, RolloutMark.TagValue(rollout));
            return plan is null ? batch : batch.With(BatchPlan.TagName, plan.TagValue);
        }
    }
}
