using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Cli.Signing;

/// <summary>Which names need a signature, as far as the agent's statistics tell.</summary>
internal sealed class SignatureNeed
{
    private readonly Signers _own;
    private readonly List<Signer> _allOwn;
    private readonly string? _namesOfMembers;

    public SignatureNeed(RpcClient client)
    {
        List<KeyValuePair<string, Tags>> stats = StatsOf(client);
        List<KeyValuePair<string, List<string>>> entries = [];
        foreach ((ByteString name, ByteString list) in
            (stats.Find(static section => section.Key == "signers").Value ?? Tags.Empty).Entries)
        {
            entries.Add(new(name.ToString(), [.. list.ToString().Split(", ").Where(IsItem)]));
        }

        _own = new Signers(entries);
        _allOwn = [.. entries.SelectMany(static entry => entry.Value).Where(IsSigner).Select(Signer.Of)];
        Tags? members = stats.Find(static section => section.Key == RpcNames.MemberSigners).Value;
        _namesOfMembers = members?["names"u8].ToString();
        HasWrongClocks = stats.Exists(static section => section.Key == RpcNames.ClockErrors);
        OwnName = stats.Find(static section => section.Key == "agent").Value?["name"u8] ?? default;
        Tags store = stats.Find(static section => section.Key == "event_store").Value ?? Tags.Empty;
        if (GoDuration.TryParse(store[ByteString.FromText(RpcNames.StoreAge).Span].ToString(), out TimeSpan age, out _))
        {
            StoreAge = age;
        }
    }

    public ByteString OwnName { get; }

    public bool HasWrongClocks { get; }

    /// <summary>How long the agent keeps events; the default if it has no store.</summary>
    public TimeSpan StoreAge { get; } = TimeSpan.FromDays(7);

    /// <summary>Whether some node is known to run no handler for the name without a signature.</summary>
    /// <param name="name">Null for any name.</param>
    public bool Covers(ByteString? name) => IsAmong(name, _namesOfMembers) || OwnSignersOf(name) is not null;

    /// <param name="name">Null for any name.</param>
    /// <returns>Null if the agent itself needs no signature.</returns>
    public List<Signer>? OwnSignersOf(ByteString? name)
    {
        if (name is { } known)
        {
            return _own.Of(known);
        }

        return _own.IsEmpty ? null : _allOwn;
    }

    private static bool IsAmong(ByteString? name, string? entries)
    {
        if (string.IsNullOrEmpty(entries))
        {
            return false;
        }

        List<KeyValuePair<string, List<Signer>?>> keyless = [];
        foreach (string entry in entries.Split(' '))
        {
            keyless.Add(new(entry, []));
        }

        return name is not { } known || Signers.OfMember(keyless).Of(known) is not null;
    }

    private static bool IsItem(string text) => text == Signers.Unsigned || IsSigner(text);

    private static bool IsSigner(string text) => Signer.Parse(text, out _) is not null;

    private static List<KeyValuePair<string, Tags>> StatsOf(RpcClient client)
    {
        try
        {
            return client.Stats();
        }
        catch (RpcClientException)
        {
            // The nodes then say so themselves.
            return [];
        }
    }
}
