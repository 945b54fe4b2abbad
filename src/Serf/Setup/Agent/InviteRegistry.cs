using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Agent;
using Serf.Agent.Configuration;
using Serf.Agent.Signing;
using Serf.Agent.State;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Host;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Setup.Formats;
using Serf.Wire.Crypto;

namespace Serf.Setup.Agent;

/// <summary>Makes and cancels invites, and decides whom they admit. Node thread.</summary>
/// <param name="file">Null if the node has no place for invites.</param>
/// <param name="keyring">Null without encryption.</param>
/// <param name="signers">Returns the signers in effect.</param>
internal sealed class InviteRegistry(
    InviteFile? file, Keyring? keyring, AgentOptions options, Func<Protection> signers, ProgramHost program)
{
    private const int InviteCountMax = 256;
    private const int AddressCountMax = 5;

    // An expired invite stays this long, so that its token gets a refusal with the reason.
    private const long KeptMilliseconds = 24 * 60 * 60 * 1000;

    // An interrupted join may be repeated for this long. A machine that is locked out by a rotation must not be
    // able to fetch the new key for as long as its token is valid.
    private const long RepeatMilliseconds = 15 * 60 * 1000;

    // For this long after its admission, a node that has not joined yet holds its name.
    private const long NameMilliseconds = 60 * 1000;

    private static readonly TimeSpan _expiresMax = TimeSpan.FromDays(366);

    private readonly List<Invite> _invites = file?.Invites ?? [];

    /// <summary>What admitted nodes record as their cluster; empty if this node has no ID.</summary>
    public ByteString ClusterId { get; private init; }

    public bool IsEmpty => _invites.Count == 0;

    private string? Obstacle =>
        keyring is null ? "this cluster is not encrypted. Create one with 'serf init', or use 'serf join ADDRESS'"
        : options.AllowsPlaintext ? "this cluster is only partly encrypted"
        : file is null ? "the agent needs a keyring_file or an event_store to keep invites"
        : !program.Joins.MayJoin ? "the agent is leaving the cluster"
        : null;

    /// <summary>Reads the invites of an agent. Main thread, before the node starts.</summary>
    public static InviteRegistry Open(
        AgentOptions options, Func<Protection> signers, Keyring? keyring, ProgramHost program, ILog log)
    {
        string path = options.Config.Has(Settings.KeyringFile) ? options.Get(Settings.KeyringFile) + InviteFile.Suffix
            : options.Config.StorePath is { Length: > 0 } store ? store + "/invites"
            : "";
        InviteFile? file = keyring is null || path.Length == 0
            ? null
            : new(path, options.Get(Settings.NodeName), work => program.Loop.Post(work));
        file?.Load(log);
        return new InviteRegistry(file, keyring, options, signers, program)
        {
            ClusterId = ClusterFile.Open(options.Config, log),
        };
    }

    public Invite? Find(ReadOnlySpan<byte> key)
    {
        DropOld();
        foreach (Invite invite in _invites)
        {
            if (key.SequenceEqual(invite.Key))
            {
                return invite;
            }
        }

        return null;
    }

    /// <summary>Makes, cancels or lists invites. Reports a change when it is on disk.</summary>
    public void Change(InviteRequest request, Action<string?, InviteReply> onCompleted)
    {
        DropOld();
        if (request.Cancel is { Length: > 0 } id)
        {
            Cancel(id, error => onCompleted(error, Reply("")));
        }
        else if (request.Uses == 0)
        {
            onCompleted(null, Reply(""));
        }
        else if ((Obstacle ?? ErrorOf(request)) is { } error)
        {
            onCompleted(error, new InviteReply("", []));
        }
        else
        {
            Create(request, onCompleted);
        }
    }

    /// <param name="respond">Called once, and with the keys only when the admission is on disk.</param>
    public void Admit(Invite invite, AdmissionRequest request, Action<AdmissionResponse, Instant> respond, Instant now)
    {
        InviteUse? use = invite.Admitted.Find(
            one => one.Request.Name == request.Name && one.Request.Key.AsSpan().SequenceEqual(request.Key));
        if ((RefusalOf(invite, use) ?? RefusalOfName(request, isRepeated: use is not null) ?? Obstacle) is { } refusal)
        {
            respond(new AdmissionResponse(refusal), now);
            return;
        }

        if (use is null)
        {
            invite.Admitted.Add(new InviteUse(request, program.WallTime));
            Audit("admit", request.Name.ToString(), $"at {request.Address}, with invite {invite.Id}");
        }

        // After an error the use stays counted, because it may be on disk. Its node can ask again.
        file!.Save((error, end) => respond(
            error is not null ? new($"the inviting node cannot record the join: {error}. Fix that, and try again")
            : invite.IsCanceled ? new("the token was canceled")
            : NewAdmission(invite, request.Name),
            end));
    }

    /// <summary>A node has joined, so whatever has admitted it is used up.</summary>
    public void OnMemberJoined(ByteString name)
    {
        DropOld();
        foreach (Invite invite in _invites)
        {
            foreach (InviteUse use in invite.Admitted.FindAll(one => !one.HasJoined && one.Request.Name == name))
            {
                use.HasJoined = true;
                file!.Save(static (_, _) => { });
            }
        }
    }

    private static string Ago(long milliseconds) =>
        GoDuration.ToText(TimeSpan.FromSeconds(Math.Max(milliseconds / 1000, 1))) + " ago";

    // The inviter key of an invite opens its recorded responses, whose keys may have been rotated since.
    private void DropOld()
    {
        long now = program.WallTime;
        if (_invites.RemoveAll(invite => now - invite.ExpiresAt > KeptMilliseconds) > 0)
        {
            file!.Save(static (_, _) => { });
        }
    }

    private string? ErrorOf(InviteRequest request) =>
        request.Uses is < 1 or > InviteToken.UsesMax ? $"an invite has 1 to {InviteToken.UsesMax} uses"
        : request.Expires < TimeSpan.FromSeconds(1) || request.Expires > _expiresMax
            ? "an invite expires after a second at the earliest, and after a year at the latest"
        : request.Address is { Length: > 0 } address && AddressOf(address) is null
            ? $"invalid address {GoText.Quote(address)}; expected HOST or HOST:PORT"
        : _invites.Count(one => one.Describe(program.WallTime).State == "open") >= InviteCountMax
            ? $"{InviteCountMax} invites are open. Cancel some, or make one with many -uses"
        : null;

    private string? AddressOf(string text) =>
        JoinAddress.Split(text, program.Node.Swim.Address.Port, out string host, out ushort port) is not null ? null
        : JoinAddress.TryParseLiteral(host, port, out NodeAddress address) ? address.ToString()
        : JoinAddress.IsName(host) ? $"{host}:{port}"
        : null;

    private void Create(InviteRequest request, Action<string?, InviteReply> onCompleted)
    {
        long now = program.WallTime;
        byte[] seed = BoxKey.NewSeed();
        Invite invite = new(
            new BoxKey(seed).Public, BoxKey.NewSeed(), now + (long)request.Expires.TotalMilliseconds, request.Uses)
        {
            IsEphemeral = request.IsEphemeral,
        };
        string address = request.Address is { Length: > 0 } given
            ? AddressOf(given)!
            : program.Node.Swim.Address.Canonical().ToString();
        if (_invites.Count >= 2 * InviteCountMax)
        {
            _invites.RemoveAt(_invites.FindIndex(one => one.Describe(now).State != "open"));
        }

        _invites.Add(invite);
        file!.Save((error, _) =>
        {
            if (error is not null)
            {
                _invites.Remove(invite);
                onCompleted(error, new InviteReply("", []));
                return;
            }

            Audit("invite", invite.Id, $"uses: {invite.Uses}, expires after {GoDuration.ToText(request.Expires)}");
            string token = new InviteToken(invite.InviterKey.Public, seed, address).Text;
            onCompleted(null, new InviteReply(token, [invite.Describe(now)]));
        });
    }

    private void Cancel(string id, Action<string?> onCompleted)
    {
        List<Invite> found = _invites.FindAll(invite => invite.Id == id);
        if (found.Count == 0)
        {
            onCompleted("this node has no invite with that ID. Run 'serf invite -list' on the node that made it");
            return;
        }

        found.ForEach(static invite => invite.IsCanceled = true);
        Audit("invite", id, "canceled");
        file!.Save((error, _) => onCompleted(error is null ? null : $"a restart would undo the cancellation: {error}"));
    }

    private InviteReply Reply(string token) => new(token, _invites.ConvertAll(one => one.Describe(program.WallTime)));

    /// <param name="earlier">The admission that the request repeats; null for none.</param>
    private string? RefusalOf(Invite invite, InviteUse? earlier)
    {
        long now = program.WallTime;
        InviteUse? last = earlier is null ? invite.Admitted.Count >= invite.Uses ? invite.Admitted[^1] : null
            : earlier.HasJoined || now - earlier.At > RepeatMilliseconds ? earlier
            : null;
        string? reason = invite.IsCanceled ? "the token was canceled"
            : last is { Request: { } request }
                ? $"the token was used by {request.Name} ({request.Address.IpText()}) {Ago(now - last.At)}"
            : now >= invite.ExpiresAt ? "the token expired " + Ago(now - invite.ExpiresAt)
            : null;
        return reason is null ? null : reason + ". Run 'serf invite' on a member for a new one";
    }

    private string? RefusalOfName(AdmissionRequest request, bool isRepeated)
    {
        long now = program.WallTime;
        MemberInfo? owner = program.Node.MembersOfCluster(MonotonicClock.Now).Find(one => one.Name == request.Name);
        const string Move = "To move this node there, run 'serf reset' and repeat this command. The token stays valid";
        bool haveIds = !request.ClusterId.IsEmpty && !ClusterId.IsEmpty;
        if (haveIds && request.ClusterId != ClusterId)
        {
            return "the token is from another cluster than this node's data. " + Move;
        }

        if (request.IsBack && !haveIds && !isRepeated && owner is null)
        {
            return $"that cluster has no member {request.Name}. {Move}";
        }

        // A node that a rotation has just locked out still counts as alive.
        bool isItself = request.IsBack && owner?.Address.Canonical() == request.Address.Canonical();
        bool isTaken = owner is { Status: MemberStatus.Alive or MemberStatus.Leaving } && !isItself;
        bool isHeld = _invites.Exists(invite => invite.Admitted.Exists(use => use.Request.Name == request.Name
            && !use.HasJoined && now - use.At < NameMilliseconds && use.Request.Address != request.Address
            && !use.Request.Key.AsSpan().SequenceEqual(request.Key)));
        return NodeName.Error(request.Name.Span, program.Node.Options.ValidateNodeNames) is { } error
            ? error + "; use -node"
            : isTaken ? $"{request.Name} already exists; use -node to choose another name. The token stays valid"
            : isHeld ? "a node of this name was admitted at another address, and has not joined yet. Repeat this "
                + "command in a minute, or use -node to choose another name. The token stays valid"
            : RefusalOfReplacement(owner, request.Address, now);
    }

    // The server would find its name taken when it returns. At its own address, it has been set up anew.
    private static string? RefusalOfReplacement(MemberInfo? owner, NodeAddress address, long now)
    {
        if (owner is not { IsExpected: true, Lifetime: NodeLifetime.Lasting } || owner.Address.HasSameIp(address))
        {
            return null;
        }

        string since = owner.Since > 0 ? " went down " + Ago(now - owner.Since) : " is down";
        return $"{owner.Name}{since} and is expected back. To replace it, first remove it with "
            + "'serf force-leave -prune' on a member; or use -node to choose another name. The token stays valid";
    }

    private AdmissionResponse NewAdmission(Invite invite, ByteString name)
    {
        List<ByteString> keys = [];
        for (int index = 0; index < keyring!.Count; index++)
        {
            keys.Add(ByteString.Copy(keyring.KeyAt(index)));
        }

        List<MemberInfo> others = program.Node.Members()
            .FindAll(member => member.Status == MemberStatus.Alive && member.Name != program.Node.Name);
        List<string> people = signers().Commands;
        return new AdmissionResponse("")
        {
            Keys = keys,
            ClusterLabel = options.Get(Settings.Label),
            Profile = options.Get(Settings.Profile),
            Members = others[..Math.Min(others.Count, AddressCountMax - 1)]
                .ConvertAll(static member => ByteString.FromText(member.Address.Canonical().ToString())),
            SignerCount = people.Count,
            Signers = people.Count <= AdmissionResponse.SignerCountMax ? people : [],
            IsEphemeral = invite.IsEphemeral,
            Advertised = program.Node.Swim.Address,
            KnowsName = program.Node.MembersOfCluster(MonotonicClock.Now).Exists(member => member.Name == name),
            ClusterId = ClusterId,
            Removed = signers().Removed,
            Names = InheritedNames.Of(signers().Names),
            NameSigners = InheritedSigners.Of(signers().Names),
        };
    }

    private void Audit(string kind, string name, string detail) =>
        program.Audit(new HistoryEntry(program.WallTime, kind, name, Detail: detail));
}
