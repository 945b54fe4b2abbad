using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.PushPull;
using Serf.Wire.Messages;

namespace Serf.Cluster.Results.Failed;

/// <summary>
/// Takes a <see cref="RepairRequest"/> to each selected member in a call, and brings back the answers. It repeats
/// nothing and keeps no state: the client asks again for the progress of a retry.
/// </summary>
internal sealed class RepairExchange(NodeContext node, IMemberView members, PeerClient peers)
{
    // Leaves connections for gossip.
    private const int CallCountMax = 16;

    // Events in all answers to one request.
    private const int ListedCountMax = 10_000;

    private static readonly TimeSpan _workTime = TimeSpan.FromSeconds(5);

    // A list of the events since a time reads the whole store.
    private static readonly TimeSpan _searchTime = TimeSpan.FromMinutes(1);

    /// <summary>Null on a node without an event store.</summary>
    public RepairResponder? Responder { get; set; }

    /// <param name="all">All members, with those that are expected back.</param>
    /// <param name="found">Gets the answers in the order of the names, unless the request is refused.</param>
    /// <returns>Null, or why no node is asked.</returns>
    public string? Ask(RepairRequest request, List<MemberInfo> all, Action<List<RepairAnswer>> found)
    {
        EventTarget target = request.Target;

        // Members that could not read a target are no obstacle, because this one does not reach them.
        if (!target.IsEverybody && target.Check(all, out bool lacksMember) is { } mistake
            && (lacksMember || target.Error is not null))
        {
            return mistake;
        }

        Queue<MemberInfo> unasked = new(all.FindAll(member => IsSelected(member, target)));
        int count = unasked.Count;
        if (count == 0)
        {
            return $"no member matches {target}";
        }

        request = request with { Limit = Math.Min(request.Limit, Math.Max(ListedCountMax / count, 1)) };
        List<RepairAnswer> answers = [];
        for (int call = 0; call < Math.Min(count, CallCountMax); call++)
        {
            node.Later(AskNext);
        }

        return null;

        void AskNext(Instant now)
        {
            if (unasked.TryDequeue(out MemberInfo? member))
            {
                AskMember(member, request, answer => Add(answer with { Node = $"{member.Name}" }), now);
            }
        }

        void Add(RepairAnswer answer)
        {
            answers.Add(answer);
            if (answers.Count < count)
            {
                node.Later(AskNext);
                return;
            }

            answers.Sort(static (one, other) => string.CompareOrdinal(one.Node, other.Node));
            found(answers);
        }
    }

    /// <returns>False if the request cannot be read.</returns>
    public bool HandleCall(ReadOnlySpan<byte> body, StreamCall call)
    {
        if (RepairRequest.Read(body) is not { } request)
        {
            return false;
        }

        node.Later(_ => Answer(
            request, answer => call.Respond([(byte)SerfMessageType.RepairResponse, .. answer.ToBytes()])));
        return true;
    }

    private static bool IsSelected(MemberInfo member, EventTarget target)
    {
        if (member is { Status: MemberStatus.Left, IsExpected: false } && !target.Names(member.Name))
        {
            return false;
        }

        bool mayMatch = member.HasUnknownTags && (target.Nodes.Count == 0 || target.Names(member.Name));
        return target.IsEverybody || mayMatch || target.Selects(member.Name, member.Tags);
    }

    private void AskMember(MemberInfo info, RepairRequest request, Action<RepairAnswer> found, Instant now)
    {
        if (info.Name == node.Name)
        {
            Answer(request, found);
            return;
        }

        if (members.Find(info.Name.Span) is not { Status: MemberStatus.Alive } member)
        {
            found(new(RepairAnswer.Down));
            return;
        }

        if (member.Release.Major < 3)
        {
            found(new(RepairAnswer.TooOld));
            return;
        }

        bool searches = request.Action == RepairAction.List && request.Since > TimeSpan.Zero;
        byte[] message = [(byte)SerfMessageType.RepairRequest, .. request.ToBytes()];
        if (!peers.Call(member, message, now, Read, workTime: searches ? _searchTime : _workTime))
        {
            found(new(RepairAnswer.Silent));
        }

        void Read(PeerOutcome outcome, Instant at)
        {
            using ByteBuffer? response = outcome.Response;
            RepairAnswer? answer = response is { Written: [(byte)SerfMessageType.RepairResponse, ..] }
                ? RepairAnswer.Read(response.Written[1..])
                : null;
            found(answer ?? new(RepairAnswer.Silent));
        }
    }

    private void Answer(RepairRequest request, Action<RepairAnswer> found)
    {
        if (Responder is not null)
        {
            Responder.Answer(request, answer => node.Later(_ => found(answer)));
        }
        else if (request.Name.IsEmpty || node.Effects.Runs is not { } runs)
        {
            found(new());
        }
        else
        {
            // Without a handler, nothing can have failed here.
            runs.Probe(HandlerProbe.For(request.Name, isQuery: false), report => node.Later(
                _ => found(new(report.State == RunState.NoHandler ? "" : RepairAnswer.NoStore))));
        }
    }
}
