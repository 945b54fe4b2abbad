using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Delivery;

/// <summary>
/// Tells the handlers which members went while this node was down
/// (<c>docs/protocol/absence.md#members-that-went-meanwhile</c>). A file lists the members that they have heard join,
/// and have not heard go. Only handlers and streams get these events; the member list does not change.
/// </summary>
internal sealed class MissedDepartures(
    NodeContext node, IMemberView members, AbsentMembers absent, EventDispatcher dispatcher)
    : NodePart(node)
{
    // A member that answers and does not join within this time belongs to another cluster.
    private static readonly TimeSpan _joinTimeMax = TimeSpan.FromMinutes(10);

    // The members from the file, until the handlers have had an event about them.
    private readonly List<Unheard> _unheard = [];
    private Action<byte[]>? _write;
    private string? _writeError;
    private bool _isChanged;
    private bool _isWriting;
    private Instant _exchangedAt = Instant.Never;
    private Instant _searchAt = Instant.Never;

    public override Instant Deadline => MayWrite ? default : _searchAt;

    // The file must not be ahead of the handlers, or a crash would hide a departure from them.
    private bool MayWrite => _isChanged && !_isWriting && !dispatcher.HoldsMemberEvents;

    /// <summary>Call this once, before the start.</summary>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public void Open(IStateDirectory directory, DiskRunner disk)
    {
        StateFile file = new(directory, JoinedMembers.FileName, JoinedMembers.Format);
        _unheard.AddRange(JoinedMembers.Decode(file.Open(Node.Log).Body).ConvertAll(static one => new Unheard(one)));
        _write = body => disk(() => file.Replace(body), (error, _) => EndWrite(error));
    }

    /// <summary>The handlers are about to get an event about the member.</summary>
    public void OnMemberEvent(MemberInfo member)
    {
        bool isOther = member.Name != Node.Name;
        _isChanged |= _write is not null && isOther;
        if (_unheard.Count == 0)
        {
            return;
        }

        // Scripts list members by name or by address. A later departure would remove the successor from that list.
        if (member.Status == MemberStatus.Alive)
        {
            Tell(one => (one.Member.Name == member.Name) != (one.Member.Address == member.Address));
        }

        _unheard.RemoveAll(one => one.Member.Name == member.Name);
    }

    /// <summary>A peer's state has been merged.</summary>
    public void OnStateMerged(Instant now)
    {
        if (_exchangedAt == Instant.Never && _unheard.Count > 0 && absent.HasMetMember)
        {
            (_exchangedAt, _searchAt) = (now, now);
            _unheard.ForEach(one => one.HeardAt = now);
        }
    }

    public override void Advance(Instant now)
    {
        if (_searchAt <= now)
        {
            Search(now);
        }

        if (MayWrite)
        {
            Write();
        }
    }

    /// <summary>The node shuts down, and has delivered all member events.</summary>
    public void Close()
    {
        if (_isChanged)
        {
            Write();
        }
    }

    // The first peer may be new, or may have restarted too. So its silence about a member proves nothing.
    private void Search(Instant now)
    {
        TimeSpan silenceMax = dispatcher.CutOff.SilenceLimit();
        Tell(one => HasLeft(one.Member.Name) || now - one.HeardAt >= silenceMax || now - _exchangedAt >= _joinTimeMax);
        foreach (Unheard one in _unheard)
        {
            _ = Node.Swim.Ping(one.Member.Name.Span, one.Member.Address, now, roundTrip =>
            {
                if (roundTrip is not null)
                {
                    one.HeardAt = Node.Swim.Now;
                }
            });
        }

        _searchAt = _unheard.Count > 0 && Node.IsAlive ? now + Node.Swim.Options.ProbeInterval : Instant.Never;
    }

    private bool HasLeft(ByteString name) => absent.IsRetired(name)
        || absent.Intents.TryGet(name, IntentKind.Leave, out _) || absent.DescriptionOf(name) is { HasStopped: true };

    private void Tell(Predicate<Unheard> isGone)
    {
        List<MemberInfo> failed = [], left = [];
        foreach (Unheard one in _unheard.FindAll(isGone))
        {
            bool hasLeft = HasLeft(one.Member.Name);
            MemberInfo gone = one.Member with { Status = hasLeft ? MemberStatus.Left : MemberStatus.Failed };
            (hasLeft ? left : failed).Add(gone);
            Node.Log.Write(
                LogLevel.Info,
                $"serf: {gone.Name} {gone.Address.IpText()} has {gone.Status.Label()} while this agent was down");
        }

        _unheard.RemoveAll(isGone);
        Deliver(SerfEventKind.MemberFailed, failed);
        Deliver(SerfEventKind.MemberLeave, left);
    }

    // The coalescer holds nothing about these members, and need not remember them.
    private void Deliver(SerfEventKind kind, List<MemberInfo> gone)
    {
        if (gone.Count > 0)
        {
            _isChanged = true;
            dispatcher.Emit(new MemberEvent(kind, gone));
        }
    }

    private void Write()
    {
        (_isChanged, _isWriting) = (false, true);
        List<MemberInfo> joined = members
            .FindOthers(static member => member.Status is MemberStatus.Alive or MemberStatus.Leaving)
            .ConvertAll(static member => member.Info);
        joined.AddRange(_unheard.ConvertAll(static one => one.Member));
        _write!(JoinedMembers.Encode(joined));
    }

    private void EndWrite(string? error)
    {
        if (error is not null && error != _writeError)
        {
            Node.Log.Write(LogLevel.Warn, "serf: Cannot save the members that handlers know: " + error);
        }

        _writeError = error;
        _isWriting = false;
    }

    private sealed class Unheard(MemberInfo member)
    {
        public MemberInfo Member => member;

        /// <summary>Its last answer to a ping, or else the first state exchange.</summary>
        public Instant HeardAt { get; set; }
    }
}
