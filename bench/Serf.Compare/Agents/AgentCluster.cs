using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Compare.Posix;
using Serf.Compare.Rpc;

namespace Serf.Compare.Agents;

/// <summary>A cluster whose agents all join the first one.</summary>
internal sealed class AgentCluster : IDisposable
{
    private const int RunnableCountMax = 50;

    private static readonly TimeSpan _pauseMin = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan _pausePerNode = TimeSpan.FromMilliseconds(0.1);

    private readonly List<Node> _nodes = [];
    private readonly List<RpcClient> _clients = [];

    /// <param name="binaries">The program of each node.</param>
    /// <param name="flags">More flags for every agent.</param>
    public AgentCluster(IReadOnlyList<Binary> binaries, params string[] flags)
        : this(binaries, limitSeconds: 60, "-join", binaries.Count, _ => flags)
    {
    }

    /// <param name="binaries">The program of each node.</param>
    /// <param name="limitSeconds">How long the agents may take until they see each other.</param>
    /// <param name="join">The flag by which they join the first one.</param>
    /// <param name="groupSize">The number that starts at once. The next follow when these answer.</param>
    /// <param name="flags">More flags for the agent of each number.</param>
    /// <param name="isPaced">The next group also waits until the last one has joined, and the cores are free.</param>
    /// <param name="homes">The directory of each node; null if flags set the agents up.</param>
    public AgentCluster(
        IReadOnlyList<Binary> binaries, int limitSeconds, string join, int groupSize, Func<int, string[]> flags,
        bool isPaced = false, IReadOnlyList<NodeHome>? homes = null)
    {
        try
        {
            _nodes.Add(new Node(binaries[0], 0, homes?[0], flags(0)));
            _clients.Add(_nodes[0].Open());
            for (int number = 1; number < binaries.Count; number++)
            {
                _nodes.Add(new Node(
                    binaries[number], number, homes?[number], [$"{join}={_nodes[0].Gossip}", .. flags(number)]));
                if (number % groupSize == 0 || number == binaries.Count - 1)
                {
                    _clients.AddRange(_nodes.Skip(_clients.Count).ToList().Select(node => node.Open(limitSeconds)));
                    if (isPaced)
                    {
                        Await(number, "the others", TimeSpan.FromSeconds(limitSeconds), seen => seen.All > number - groupSize);
                        AwaitFreeCores();
                    }
                }
            }

            AwaitAll("all members alive", TimeSpan.FromSeconds(limitSeconds), IsWhole);
            FormedAfter = Stopwatch.GetElapsedTime(_nodes[^1].StartedAt);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public IReadOnlyList<Node> Nodes => _nodes;

    public IReadOnlyList<ChildProcess> Processes => _nodes.ConvertAll(node => node.Process);

    /// <summary>The time from the start of the last agent until all saw each other alive.</summary>
    public TimeSpan FormedAfter { get; }

    /// <summary>The processor time of all agents so far.</summary>
    public double ProcessorMicroseconds => _nodes.Sum(node => node.Process.ProcessorTime.TotalMicroseconds);

    public static AgentCluster Of(Binary binary, int count, params string[] flags) =>
        new([.. Enumerable.Repeat(binary, count)], flags);

    /// <summary>Waits until the news about the start has spread, so that it does not disturb the measurement.</summary>
    public AgentCluster Settled(double seconds = 3)
    {
        Thread.Sleep(TimeSpan.FromSeconds(seconds));
        return this;
    }

    /// <summary>
    /// Waits until every node's view of the members passes. It asks one node until that one agrees, and then the next,
    /// which disturbs the agents least. A large cluster needs seconds, and all its processors: it is asked less often.
    /// </summary>
    /// <param name="except">The first of the last nodes that are left out.</param>
    public void AwaitAll(
        string what, TimeSpan limit, Func<(int All, int Failed, int Left), bool> passes, int except = int.MaxValue)
    {
        long start = Stopwatch.GetTimestamp();
        for (int index = 0; index < _clients.Count; index++)
        {
            if (index < except)
            {
                Await(index, what, limit - Stopwatch.GetElapsedTime(start), passes);
            }
        }
    }

    public void Dispose()
    {
        _clients.ForEach(client => client.Dispose());

        // All at once, or the others would be busy with each failure.
        _nodes.FindAll(static node => !node.Process.HasEnded).ForEach(static node => node.Process.Send(Libc.SignalKill));
        _nodes.ForEach(node => node.Dispose());
    }

    /// <summary>If work piles up, the agents suspect each other, which makes more work.</summary>
    public static void AwaitFreeCores()
    {
        long start = Stopwatch.GetTimestamp();
        for (int quietCount = 0; quietCount < 5 && Stopwatch.GetElapsedTime(start) < TimeSpan.FromMinutes(5);)
        {
            Thread.Sleep(100);
            quietCount = RunnableCount() > RunnableCountMax ? 0 : quietCount + 1;
        }

        static int RunnableCount() =>
            int.Parse(File.ReadAllText("/proc/loadavg").Split(' ', '/')[3], CultureInfo.InvariantCulture);
    }

    private void Await(int index, string what, TimeSpan limit, Func<(int All, int Failed, int Left), bool> passes)
    {
        long start = Stopwatch.GetTimestamp();
        TimeSpan pause = _pausePerNode * _nodes.Count;
        pause = pause > _pauseMin ? pause : _pauseMin;
        for (bool passed = false; !passed;)
        {
            (int All, int Failed, int Left) members = _clients[index].Members();
            passed = passes(members);
            if (!passed && Stopwatch.GetElapsedTime(start) > limit)
            {
                throw new TimeoutException(
                    $"{_nodes[index].Name} of {_nodes.Count} does not see {what} in time: {members.All} members, "
                    + $"{members.Failed} failed, {members.Left} left.");
            }

            Thread.Sleep(passed ? TimeSpan.Zero : pause);
        }
    }

    private bool IsWhole((int All, int Failed, int Left) members) => members == (_nodes.Count, 0, 0);
}
