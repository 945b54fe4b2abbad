namespace Serf.Simulation.Stores;

/// <summary>Which stores of a world are default ones: none, all or about half, each in a third of the seeds.</summary>
internal sealed class DefaultStores(ulong seed)
{
    // The draws are apart from all others, so that a world differs only in the kind of its stores.
    private const ulong Salt = 0xDEFA_0175_DEFA_0175;

    public double Share { get; } = new SimRandom(seed ^ Salt).Below(3) / 2.0;

    public bool Has(int slot) => Share >= 1 || new SimRandom((seed ^ Salt) + 1 + (ulong)slot).Happens(Share);
}
