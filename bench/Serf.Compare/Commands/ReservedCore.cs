using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Posix;

namespace Serf.Compare.Commands;

/// <summary>
/// Until it is disposed, one core belongs to some agents, to the calling thread, and to the processes that these start.
/// </summary>
internal sealed class ReservedCore : IDisposable
{
    private const int CallingThread = 0;

    private readonly IReadOnlyList<Node> _nodes;
    private readonly long _allCores;

    public ReservedCore(IReadOnlyList<Node> nodes, Node[] favored)
    {
        using Process own = Process.GetCurrentProcess();
        (_nodes, _allCores) = (nodes, OperatingSystem.IsLinux() ? own.ProcessorAffinity : 0);
        long otherCores = _allCores & (_allCores - 1);
        Restrict(ThreadsOf(nodes.Except(favored)), otherCores != 0 ? otherCores : throw new InvalidOperationException("needs two cores"));
        Restrict([CallingThread, .. ThreadsOf(favored)], _allCores ^ otherCores);
    }

    public void Dispose() => Restrict([CallingThread, .. ThreadsOf(_nodes)], _allCores);

    private static int[] ThreadsOf(IEnumerable<Node> nodes) => [.. nodes.SelectMany(CommandCluster.ThreadsOf)];

    // A thread may have ended meanwhile, so errors are ignored.
    private static void Restrict(int[] threads, long cores) =>
        Array.ForEach(threads, thread => _ = Libc.SetAffinity(thread, sizeof(long), in cores));
}
