using System.Collections.Generic;
using System.Linq;
using Serf.Compare.Posix;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>A load on a broker, with one connection for the publisher and one for each subscriber.</summary>
internal abstract unsafe class BrokerEvents(int subscriberCount) : CountedLoad(subscriberCount)
{
    private PollEntry[] _entries = [];

    /// <summary>Names the descriptors of the connections that <see cref="Wait"/> reads.</summary>
    protected void Watch(IEnumerable<int> subscribers, int publisher) => _entries =
    [
        .. subscribers.Append(publisher)
            .Select(descriptor => new PollEntry { Descriptor = descriptor, Wanted = Libc.PollIn }),
    ];

    protected abstract void ReadArrivals(int subscriber);

    protected abstract void ReadConfirmations();

    protected override void Wait(int milliseconds)
    {
        fixed (PollEntry* entries = _entries)
        {
            if (Libc.Poll(entries, (nuint)_entries.Length, milliseconds) <= 0)
            {
                return;
            }
        }

        for (int index = 0; index < _entries.Length - 1; index++)
        {
            if (_entries[index].Ready != 0)
            {
                ReadArrivals(index);
            }
        }

        if (_entries[^1].Ready != 0)
        {
            ReadConfirmations();
        }
    }
}
