using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Keys;
using Serf.Cluster.Queries;
using Serf.Cluster.Tests.Queries;
using Serf.Fixtures;
using Serf.Swim;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Keys;

/// <summary>Keys stay away from nodes without one and from members that were forced out, and changes are recorded.</summary>
public sealed class KeyProtectionTests
{
    private static readonly byte[] _old = [.. Enumerable.Repeat((byte)1, 16)];
    private static readonly byte[] _new = [.. Enumerable.Repeat((byte)2, 16)];

    private readonly ClusterWorld _world = new(7);

    [Theory]
    [InlineData(KeyOperation.List)]
    [InlineData(KeyOperation.Install)]
    [InlineData(KeyOperation.Use)]
    [InlineData(KeyOperation.Remove)]
    internal void A_node_that_accepts_plaintext_refuses_every_key_operation(KeyOperation operation)
    {
        SerfHost partial = Add("partial", verifiesIncoming: false, verifiesOutgoing: false);
        SerfHost keyless = _world.Add("keyless");
        keyless.Join([partial]);
        _world.Run(5);

        KeyReport asked = Operate(keyless, operation, out _);
        Operate(partial, operation, out string? error);

        Assert.Empty(asked.Keys);
        Assert.Contains(asked.Messages, entry => $"{entry.Key}: {entry.Value}" == "partial: " + InternalQueries.PlaintextRejection);
        Assert.Equal(InternalQueries.PlaintextRejection, error);
        Assert.Empty(partial.SavedKeys);
    }

    // It would encrypt the query of a node without a key, and the others would trust it.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_fully_encrypted_node_forwards_a_key_query(bool verifiesIncoming)
    {
        SerfHost first = Add("first", verifiesIncoming);
        SerfHost strict = Add("strict");
        KeyRequest request = new() { Key = _new };
        byte[] payload = new byte[WireCodec.SizeOf(request)];
        WireCodec.Write(request, payload);

        first.Hear(ClusterQueryTests.Message(new()
        {
            LamportTime = 50, Id = 1, Address = [10, 0, 0, 0xFA], Port = 7946, SourceNode = "keyless"u8,
            Timeout = 5_000_000_000, Name = "_serf_install-key"u8, Payload = payload,
        }));
        _world.Run(5);

        Assert.Equal(verifiesIncoming, strict.Serf.Swim.Options.Encryption!.Keyring.Has(_new));
    }

    [Theory]
    [InlineData(49, false)]
    [InlineData(51, true)]
    public void Only_a_later_installation_undoes_a_removal(ulong installedAt, bool hasKey)
    {
        SerfHost host = Add("a");
        KeyRequest request = new() { Key = _new };
        byte[] payload = new byte[WireCodec.SizeOf(request)];
        WireCodec.Write(request, payload);

        Hear("_serf_remove-key"u8, 50);
        Hear("_serf_install-key"u8, installedAt);
        _world.Run(1);

        Assert.Equal(hasKey, host.Serf.Swim.Options.Encryption!.Keyring.Has(_new));

        void Hear(ReadOnlySpan<byte> name, ulong time) => host.Hear(ClusterQueryTests.Message(new()
        {
            LamportTime = time, Id = 1, Address = [10, 0, 0, 0xFA], Port = 7946, SourceNode = "b"u8,
            Timeout = 5_000_000_000, Name = name, Payload = payload,
        }));
    }

    [Fact]
    public void Every_node_records_once_who_changed_a_key_and_nothing_for_a_list_or_a_refusal()
    {
        Add("a");
        SerfHost b = Add("b");

        foreach (KeyOperation operation in new[]
        {
            KeyOperation.List, KeyOperation.Use, KeyOperation.Install, KeyOperation.Remove,
        })
        {
            Operate(b, operation, out _);
        }

        Assert.All(_world.Hosts, host => Assert.Equal(
            [$"install-key b: requested from {b.Address}", $"remove-key b: requested from {b.Address}"], host.Audited));
    }

    [Fact]
    public void A_running_member_that_was_forced_out_is_reported_to_every_node_until_it_stops()
    {
        SerfHost a = Add("a");
        Add("b");
        SerfHost lost = Add("lost");

        a.ForceLeave("lost");
        _world.Run(30);
        Assert.All(_world.Hosts, host => Assert.Equal(["force-leave lost: requested by a"], host.Audited));

        SerfHost late = Add("late");
        Assert.Empty(late.Audited);
        Assert.All(_world.Hosts, host => Assert.Equal(["lost"], Returned(host)));

        _world.Kill(lost);
        _world.Run(60);
        Assert.Empty(Returned(late));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_forced_leave_counts_for_a_day_even_if_its_refutation_came_first()
    {
        SerfHost a = Add("a");
        Add("b");
        a.HearJoin("b", 20);

        // A leave without a sender is the member's own, unless it prunes.
        a.HearLeave("b", 18);
        Assert.Empty(Returned(a));
        a.HearLeave("b", 19, prune: true);
        Assert.Equal(["force-leave b: requested by an unknown node, with prune"], a.Audited);

        _world.Run(23.9 * 3600);
        Assert.Equal(["b"], Returned(a));
        _world.Run(0.2 * 3600);
        Assert.Empty(Returned(a));
    }

    private SerfHost Add(string name, bool verifiesIncoming = true, bool verifiesOutgoing = true)
    {
        Keyring ring = new();
        ring.Add(_old);
        SerfHost host = _world.Add(name, swim: SwimOptions.Lan with
        {
            Encryption = new Encryption(ring, new CountingEntropy((ulong)_world.Hosts.Count), 1)
            {
                VerifyIncoming = verifiesIncoming, VerifyOutgoing = verifiesOutgoing,
            },
        });
        host.Join(_world.Hosts.SkipLast(1));
        _world.Run(10);
        return host;
    }

    private IEnumerable<string> Returned(SerfHost host) =>
        Operate(host, KeyOperation.List, out _).Returned.Select(name => name.ToString());

    private KeyReport Operate(SerfHost host, KeyOperation operation, out string? error)
    {
        KeyReport report = new();
        long call = host.OperateKeys(operation, operation == KeyOperation.List ? [] : _new, report);
        _world.Run(5);
        error = host.Completed[call].Error;
        return report;
    }
}
