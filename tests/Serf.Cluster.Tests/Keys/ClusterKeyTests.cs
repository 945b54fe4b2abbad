using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Tests.Queries;
using Serf.Cluster.Tests.Snapshot;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Keys;

/// <summary>Keys of a whole cluster.</summary>
public sealed class ClusterKeyTests
{
    [Fact]
    public void A_rotation_reaches_every_node_and_no_event_is_lost()
    {
        ClusterWorld world = Sealed(4, 1);
        Assert.Equal("4 4 0", Run(world, 0, KeyOperation.Install, Key(2)));
        Assert.All(world.Hosts, host => Assert.Equal("01 02", Assert.Single(host.SavedKeys)));
        Assert.Null(world.Hosts[3].SendEvent("between"));
        Assert.Equal("4 4 0", Run(world, 1, KeyOperation.Use, Key(2)));
        Assert.All(world.Hosts, host => Assert.Equal("02 01", host.SavedKeys[^1]));
        Assert.Null(world.Hosts[0].SendEvent("after"));
        Assert.Equal("4 4 0", Run(world, 2, KeyOperation.Remove, Key(1)));
        Assert.All(world.Hosts, host => Assert.Equal("02", host.SavedKeys[^1]));
        world.Run(3);
        foreach (SerfHost host in world.Hosts)
        {
            Assert.Equal(["user between", "user after"], host.Events);
            Assert.Equal(1, host.Serf.Swim.Options.Encryption!.Keyring.Count);
        }

        // A known key is installed again, and an unknown one is removed. Both succeed.
        Assert.Equal("4 4 0", Run(world, 0, KeyOperation.Install, Key(2)));
        Assert.Equal("4 4 0", Run(world, 0, KeyOperation.Remove, Key(1)));
    }

    [Fact]
    public void A_node_killed_right_after_a_change_of_keys_does_not_obey_an_older_one_when_it_is_back()
    {
        ClusterWorld world = Sealed(3, 12);
        MemorySnapshot file = new();
        Keyring ring = new();
        ring.Add(Key(1));
        SwimOptions swim = SwimOptions.Lan with { Encryption = new Encryption(ring, new CountingEntropy(9), 1) };
        SerfHost node = world.Add("n3", swim: swim, snapshot: file.Open());
        node.Join(world.Hosts.Take(1));
        world.Run(10);
        Assert.Equal("4 4 0", Run(world, 0, KeyOperation.Install, Key(2)));
        Assert.Equal("4 4 0", Run(world, 0, KeyOperation.Remove, Key(2)));
        string? secured = null;
        node.WhenKeysSaved = () => secured ??= file.Text;
        int syncCount = file.SyncCount;
        Assert.Equal("4 4 0", Run(world, 0, KeyOperation.Install, Key(2)));

        // Before the keys are stored, and not half a second later.
        ulong time = new MemorySnapshot(secured!).Read().QueryTime;
        Assert.Equal(node.Serf.ClockTimes.Query - 1, time);
        Assert.Equal(syncCount + 1, file.SyncCount);
        world.Kill(node);

        SerfHost again = world.Add(
            "n3", swim: swim, address: node.Address, snapshot: new MemorySnapshot(secured!).Open());
        again.Join(world.Hosts.Take(1));
        world.Run(10);
        Assert.Equal("n3", again.Serf.Name.ToString());
        Assert.True(ring.Has(Key(2)));
        Assert.Empty(again.SavedKeys);
    }

    [Fact]
    public void An_operation_ends_with_the_last_answer_and_not_with_its_time()
    {
        ClusterWorld world = Sealed(3, 2);
        KeyReport report = new();
        long call = world.Hosts[0].OperateKeys(KeyOperation.List, [], report);
        world.Run(1);
        Assert.Null(world.Hosts[0].Completed[call].Error);
        Assert.Equal(3, report.ResponseCount);
    }

