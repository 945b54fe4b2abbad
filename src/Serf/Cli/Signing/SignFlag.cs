using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster;
using Serf.Cluster.Events;
using Serf.Cluster.Files;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results.Failed;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Jobs;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Signing;

/// <summary>The flag <c>-sign</c>, or the key at hand in its place. Without a key, requests stay unsigned.</summary>
internal sealed class SignFlag(FlagSet flags)
{
    /// <summary>The help text for the flag.</summary>
    public const string Help = """
          -sign=KEY                 Sign with this key, for nodes that set "signers": a
                                    file from "serf keygen -sign", fd:NUMBER or
                                    ssh-agent. Default: none.
        """;

    /// <summary>The help text for the flag of a command that signs by itself.</summary>
    public const string AutomaticHelp = """
          -sign=KEY                 Sign with this key: a file from "serf keygen -sign",
                                    fd:NUMBER or ssh-agent. Default: $SERF_SIGN, or
                                    ssh-agent, where a signature is needed.
        """;

    private readonly Flag<string> _source = flags.AddText("sign");
    private SigningKey? _key;
    private SignatureNeed? _need;
    private SignersOfName? _signers;
    private TextWriter? _sizeWarning;
    private bool _hasWarnedOfClock;

    /// <summary>The key was only at hand, and some nodes may run a request without its signature.</summary>
    public bool IsUnasked { get; private set; }

    public bool IsSet => _source.IsSet || _key is not null;

    /// <summary>Null if no key is open.</summary>
    public byte[]? PublicKey => _key?.PublicKey.ToArray();

    /// <summary>Every request of the command is signed, also without the flag.</summary>
    public bool IsRequired { get; set; }

    /// <summary>The signature's size in a message, including the bytes for the name's length.</summary>
    public int Size => IsSet || IsRequired ? Signature.SizeInName + 2 : 0;

    /// <summary>Reads the key, and asks for its passphrase.</summary>
    /// <returns>The caller disposes of it; null without the flag.</returns>
    /// <param name="connect">The command's connection. Called only to choose among keys of the ssh agent.</param>
    public SigningKey? Open(CliContext context, Func<RpcClient> connect) => _key = !_source.IsSet ? null
        : _source.Value.Length > 0 ? SigningKey.Open(_source.Value, context, keys => Listed(keys, connect))
        : throw new CommandException("-sign needs a key.", isUsage: true);

    /// <summary>As <see cref="Open"/>, for a command that is always signed.</summary>
    public SigningKey OpenAny(CliContext context, Func<RpcClient> connect) =>
        Open(context, connect)
        ?? (_key = SigningKey.Open(DefaultSource(context), context, keys => Listed(keys, connect)));

    /// <summary>As <see cref="Open"/>, but takes the key at hand if the agent wants a signature for the name.</summary>
    /// <param name="isSigned">The kept version has a signature, so all its successors need one.</param>
    public SigningKey? OpenIfNeeded(CliContext context, RpcClient client, ByteString name, bool isSigned)
    {
        bool needsKey = !_source.IsSet && MayHaveKey(context)
            && (isSigned || NeedOf(client).OwnSignersOf(name) is not null) && SourceAtHand(context) is not null;
        return IsRequired || needsKey ? OpenAny(context, () => client) : Open(context, () => client);
    }

    /// <summary>
    /// Takes the key at hand if no key is open yet, and a node needs a signature for the name. Other nodes may run the
    /// request without one, so a key that cannot be used is only a warning.
    /// </summary>
    /// <param name="name">Null for a retry, whose name is not known.</param>
    /// <returns>The caller disposes of it; null if no key was taken.</returns>
    public SigningKey? OpenAtHand(CliContext context, RpcClient client, ByteString? name, EventTarget target)
    {
        if (IsSet || !MayHaveKey(context) || !NeedOf(client).Covers(name) || SourceAtHand(context) is not { } source)
        {
            return null;
        }

        List<RpcMember> selected = client.MembersOfCluster().FindAll(member => IsSelected(member, target));
        _signers = new SignersOfName(name, NeedOf(client), selected);
        if (!_signers.MayNeedSignature)
        {
            return null;
        }

        // No retry reaches such a member.
        if (name is not null && selected.FindAll(IsOriginal) is [{ } original, ..])
        {
            context.Error.Write($"Warning: not signing, because {VisibleText.Of(original.Name.ToString())} seems to "
                + "run HashiCorp Serf, which would then run no handler\n");
            return null;
        }

        try
        {
            _key = OpenListed(source, context, client, _signers);
            IsUnasked = true;
            _sizeWarning = context.Error;
        }
        catch (CommandException exception)
        {
            context.Error.Write($"Warning: not signing. {exception.Message}\n");
        }

        return _key;
    }

