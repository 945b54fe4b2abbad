using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Results;

namespace Serf.Agent.Handlers.Output;

/// <summary>The runs that wait only for an <see cref="OutputHolder"/>. The handler thread writes this.</summary>
internal sealed class OutputHolders
{
    // Never changed, only replaced.
    private volatile List<Entry> _entries = [];

    /// <summary>Any thread.</summary>
    /// <returns>Null if no run for the event has one.</returns>
    public OutputHolder? Find(EventId id) => _entries.Find(entry => entry.Id == id)?.Holder;

    /// <param name="holder">Null if the run has ended.</param>
    public void Set(object run, EventId id, OutputHolder? holder)
    {
        List<Entry> entries = _entries.FindAll(entry => !ReferenceEquals(entry.Run, run));
        if (holder is not null)
        {
            entries.Add(new Entry(run, id, holder));
        }

        _entries = entries;
    }

    private sealed class Entry(object run, EventId id, OutputHolder holder)
    {
        public object Run => run;

        public EventId Id => id;

        public OutputHolder Holder => holder;
    }
}