    [Fact]
    public void A_list_counts_each_key_where_it_is()
    {
        ClusterWorld world = Sealed(3, 3);
        world.Hosts[2].Serf.Swim.Options.Encryption!.Keyring.Add(Key(9));
        KeyReport report = new();
        world.Hosts[1].OperateKeys(KeyOperation.List, [], report);
        world.Run(4);
        Assert.Equal(
            [(Convert.ToBase64String(Key(1)), 3), (Convert.ToBase64String(Key(9)), 1)],
            report.Keys.Select(entry => (entry.Key, entry.Value)));
        Assert.Empty(report.Messages);
        Assert.All(world.Hosts, host => Assert.Empty(host.SavedKeys));
    }

    [Fact]
    public void Every_node_logs_what_was_asked_of_its_keys_and_what_it_refused()
    {
        ClusterWorld world = Sealed(2, 3);
        Run(world, 0, KeyOperation.List, []);
        Run(world, 0, KeyOperation.Install, Key(2));
        Run(world, 0, KeyOperation.Use, Key(7));
        Run(world, 0, KeyOperation.Remove, Key(1));
        foreach (SerfHost host in world.Hosts)
        {
            Assert.Equal(
                [
                    "[Info] serf: Received list-keys query", "[Info] serf: Received install-key query",
                    "[Info] serf: Received use-key query",
                    "[Err] serf: Failed to change primary key: requested key is not in the keyring",
                    "[Info] serf: Received remove-key query",
                    "[Err] serf: Failed to remove key: removing the primary key is not allowed",
                ],
                host.Lines.Where(line => line.Contains("key", StringComparison.Ordinal)));
        }
    }

    [Theory]
    [InlineData(KeyOperation.Install, 3, "key size must be 16, 24 or 32 bytes")]
    [InlineData(KeyOperation.Use, 16, "requested key is not in the keyring")]
    [InlineData(KeyOperation.Remove, 0, "removing the primary key is not allowed")]
    internal void What_cannot_be_done_is_said_by_every_node(KeyOperation operation, int size, string message)
    {
        ClusterWorld world = Sealed(2, 4);
        byte[] key = size == 0 ? Key(1) : new byte[size];
        Assert.Equal(
            $"2/2 nodes reported failure: 2 2 2 n0:{message} n1:{message}", Run(world, 0, operation, key));
        Assert.All(world.Hosts, host => Assert.Empty(host.SavedKeys));
    }