    /// <summary>For a sender that sees no results.</summary>
    public void WarnOfRefusals(CliContext context, RpcClient client, EventRequest request)
    {
        if (!MayNeedSignature(client, request))
        {
            return;
        }

        if (_key is null)
        {
            UnsignedHint.Write(context);
            return;
        }

        if (_signers!.Refusing(_key.PublicKey) is [{ } first, ..] refusing)
        {
            string others = refusing.Count > 1 ? $" and {refusing.Count - 1} more" : "";
            context.Error.Write($"Warning: no handler runs on {VisibleText.Of(first)}{others}: {Signers.NotListed}. "
                + "Use -sign=KEY with a key that 'serf info' lists there\n");
        }
    }

    /// <summary>A wrong clock could keep the event from running. See <see cref="WarnOfClock"/>.</summary>
    public bool DependsOnClocks(RpcClient client, EventRequest request) =>
        (_key is not null && NeedOf(client).Covers(request.Name))
        || (request.Lifetime > 0 && NeedOf(client).HasWrongClocks);

    /// <summary>Passes on, once, what only the agent can know. <see cref="WarnOfRefusals"/> says the rest.</summary>
    public void WarnOfClock(CliContext context, PublishReply reply)
    {
        string? refusal = SendWarning.WithoutOnlyCopy(reply.Warning);
        if (!_hasWarnedOfClock && refusal?.EndsWith(WrongClock.Advice, StringComparison.Ordinal) == true)
        {
            _hasWarnedOfClock = true;
            context.Error.Write($"Warning: {VisibleText.Of(refusal)}\n");
        }
    }

    /// <summary>For a dry run, which asks for no passphrase.</summary>
    /// <returns>Why the real command could not sign, or would be refused; null if no reason is known.</returns>
    public string? Obstacle(CliContext context, RpcClient client)
    {
        if (!IsRequired && !_source.IsSet)
        {
            return null;
        }

        try
        {
            string source = _source.IsSet ? _source.Value : DefaultSource(context);
            if (SigningKey.Peek(source, context, keys => Listed(keys, () => client)) is not { } key || !IsRequired)
            {
                return null;
            }

            // Only the agent's own list is known, and one without a list says nothing about the others.
            bool hasList = client.Stats().Exists(static section => section.Key == "run_signers");
            return hasList && Listed([key], () => client).Count == 0
                ? $"{FailureText.UnlistedKey} on {client.OwnName()}. Only nodes with another list can accept it"
                : null;
        }
        catch (CommandException exception)
        {
            return exception.Message.Replace("Error: ", "", StringComparison.Ordinal);
        }
    }

    /// <summary>For a dry run of an event that is signed only if a key is at hand.</summary>
    public void WarnIfNoKeyAtHand(CliContext context, RpcClient client, EventRequest request)
    {
        if (!IsSet && MayNeedSignature(client, request) && SourceAtHand(context) is null)
        {
            UnsignedHint.Write(context);
        }
    }

    public byte[] SignStop(EventId id) => Sign(SignatureGate.StopOf(id), Signature.RequestLimit)!.Bytes.ToArray();

    /// <summary>
    /// The expiry time moves into the signature, so the agent does not need an event store. If the user has not asked
    /// for a signature, it also stays in the event, for the nodes that check none.
    /// </summary>
    public EventRequest Sign(EventRequest request)
    {
        SignedKind kind = request.Target?.Keep is { Step: not KeepStep.Batch } ? SignedKind.Record : SignedKind.Event;
        byte[]? payload = request.Payload;
        if (_key is not null && IsLarge(request))
        {
            // The agent stores the payload as a file, and the signature has to cover that.
            EventTarget target = request.Target ?? EventTarget.Of([], []);
            request = request with { Target = target.With(PayloadFile.FilesOf(payload!, Sodium.Hash)) };
            payload = null;
        }

        SignedContent content = new(kind, request.Name, request.Target?.Bytes ?? default, payload);
        return Sign(content, LimitOf(request)) is { } signature
            ? request with { Name = signature.AddTo(request.Name), Lifetime = IsUnasked ? request.Lifetime : 0 }
            : request;
    }

