using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Serf.Blackbox.Harness;

/// <summary>A running agent with an address of its own.</summary>
public sealed partial class Agent : IDisposable
{
    // An agent of this machine may already listen on the well-known ports, at every address.
    public const int GossipPort = 17946;
    public const int RpcPort = 17373;

    private readonly IReadOnlyList<string> _inside;

    /// <param name="binary">The program, ours or the original.</param>
    /// <param name="name">The name of the node.</param>
    /// <param name="address">The address of both ports.</param>
    /// <param name="flags">More flags, after name and addresses.</param>
    /// <param name="environment">Variables to set for the program.</param>
    /// <param name="inside">A command that runs the program elsewhere, such as in a namespace.</param>
    public Agent(string binary, string name, string address, IEnumerable<string> flags,
        IReadOnlyDictionary<string, string>? environment = null, IReadOnlyList<string>? inside = null)
    {
        _inside = inside ?? [];
        Binary = binary;
        Name = name;
        Address = address;
        string[] arguments =
        [
            "agent", $"-node={name}", $"-bind={Gossip}", $"-rpc-addr={Rpc}", .. flags,
        ];
        string[] words = [.. _inside, binary, .. arguments];
        Process = new SerfProcess(words[0], words[1..], environment);
    }

    public string Binary { get; }

    public string Name { get; }

    public string Address { get; }

    public string Gossip => $"{Address}:{GossipPort}";

    public string Rpc => $"{Address}:{RpcPort}";

    public SerfProcess Process { get; }

    /// <summary>Errors in the log, except for connections that were given up because a peer was late.</summary>
    public string[] Errors =>
        [.. Process.Lines.Select(line => line.Text).Where(line => Error().IsMatch(line))];

    /// <summary>
    /// Bytes that wait in the kernel to be read from the gossip port, or the largest number if the kernel does not list
    /// the port. It lists ports in pieces, so a closing socket may hide another one.
    /// </summary>
    public int WaitingDatagramSize
    {
        get
        {
            byte[] address = IPAddress.Parse(Address).GetAddressBytes();
            string local = $"{BinaryPrimitives.ReadUInt32LittleEndian(address):X8}:{GossipPort:X4}";

            // A socket that is connected to the agent has the address in the next column.
            string[]? fields = File.ReadLines("/proc/net/udp")
                .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                .FirstOrDefault(fields => fields[1] == local);
            return fields is null
                ? int.MaxValue
                : int.Parse(fields[4].Split(':')[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        }
    }

    public Agent Started()
    {
        Process.WaitForOutput("==> Log data will now stream in as it occurs:");
        return this;
    }

    /// <summary>Runs a command of this agent's own binary against this agent.</summary>
    public CliResult Cli(params string[] arguments) => CliOf(Binary, arguments);

    public CliResult CliOf(string binary, params string[] arguments)
    {
        string[] words = [.. _inside, binary, .. arguments];
        return CliResult.Of(words[0], new Dictionary<string, string> { ["SERF_RPC_ADDR"] = Rpc }, words[1..]);
    }

    /// <summary>Runs a command, which must succeed, and returns its output.</summary>
    public string Run(params string[] arguments) => RunOf(Binary, arguments);

    /// <summary>Opens a client that gets all queries and answers none. No query ends early as long as it may.</summary>
    public RpcConnection OpenQueryStream()
    {
        RpcConnection connection = Connect();
        connection.Call("stream", new() { ["Type"] = "query" });
        return connection;
    }

    public string RunOf(string binary, params string[] arguments)
    {
        CliResult result = CliOf(binary, arguments);
        return result.ExitCode == 0
            ? result.Output
            : throw new InvalidOperationException(
                $"serf {string.Join(' ', arguments)}: {result.ExitCode} {result.Output}{result.Error}\n"
                + Process.Describe());
    }

    public RpcConnection Connect() => RpcConnection.Open(Address, RpcPort);

    /// <summary>The names of the members with their status, sorted: "a=alive b=left".</summary>
    /// <param name="binary">The program that lists them; this agent's own by default.</param>
    public string Statuses(string? binary = null)
    {
        string json = RunOf(binary ?? Binary, "members", "-format=json");
        JsonArray members = JsonNode.Parse(json)!["members"] as JsonArray ?? [];
        return string.Join(' ', members
            .Select(member => $"{member!["name"]}={member["status"]}")
            .Order(StringComparer.Ordinal));
    }

    /// <summary>The members as JSON, sorted by name.</summary>
    public string Members(string binary)
    {
        JsonArray members = JsonNode.Parse(RunOf(binary, "members", "-format=json"))!["members"]!.AsArray();
        IEnumerable<JsonNode> sorted = members
            .Select(member => member!.DeepClone())
            .OrderBy(member => member["name"]!.GetValue<string>(), StringComparer.Ordinal);
        return new JsonArray([.. sorted]).ToJsonString();
    }

    public void AwaitStatuses(string expected, TimeSpan? limit = null)
    {
        string last = string.Empty;
        Eventually.True(
            $"{Name} sees {expected}",
            limit ?? Eventually.Patience,
            () => (last = Statuses()) == expected,
            () => $"It sees {last}\n{Process.Describe()}");
    }

    public void Dispose() => Process.Dispose();

    [GeneratedRegex(@"\[ERR\](?! memberlist: (Failed fallback |failed to receive: read tcp ))")]
    private static partial Regex Error();
}
