namespace Serf.Cluster.Handlers;

/// <summary>Nobody listens at the URL of a handler. Its events wait, and it takes no jobs.</summary>
/// <param name="Since">By <see cref="IHandlerHost.Now"/>.</param>
internal sealed record HandlerOutage(long Since, string Reason)
{
    /// <summary>The <see cref="HandlerQueue.RestartAt"/> of such a handler. Delays can still be added to it.</summary>
    public const long UnknownEnd = long.MaxValue / 2;
}
