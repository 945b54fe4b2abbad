using System;
using System.Collections.Generic;
using System.Text.Json;
using Serf.Fixtures;
using Serf.Net.Addresses;
using Serf.Net.Mdns;
using Serf.Primitives;
using Serf.Tests.Net.Dns;
using Xunit;

namespace Serf.Tests.Net.Mdns;

/// <summary>The node that was recorded, and addresses for tests.</summary>
internal static class MdnsFixture
{
    public const string Service = "_serf_tst._tcp.local.";
    public const string Instance = "peer-b." + Service;

    public static IReadOnlyList<JsonElement> Vectors { get; } = VectorFile.Load("mdns.json");

    public static NodeAddress Address(string text)
    {
        Assert.Null(BindAddress.Parse(text, out NodeAddress address));
        return address;
    }

    public static MdnsService ServiceOf(string cluster, string node, string host, string address) =>
        MdnsService.CreateOrNull(cluster, node, host, Address(address))!;

    public static MdnsService New() => ServiceOf("tst", "peer-b", "vm", "10.9.0.2:7946");

    public static MdnsService Of(JsonElement vector) => ServiceOf(
        "tst",
        vector.GetProperty("node").GetString()!,
        vector.GetProperty("host").GetString()!,
        vector.GetProperty("address").GetString()!);

    public static byte[] Bytes(JsonElement hex) => Convert.FromHexString(hex.GetString()!);

    public static byte[] Question(string name, ushort type) =>
        new DnsBytes(0x1234, 0, questions: 1).Question(name, type).ToArray();

    /// <summary>All answers to a question, in the order in which they are sent.</summary>
    public static List<byte[]> Answers(MdnsResponder responder, ReadOnlySpan<byte> question)
    {
        responder.HandleQuery(question);
        List<byte[]> answers = [responder.Plain.ToArray(), responder.Echoing.ToArray()];
        answers.RemoveAll(answer => answer.Length == 0);
        return answers;
    }
}
