using System.Collections.Generic;
using Serf.Cluster.Members;

namespace Serf.Cluster.Handlers;

/// <summary>Where the events of a handler wait. Each line keeps its order, and can pass another that is held.</summary>
internal enum RunLine : byte
{
    Members,
    Queries,

    /// <summary>User events without an event store, and the retries that a user has requested.</summary>
    Users,

    /// <summary>The user events or jobs of the <see cref="HandlerSource"/>.</summary>
    Stored,
}

/// <summary>The lines of a handler, except <see cref="RunLine.Stored"/>.</summary>
internal sealed class WaitingRuns
{
    private readonly Queue<WaitingRun>[] _lines = [[], [], []];

    public int Count { get; private set; }

    /// <summary>The sum of <see cref="HandlerQueue.Weigh"/>.</summary>
    public long Weight { get; private set; }

    public static RunLine LineOf(SerfEvent serfEvent) => serfEvent switch
    {
        MemberEvent => RunLine.Members,
        QueryEvent => RunLine.Queries,
        _ => RunLine.Users,
    };

    public WaitingRun? FirstOf(RunLine line) => _lines[(int)line].TryPeek(out WaitingRun first) ? first : null;

    /// <summary>Whether an earlier event waits here that names one of the members in the event of the run.</summary>
    public bool HasEarlierAboutMembersOf(WaitingRun run)
    {
        foreach (WaitingRun waiting in _lines[(int)RunLine.Members])
        {
            if (!waiting.Arrival.IsBefore(run.Arrival))
            {
                return false;
            }

            if (ShareMember((MemberEvent)waiting.Invocation.Event, (MemberEvent)run.Invocation.Event))
            {
                return true;
            }
        }

        return false;
    }

    public void Add(WaitingRun run)
    {
        _lines[(int)run.Line].Enqueue(run);
        Count++;
        Weight += HandlerQueue.Weigh(run.Invocation.Event);
    }

    public WaitingRun Take(RunLine line)
    {
        WaitingRun run = _lines[(int)line].Dequeue();
        Count--;
        Weight -= HandlerQueue.Weigh(run.Invocation.Event);
        return run;
    }

    public List<WaitingRun> TakeAll()
    {
        List<WaitingRun> all = [];
        foreach (Queue<WaitingRun> line in _lines)
        {
            all.AddRange(line);
            line.Clear();
        }

        (Count, Weight) = (0, 0);
        return all;
    }

    // Scripts list members by name or by address.
    private static bool ShareMember(MemberEvent first, MemberEvent second)
    {
        foreach (MemberInfo one in first.Members)
        {
            foreach (MemberInfo other in second.Members)
            {
                if (one.Name == other.Name || one.Address == other.Address)
                {
                    return true;
                }
            }
        }

        return false;
    }
}
