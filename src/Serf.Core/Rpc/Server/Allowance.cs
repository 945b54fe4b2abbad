using System;
using System.Collections.Generic;

namespace Serf.Rpc.Server;

/// <summary>
/// Something that requests need and that is scarce, such as memory. They get it in the order in which they have asked.
/// Node thread only.
/// </summary>
internal sealed class Allowance(int total)
{
    private readonly LinkedList<Share> _queued = [];
    private int _free = total;

    /// <summary>The shares that are not granted yet.</summary>
    public int QueuedCount => _queued.Count;

    /// <param name="amount">At most the total.</param>
    public Share Ask(int amount)
    {
        Share share = new(this, amount);
        _queued.AddLast(share.Place);
        Grant();
        return share;
    }

    private void Return(Share share)
    {
        if (share.IsGranted)
        {
            _free += share.Amount;
        }
        else
        {
            _queued.Remove(share.Place);
        }

        Grant();
    }

    private void Grant()
    {
        while (_queued.First is { } first && first.Value.Amount <= _free)
        {
            _free -= first.Value.Amount;
            _queued.RemoveFirst();
        }
    }

    /// <summary>What one request has asked for.</summary>
    internal sealed class Share(Allowance allowance, int amount)
    {
        public int Amount { get; private set; } = amount;

        public LinkedListNode<Share> Place => field ??= new(this);

        public bool IsGranted => Place.List is null;

        /// <summary>Gives back what a granted request has turned out not to need.</summary>
        public void Shrink(int needed)
        {
            int spare = Math.Max(Amount - needed, 0);
            Amount -= spare;
            allowance._free += spare;
            allowance.Grant();
        }

        /// <summary>Call this once, whether the share is granted or not.</summary>
        public void Return() => allowance.Return(this);
    }
}