    /// <summary>Signs and sends an event. An unasked signature is left out if it has no room.</summary>
    /// <returns>The agent's warning; null for none.</returns>
    public string? Send(RpcClient client, EventRequest request)
    {
        string? warning = null;
        SendFitting(
            Sign(request),
            request with { IsChecked = true },
            one => warning = one.Target is null
                ? client.Call(RpcCommands.Event, one).Warning
                : client.PublishWithReply(one).Warning);
        return warning;
    }

    /// <summary>The same for a query.</summary>
    public void Send(RpcClient client, QueryRequest request) =>
        SendFitting(Sign(request), request with { IsChecked = true }, one => client.Call(RpcCommands.Query, one));

    /// <summary>The same for an event whose ID is wanted.</summary>
    public PublishReply Publish(RpcClient client, EventRequest request)
    {
        PublishReply reply = default;
        SendFitting(Sign(request), request with { IsChecked = true }, one => reply = client.PublishWithReply(one));
        return reply;
    }

    /// <summary>Says once that a request was sent without its signature.</summary>
    public void WarnOfNoRoom()
    {
        _sizeWarning?.Write($"Warning: sent unsigned, because the size limit leaves no room for the {Size} bytes of "
            + "a signature. Nodes that need one run no handler\n");
        _sizeWarning = null;
    }

    /// <summary>Adds to the error of a signed request that is too large, if the user may not know of the key.</summary>
    public string ExplainSize(string error) => _key is null || _source.IsSet || IsRequired
        ? error
        : $"{error}. The signature that the nodes need takes {Size} bytes of that room";

    private static bool IsLarge(in EventRequest request)
    {
        if (request.Payload is not [_, ..] payload
            || request.Target is { Files: not null } or { Command: not null } or { Keep: not null }
            || (request.Target is { } target && target.Rollout != default))
        {
            return false;
        }

        int nameSize = request.Name.Length + Signature.SizeInName + (request.Target?.Bytes.Length ?? 0);
        return !UserEventProcessor.Fits(nameSize, payload.Length);
    }

    private void SendFitting<TRequest>(TRequest signed, TRequest unsigned, Action<TRequest> send)
    {
        try
        {
            send(signed);
        }
        catch (RpcClientException exception) when (exception.Kind == RpcErrorKind.TooLarge)
        {
            if (!IsUnasked || !IsAccepted(unsigned, send))
            {
                throw new RpcClientException(ExplainSize(exception.Message));
            }

            WarnOfNoRoom();
        }
    }

    private static bool IsAccepted<TRequest>(TRequest request, Action<TRequest> send)
    {
        try
        {
            send(request);
            return true;
        }
        catch (RpcClientException exception) when (exception.Kind == RpcErrorKind.RefusedByAll)
        {
            return false;
        }
    }

    private QueryRequest Sign(QueryRequest request)
    {
        ByteString target = EventTarget.Encode(request.FilterNodes, request.FilterTags);
        SignedContent content = new(SignedKind.Query, request.Name, target, request.Payload);
        return Sign(content, Signature.RequestLimit) is { } signature
            ? request with { Name = signature.AddTo(request.Name) }
            : request;
    }

    /// <returns>Null without the flag, or for a wrong ID, which the agent refuses.</returns>
    public byte[]? SignRetry(string id) => EventId.TryParse(id, out EventId parsed)
        ? Sign(SignatureGate.RetryOf(parsed), Signature.RequestLimit)?.Bytes.ToArray()
        : null;

    /// <returns>Null without a key.</returns>
    public Signature? SignRetry(RepairRequest request) => Sign(request.Content, Signature.RequestLimit);

    // Asking ssh for its agent starts a process, so that waits until a signature is needed.
    private static bool MayHaveKey(CliContext context) => context.UsesSsh() || SourceAtHand(context) is not null;

    private static string? SourceAtHand(CliContext context)
    {
        if (context.Environment("SERF_SIGN") is { Length: > 0 } source)
        {
            return source;
        }

        bool hasAgent =
            context.Environment("SSH_AUTH_SOCK") is { Length: > 0 } || SshAgent.LoginSocket(context) is not null;
        return hasAgent ? SigningKey.AgentSource : null;
    }

