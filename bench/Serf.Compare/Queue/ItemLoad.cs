using System.Diagnostics;
using Serf.Compare.Posix;
using Serf.Compare.Rpc;

namespace Serf.Compare.Queue;

/// <summary>Sends numbered items to a work queue, and counts their starts.</summary>
/// <param name="pipePath">See <see cref="StartsPipe"/>.</param>
internal abstract unsafe class ItemLoad(string pipePath) : CountedLoad(1)
{
    private readonly StartsPipe _pipe = new(pipePath);

    protected uint ItemMark => StartsPipe.ItemMarkOf(Mark);

    /// <summary>The connection over which items are sent.</summary>
    protected abstract int Descriptor { get; }

    protected abstract bool CanSend { get; }

    public override void Send(int number)
    {
        Tally.Sent(number, Stopwatch.GetTimestamp());
        Add(number);
        Flush();
    }

    public override void Dispose() => _pipe.Dispose();

    protected abstract void Add(int number);

    protected abstract void Flush();

    protected abstract void ReadReplies();

    protected override void Refill(ref int next)
    {
        for (; next < Tally.EventCount && CanSend; next++)
        {
            Tally.Sent(next, Stopwatch.GetTimestamp());
            Add(next);
        }

        Flush();
    }

    protected override void Wait(int milliseconds)
    {
        PollEntry* entries = stackalloc PollEntry[2];
        entries[0] = new PollEntry { Descriptor = _pipe.Descriptor, Wanted = Libc.PollIn };
        entries[1] = new PollEntry { Descriptor = Descriptor, Wanted = Libc.PollIn };
        _ = Libc.Poll(entries, 2, milliseconds);
        if (entries[0].Ready != 0)
        {
            _pipe.Read(Tally, ItemMark);
        }

        if (entries[1].Ready != 0)
        {
            ReadReplies();
        }
    }
}
