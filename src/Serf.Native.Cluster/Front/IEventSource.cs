using System.Threading.Tasks;

namespace Serf.Native.Front;

/// <summary>Gives one handler its events and gaps, in place of the <see cref="ClusterFeed"/>.</summary>
internal interface IEventSource
{
    /// <summary>Completes when the handler has finished its last event. The source keeps the others.</summary>
    Task StopAsync();
}
