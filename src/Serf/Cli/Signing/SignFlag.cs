using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Signing;

/// <summary>The flag <c>-sign</c>. Without it, requests stay as they are.</summary>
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

    private static readonly TimeSpan _eventLimit = TimeSpan.FromHours(24);

    // Queries and retries are not stored. The time allows for clocks that differ.
    private static readonly TimeSpan _requestLimit = TimeSpan.FromMinutes(10);

    private readonly Flag<string> _source = flags.AddText("sign");
    private SigningKey? _key;

    public bool IsSet => _source.IsSet || _key is not null;

    /// <summary>Every request of the command is signed, also without the flag.</summary>
    public bool IsRequired { get; set; }

    /// <summary>The signature's size in a message, including the bytes for the name's length.</summary>
    public int Size => IsSet || IsRequired ? Signature.SizeInName + 2 : 0;

    /// <summary>Reads the key, and asks for its passphrase.</summary>
    /// <returns>The caller disposes of it; null without the flag.</returns>
    /// <param name="connect">The command's connection. Called only to choose among keys of the ssh agent.</param>
    public SigningKey? Open(CliContext context, Func<RpcClient> connect) => _key = !_source.IsSet ? null
        : _source.Value.Length > 0 ? SigningKey.Open(_source.Value, context, () => ListedKeys(connect))
        : throw new CommandException("-sign needs a key.", isUsage: true);

    /// <summary>As <see cref="Open"/>, for a command that is always signed.</summary>
    public SigningKey OpenAny(CliContext context, Func<RpcClient> connect) =>
        Open(context, connect) ?? (_key = SigningKey.Open(DefaultSource(context), context, () => ListedKeys(connect)));

    /// <summary>As <see cref="Open"/>, but takes the key at hand if the agent wants a signature for the name.</summary>
    /// <param name="isSigned">The kept version has a signature, so all its successors need one.</param>
    public SigningKey? OpenIfNeeded(CliContext context, RpcClient client, ByteString name, bool isSigned)
    {
        bool needsKey = !_source.IsSet && SourceAtHand(context) is not null
            && (isSigned || UnsignedHint.IsProtected(client, name));
        return IsRequired || needsKey ? OpenAny(context, () => client) : Open(context, () => client);
    }

    public byte[] SignStop(EventId id) => Sign(SignatureGate.StopOf(id), _requestLimit)!.Bytes.ToArray();

    /// <summary>
    /// The expiry time moves into the signature, so the agent does not need an event store.
    /// </summary>
    public EventRequest Sign(EventRequest request)
    {
        TimeSpan limit = request.Lifetime > 0 ? TimeSpan.FromSeconds(request.Lifetime) : _eventLimit;
        SignedKind kind = request.Target?.Keep is { Step: not KeepStep.Batch } ? SignedKind.Record : SignedKind.Event;
        SignedContent content = new(kind, request.Name, request.Target?.Bytes ?? default, request.Payload);
        return Sign(content, limit) is { } signature
            ? request with { Name = signature.AddTo(request.Name), Lifetime = 0 }
            : request;
    }

    public QueryRequest Sign(QueryRequest request)
    {
        ByteString target = EventTarget.Encode(request.FilterNodes, request.FilterTags);
        SignedContent content = new(SignedKind.Query, request.Name, target, request.Payload);
        return Sign(content, _requestLimit) is { } signature
            ? request with { Name = signature.AddTo(request.Name) }
            : request;
    }

    /// <returns>Null without the flag, or for a wrong ID, which the agent refuses.</returns>
    public byte[]? SignRetry(string id) => EventId.TryParse(id, out EventId parsed)
        ? Sign(SignatureGate.RetryOf(parsed), _requestLimit)?.Bytes.ToArray()
        : null;

    private static string? SourceAtHand(CliContext context)
    {
        if (context.Environment("SERF_SIGN") is { Length: > 0 } source)
        {
            return source;
        }

        return context.Environment("SSH_AUTH_SOCK") is { Length: > 0 } ? "ssh-agent" : null;
    }

    private static string DefaultSource(CliContext context) => SourceAtHand(context) ?? throw new CommandException(
        "Error: a command must be signed. Use -sign=KEY, set SERF_SIGN, or start ssh-agent. "
        + "sudo passes these on only with --preserve-env");

    /// <returns>A text with the keys that the agent accepts for this kind of request, in base64.</returns>
    private string ListedKeys(Func<RpcClient> connect)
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

        return keys.ToString();
    }

    private Signature? Sign(in SignedContent content, TimeSpan limit) => _key is null ? null
        : limit > Signature.LimitMax
            ? throw new CommandException(
                "With -sign, -expires must be at most 4660h (194 days).", isUsage: true)
        : Signature.Make(
            content,
            (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond,
            limit,
            _key.PublicKey,
            message => _key.Sign(message));
}
