namespace Serf.Cluster.Signing;

/// <summary>A request to rerun the handlers whose last run failed.</summary>
/// <param name="Number">0 for no request. Repeating a number has no effect.</param>
/// <param name="Signature">Null for none.</param>
internal readonly record struct RetryRequest(ulong Number, Signature? Signature = null);