    private static bool IsSelected(RpcMember member, EventTarget? target) =>
        (member.Status != "left" || member.IsExpected)
        && (target is null || target.IsEverybody || target.Selects(member.Name, member.Tags));

    // Nothing is known about the program of a member that has failed before the agent's start.
    private static bool IsOriginal(RpcMember member) =>
        !ProgramRelease.Parse(member.Release ?? "").IsKnown && member.Versions != default;

    private static string DefaultSource(CliContext context) => SourceAtHand(context) ?? throw new CommandException(
        "Error: a command must be signed. Use -sign=KEY, set SERF_SIGN, or start ssh-agent. "
        + "sudo passes these on only with --preserve-env");

    private TimeSpan LimitOf(EventRequest request)
    {
        TimeSpan limit = LimitWithoutDelay(request);
        if (_key is null || request.Target is not { } target || target.Delay == TimeSpan.Zero)
        {
            return limit;
        }

        limit = SignatureLimit.WithDelay(limit, target.Delay);
        return limit <= Signature.LimitMax
            ? limit
            : throw new CommandException(
                "With -sign, -delay and -expires must add up to at most 194d.", isUsage: true);
    }

    private TimeSpan LimitWithoutDelay(EventRequest request)
    {
        if (request.Lifetime == 0)
        {
            return IsUnasked ? SignatureLimit.Covering(_need!.StoreAge) : Signature.EventLimit;
        }

        // A command never becomes a job.
        TimeSpan lifetime = TimeSpan.FromSeconds(request.Lifetime);
        return request.Target?.Command is null ? SignatureLimit.OfDeadline(lifetime) : lifetime;
    }

    // Only the member list shows the open names of other members.
    private bool MayNeedSignature(RpcClient client, EventRequest request)
    {
        if (!NeedOf(client).Covers(request.Name))
        {
            return false;
        }

        _signers ??= new SignersOfName(
            request.Name,
            NeedOf(client),
            MemberHints.MembersOrNull(client)?.FindAll(member => IsSelected(member, request.Target)) ?? []);
        return _signers.MayNeedSignature;
    }

    private SignatureNeed NeedOf(RpcClient client) => _need ??= new SignatureNeed(client);

    private SigningKey OpenListed(string source, CliContext context, RpcClient client, SignersOfName signers)
    {
        SigningKey key = SigningKey.Open(source, context, keys => signers.BestOf(keys) ?? Listed(keys, () => client));

        // SERF_SIGN is the user's choice, and other nodes may list it. Most ssh keys are only there for logins.
        if (source == SigningKey.AgentSource && !signers.MayList(key.PublicKey))
        {
            key.Dispose();
            throw new CommandException("The key in ssh-agent is not among the signers of this name");
        }

        return key;
    }

    /// <returns>The candidates that the agent accepts for this kind of request.</returns>
    private List<byte[]> Listed(List<byte[]> candidates, Func<RpcClient> connect)
    {
        // An agent may list only the other kind, such as the one on an operator's machine.
        string[] sections = IsRequired ? ["run_signers", "signers"] : ["signers", "run_signers"];
        List<KeyValuePair<string, Tags>> stats = connect().Stats();
        StringBuilder keys = new();
        if (sections.Select(section => stats.Find(one => one.Key == section).Value)
            .FirstOrDefault(static one => one is { Count: > 0 }) is { } listed)
        {
            foreach ((_, ByteString value) in listed.Entries)
            {
                keys.AppendLine(value.ToString());
            }
        }

        string text = keys.ToString();
        return candidates.FindAll(key => IsListed(key) || IsListed([.. SshKeyFile.KeyPrefix, .. key]));

        bool IsListed(byte[] key) => text.Contains(Convert.ToBase64String(key), StringComparison.Ordinal);
    }

    private Signature? Sign(in SignedContent content, TimeSpan limit) => _key is null ? null
        : limit > Signature.LimitMax
            ? throw new CommandException("With -sign, -expires must be at most 194d.", isUsage: true)
        : Signature.Make(
            content,
            (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond,
            limit,
            _key.PublicKey,
            message => _key.Sign(message));
}
