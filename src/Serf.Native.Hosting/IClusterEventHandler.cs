using System.Threading;
using System.Threading.Tasks;

namespace Serf.Native;

/// <summary>A service that handles user events. It gets one event at a time, each in a new scope.</summary>
public interface IClusterEventHandler
{
    /// <summary>Handles one event. An exception is logged, and counts as a failure.</summary>
    /// <param name="received">The event, or a <see cref="ClusterEvent.IsGap">gap</see> in place of lost events.</param>
    /// <param name="cancel">
    /// Canceled when the shutdown timeout of the host or <see cref="EventHandlerOptions.Timeout"/> has passed, or the
    /// node has failed.
    /// </param>
    /// <returns>A task that ends when the event has been handled.</returns>
    /// <exception cref="FatalHandlerException">The event is bad, and gets no automatic retry.</exception>
    ValueTask HandleAsync(ClusterEvent received, CancellationToken cancel);
}
