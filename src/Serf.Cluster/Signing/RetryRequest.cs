namespace Serf.Cluster.Signing;

/// <summary>A request to rerun the handlers whose last run failed, or to stop a command.</summary>
/// <param name="Number">0 for no retry. Repeating a number has no effect.</param>
/// <param name="Signature">Null for none.</param>
internal readonly record struct RetryRequest(ulong Number, Signature? Signature = null)
{
    /// <summary>The signature of a request to stop; null for none.</summary>
    public Signature? Stop => Number == 0 ? Signature : null;
}