    [Fact]
    public void Without_encryption_there_is_nothing_to_change_and_nothing_to_list()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 5);
        string none = "No keyring to modify (encryption not enabled)";
        string empty = "Keyring is empty (encryption not enabled)";
        Assert.Equal(
            $"2/2 nodes reported failure: 2 2 2 n0:{none} n1:{none}", Run(world, 0, KeyOperation.Install, Key(1)));
        Assert.Equal(
            $"2/2 nodes reported failure: 2 2 2 n0:{empty} n1:{empty}", Run(world, 0, KeyOperation.List, []));
    }

    [Fact]
    public void A_node_that_does_not_answer_is_missing_in_the_sum()
    {
        ClusterWorld world = Sealed(3, 6);
        world.Net.PacketPasses = (from, to) => from != world.Hosts[2] && to != world.Hosts[2];
        Assert.Equal("2/3 nodes reported success: 3 2 0", Run(world, 0, KeyOperation.Install, Key(2)));
    }

    [Fact]
    public void Keys_that_cannot_be_stored_are_a_failure_but_stand()
    {
        ClusterWorld world = Sealed(2, 7);
        world.Hosts[1].KeyringFault = "Failed to write keyring file: no room";
        Assert.Equal(
            "1/2 nodes reported failure: 2 2 1 n1:Failed to write keyring file: no room",
            Run(world, 0, KeyOperation.Install, Key(2)));
        Assert.Equal(2, world.Hosts[1].Serf.Swim.Options.Encryption!.Keyring.Count);
    }

    [Theory]
    [InlineData(0, null)]
    [InlineData(1, null)]
    [InlineData(1, "Failed to write keyring file: no room")]
    public void The_answer_waits_for_a_slow_keyring_file_and_gossip_does_not(int slow, string? error)
    {
        ClusterWorld world = Sealed(2, 7);
        SerfHost host = world.Hosts[slow];
        host.KeyringWrites = [];
        KeyReport report = new();
        long call = world.Hosts[0].OperateKeys(KeyOperation.Install, Key(2), report);
        Assert.Null(world.Hosts[1 - slow].SendEvent("meanwhile"));
        world.Run(1);
        Assert.Equal(["user meanwhile"], host.Events);
        Assert.False(world.Hosts[0].Completed.ContainsKey(call));

        Assert.Single(host.KeyringWrites)(error, world.Now);
        world.Run(1);

        Assert.Equal(error is null ? null : "1/2 nodes reported failure", world.Hosts[0].Completed[call].Error);
        Assert.Equal(2, report.ResponseCount);
        Assert.Equal(error ?? "", string.Concat(report.Messages.Select(entry => $"{entry.Value}")));
    }

    [Fact]
    public void A_change_that_a_start_undoes_succeeds_with_a_warning()
    {
        ClusterWorld world = Sealed(2, 7);
        world.Hosts[1].HasKeyringFile = false;
        string warning = "No keyring file is set: the next start undoes this change";
        Assert.Equal($"2 2 0 n1:{warning}", Run(world, 0, KeyOperation.Install, Key(2)));
        Assert.Contains("[Warn] serf: " + warning, world.Hosts[1].Lines);
        Assert.Equal("2 2 0", Run(world, 0, KeyOperation.List, []));
    }

    [Theory]
    [InlineData(18, 18, "")]
    [InlineData(19, 17, "truncated key list response, showing first 17 of 19 keys")]
    [InlineData(60, 17, "truncated key list response, showing first 17 of 60 keys")]
    public void A_list_that_is_too_long_for_an_original_is_cut(int keyCount, int shown, string message)
    {
        ClusterWorld world = new(8);
        SerfHost host = AddWithKeys(world, keyCount, ClusterWorld.Plain);
        (int count, string text) = Assert.Single(ListForOriginal(world, host));
        Assert.Equal((shown, message), (count, text));
    }

    [Fact]
    public void A_long_list_reaches_a_node_of_this_program_whole()
    {
        ClusterWorld world = new(8);
        AddWithKeys(world, 60, ClusterWorld.Plain);
        KeyReport report = new();
        world.Hosts[0].OperateKeys(KeyOperation.List, [], report);
        world.Run(1);
        Assert.Equal(60, report.Keys.Count);
        Assert.Empty(report.Messages);
        Assert.Equal(0, report.ErrorCount);
    }

    [Fact]
    public void A_list_of_which_not_even_one_key_fits_is_not_sent()
    {
        ClusterWorld world = new(12);
        SerfHost host = AddWithKeys(world, 1, ClusterWorld.Plain with { QueryResponseSizeMax = 120 });
        Assert.Empty(ListForOriginal(world, host));
        Assert.Contains(host.Lines, line => line.Contains("response exceeds limit of 120 bytes"));
    }

    [Theory]
    [InlineData(KeyOperation.Use, "1/1 nodes reported failure: 1 1 1 n0:requested key is not in the keyring")]
    [InlineData(KeyOperation.Remove, "1 1 0")]
    [InlineData(
        KeyOperation.List, "1/1 nodes reported failure: 1 1 1 n0:Keyring is empty (encryption not enabled)")]
    [InlineData(KeyOperation.Install, "1 1 0")]
    internal void An_empty_ring_is_served_like_any_other(KeyOperation operation, string outcome)
    {
        ClusterWorld world = new(13);
        world.Add("n0", swim: SwimOptions.Lan with
        {
            Encryption = new Encryption(new Keyring(), new CountingEntropy(), 1),
        });
        Assert.Equal(outcome, Run(world, 0, operation, operation == KeyOperation.List ? [] : Key(2)));
    }

    [Fact]
    public void A_ring_has_a_limit()
    {
        ClusterWorld world = Sealed(1, 9);
        Keyring ring = world.Hosts[0].Serf.Swim.Options.Encryption!.Keyring;
        for (int number = 0; ring.Count < InternalQueries.KeyCountMax; number++)
        {
            byte[] key = new byte[24];
            BinaryPrimitives.WriteInt32LittleEndian(key, number);
            ring.Add(key);
        }

        Assert.StartsWith(
            "1/1 nodes reported failure: 1 1 1 n0:keyring exceeds limit", Run(world, 0, KeyOperation.Install, Key(7)));
        Assert.Equal("1 1 0", Run(world, 0, KeyOperation.Install, Key(1)));
    }

    [Fact]
    public void Answers_that_make_no_sense_count_as_failures_and_those_of_strangers_not_at_all()
    {
        ClusterWorld world = Sealed(3, 10);
        SerfHost host = world.Hosts[0];
        uint id = NextId(10 * 1000 + 1);
        ulong time = ulong.Parse(host.Stat("query_time"));
        world.Net.PacketPasses = (_, _) => false;
        KeyReport report = new();
        long call = world.Hosts[0].OperateKeys(KeyOperation.List, [], report);
        host.Hear(Response(time, id, "n1", [7, 0xC0]));
        host.Hear(Response(time, id, "n2", [8, 0x05]));
        host.Hear(Response(time, id, "stranger", [8, 0xC0]));
        world.Run(0.1);
        Assert.Equal("2/3 nodes reported failure", host.Completed[call].Error);
        Assert.Equal((3, 3, 2), (report.NodeCount, report.ResponseCount, report.ErrorCount));
        Assert.Equal("Invalid key query response type: 7", report.Messages[ByteString.FromText("n1")].ToString());
        Assert.StartsWith(
            "Failed to decode key query response: ", report.Messages[ByteString.FromText("n2")].ToString());
    }

    [Fact]
    public void Who_seems_to_leave_is_waited_for_and_counts()
    {
        ClusterWorld world = Sealed(3, 14);
        SerfHost host = world.Hosts[0];
        bool isSlow = true;
        world.Net.PacketPasses = (from, to) => !isSlow || from != world.Hosts[2] || to != host;
        host.HearLeave("n2", 1000);
        Assert.Equal(MemberStatus.Leaving, host.StatusOf("n2"));
        KeyReport report = new();
        long call = world.Hosts[0].OperateKeys(KeyOperation.List, [], report);
        while (report.ResponseCount < 2)
        {
            world.Run(0.01);
        }

        // The answer that was lost comes a second time.
        isSlow = false;
        world.Run(3);
        Assert.Equal((3, 3), (report.NodeCount, report.ResponseCount));
        Assert.Null(host.Completed[call].Error);
    }

    [Fact]
    public void An_answer_of_one_that_was_held_for_failed_is_no_failure()
    {
        ClusterWorld world = Sealed(3, 15);
        SerfHost host = world.Hosts[0];
        world.Kill(world.Hosts[2]);
        world.Run(30);
        Assert.Equal(MemberStatus.Failed, host.StatusOf("n2"));
        uint id = NextId(15 * 1000 + 1);
        ulong time = ulong.Parse(host.Stat("query_time"));
        KeyReport report = new();
        long call = world.Hosts[0].OperateKeys(KeyOperation.List, [], report);
        KeyResponse response = new() { Result = true };
        byte[] answer = new byte[WireCodec.SizeOf(response)];
        WireCodec.Write(response, answer);
        host.Hear(Response(time, id, "n2", answer));
        world.Run(3);
        Assert.Equal((2, 3), (report.NodeCount, report.ResponseCount));
        Assert.Null(host.Completed[call].Error);
    }

    [Fact]
    public void A_node_of_an_old_protocol_refuses()
    {
        ClusterWorld world = new(11);
        SerfHost host = world.Add("n0", ClusterWorld.Plain with { ProtocolVersion = 3 });
        long call = world.Hosts[0].OperateKeys(KeyOperation.List, [], new KeyReport());
        Assert.Equal("Feature not supported", host.Completed[call].Error);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_statistics_are_those_of_the_original_and_tell_of_keys_and_coordinates(bool coordinates)
    {
        ClusterWorld world = new(50);
        SerfHost host = world.Add(
            "n0",
            ClusterWorld.Plain with { DisableCoordinates = !coordinates },
            SwimOptions.Lan with { Encryption = Encryption(1) });
        Assert.Equal("true", host.Stat("encrypted"));
        string[] expected =
        [
            "encrypted", "event_queue", "event_time", "failed", "health_score", "intent_queue", "left",
            "member_time", "members", "query_queue", "query_time",
        ];
        Assert.Equal(
            coordinates ? ["coordinate_resets", .. expected] : expected,
            host.Serf.Stats().Select(entry => entry.Key));
    }

    private static byte[] Key(byte seed, int size = 16)
    {
        byte[] key = new byte[size];
        key.AsSpan().Fill(seed);
        return key;
    }

    private static Encryption Encryption(byte seed)
    {
        Keyring ring = new();
        Assert.True(ring.Add(Key(seed, seed == 1 ? 32 : 16)));
        return new Encryption(ring, new CountingEntropy(), 1);
    }

    private static SerfHost AddWithKeys(ClusterWorld world, int count, SerfOptions options)
    {
        SerfHost host = world.Add("fourteen-bytes", options, SwimOptions.Lan with { Encryption = Encryption(1) });
        for (int number = 2; number <= count; number++)
        {
            byte[] key = new byte[32];
            key[0] = (byte)number;
            host.Serf.Swim.Options.Encryption!.Keyring.Add(key);
        }

        return host;
    }

    /// <summary>Lists the keys of a node as an original does, which takes one packet for an answer.</summary>
    private static List<(int KeyCount, string Message)> ListForOriginal(ClusterWorld world, SerfHost host)
    {
        NodeAddress address = NodeAddress.FromIPv4(0x0A0000FA, 7946);
        SwimHost asker = world.Net.Add(
            "asker", SwimOptions.Lan with { AdvertiseAddress = address, Encryption = Encryption(1) });
        host.Hear(ClusterQueryTests.Message(new()
        {
            LamportTime = 50, Id = 1, Address = [10, 0, 0, 0xFA], Port = 7946, SourceNode = "asker"u8,
            Timeout = 5_000_000_000, Name = "_serf_list-keys"u8,
        }));
        world.Run(1);
        List<(int KeyCount, string Message)> answers = [];
        foreach (byte[] message in asker.RawMessages)
        {
            if (message[0] == (byte)SerfMessageType.QueryResponse)
            {
                Assert.Equal(ReadStatus.Ok, WireCodec.Read(message.AsSpan(1), out QueryResponseMessage response));
                Assert.Equal(ReadStatus.Ok, WireCodec.Read(response.Payload[1..], out KeyResponse keys));
                answers.Add((keys.Keys!.Count, Encoding.UTF8.GetString(keys.Message)));
            }
        }

        return answers;
    }

    private static ClusterWorld Sealed(int count, ulong seed)
    {
        ClusterWorld world = new(seed);
        for (int number = 0; number < count; number++)
        {
            Keyring ring = new();
            ring.Add(Key(1));
            SerfHost host = world.Add($"n{number}", swim: SwimOptions.Lan with
            {
                Encryption = new Encryption(ring, new CountingEntropy((ulong)number), 1),
            });
            host.Join(world.Hosts.SkipLast(1));
            world.Run(0.05);
        }

        world.Run(10);
        foreach (SerfHost host in world.Hosts)
        {
            Assert.Equal(count, host.Serf.Members().Count);
            host.Forget();
        }

        return world;
    }

    private static uint NextId(ulong entropySeed)
    {
        byte[] bytes = new byte[4];
        new CountingEntropy(entropySeed).Fill(bytes);
        return BinaryPrimitives.ReadUInt32LittleEndian(bytes) & int.MaxValue;
    }

    private static byte[] Response(ulong time, uint id, string from, byte[] payload)
    {
        QueryResponseMessage response = new()
        {
            LamportTime = time, Id = id, From = Encoding.ASCII.GetBytes(from), Payload = payload,
        };
        byte[] message = new byte[WireCodec.SizeOf(response)];
        WireCodec.Write(response, message);
        return message;
    }

    /// <returns>The error, the numbers of nodes, answers and failures, the messages.</returns>
    private static string Run(ClusterWorld world, int index, KeyOperation operation, byte[] key)
    {
        KeyReport report = new();
        long call = world.Hosts[index].OperateKeys(operation, key, report);
        world.Run(4);
        List<string> parts = [$"{report.NodeCount} {report.ResponseCount} {report.ErrorCount}"];
        parts.AddRange(report.Messages.Select(entry => $"{entry.Key}:{entry.Value}"));
        string? error = world.Hosts[index].Completed[call].Error;
        return (error is null ? "" : error + ": ") + string.Join(' ', parts);
    }
}
