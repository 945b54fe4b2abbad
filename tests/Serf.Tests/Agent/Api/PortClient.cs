using System;
using System.Linq;
using System.Text;
using System.Text.Json.Nodes;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Core.Tests.Rpc;
using Serf.Http;
using Serf.Jobs.Rpc;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Tests.Http;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Agent.Api;

/// <param name="Status">0 for RPC.</param>
/// <param name="Error">All that tells the client not to rely on the answer; empty after a success.</param>
internal sealed record PortAnswer(int Status, string Error);

/// <summary>Sends a request such as <c>cancel ID</c> in the form of one port, each on a new connection.</summary>
internal sealed class PortClient(HttpFixture bed, bool isHttp)
{
    public const string Token = "secret";

    public bool IsHttp => isHttp;

    /// <summary>How the audit names this client.</summary>
    public string Requested => $"requested {(isHttp ? "over HTTP " : "")}by {bed.Output.ClientText}";

    public PortAnswer Send(string request, string token = Token)
    {
        string[] words = [.. request.Split(' '), ""];
        Forms forms = FormsOf(words[0], words[1], ByteString.FromText(words[1]));
        return isHttp ? SendHttp(forms, token) : SendRpc(forms, token);
    }

    private static Func<RpcClientProtocol, ulong> Rpc(RpcCommand command) => client => client.Send(command);

    private static Func<RpcClientProtocol, ulong> Rpc<TRequest>(RpcCommand<TRequest> command, TRequest request)
        where TRequest : struct, IRecord => client => client.Send(command, request);

    private static QueryRequest Query(string name, params ByteString[] nodes) =>
        new() { Name = ByteString.FromText(name), FilterNodes = nodes, FilterTags = Tags.Empty };

    private static byte[] Bytes(FakeOutput output) => [.. output.Units.SelectMany(unit => unit)];

    private static TReply Read<TReply>(RpcResponse response)
        where TReply : struct, IRecord
    {
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(response.Body, out TReply reply));
        return reply;
    }

    private static string? Unconfirmed(RpcResponse response) => Read<QueueChange>(response).Unconfirmed;

    private static string? Outdated(RpcResponse response) => Read<JobList>(response).NotReadyReason;

    private Forms FormsOf(string action, string text, ByteString name) => action switch
    {
        "queues" => new("GET /v1/queues", Rpc(RpcJobCommands.Queues), reply => Read<QueueList>(reply).NotReadyReason),
        "jobs" => new($"GET /v1/queues/{text}/jobs", Rpc(RpcJobCommands.Jobs, new(name, "", 0, "", false)), Outdated),
        "show" => new($"GET /v1/jobs/{text}", Rpc(RpcJobCommands.Jobs, new(default, "", 0, text, false)), Outdated),
        "retry" => new($"POST /v1/jobs/{text}/retry", Rpc(RpcJobCommands.RetryJobs, new([new(text)])), Unconfirmed),
        "signed-retry" => new(
            $"POST /v1/jobs/{text}/retry?signature={new string('0', 2 * Signature.Size)}",
            Rpc(RpcJobCommands.RetryJobs, new([new(text, new byte[Signature.Size])])),
            Unconfirmed),
        "retry-failed" => new(
            $"POST /v1/queues/{text}/retry",
            Rpc(RpcJobCommands.RetryJobs, new(bed.Agent.Queues
                .List(name, RpcJob.PhaseOf("failed"), int.MaxValue).ConvertAll(job => new NamedJob($"{job.Id}")))),
            Unconfirmed),
        "cancel" => new($"POST /v1/jobs/{text}/cancel", Rpc(RpcJobCommands.CancelJob, new(text)), Unconfirmed),
        "create" => new($"POST /v1/queues/{text}/create", Rpc(RpcJobCommands.CreateQueue, new(name)), Unconfirmed),
        "clear" => new($"POST /v1/queues/{text}/clear", Rpc(RpcJobCommands.ClearQueue, new(name)), Unconfirmed),
        "clear-failed" => new(
            $"POST /v1/queues/{text}/clear-failed", Rpc(RpcJobCommands.ClearFailedJobs, new(name)), Unconfirmed),
        "delete" => new($"POST /v1/queues/{text}/delete", Rpc(RpcJobCommands.DeleteQueue, new(name)), Unconfirmed),
        "drain" => new("POST /v1/drain", Rpc(RpcJobCommands.Drain), Unconfirmed),
        "resume" => new("POST /v1/resume", Rpc(RpcJobCommands.Resume), Unconfirmed),
        "skip" => new($"POST /v1/handlers/skip?command={text}", Rpc(RpcCommands.SkipHandler, new(text))),
        "event" => new($"POST /v1/event/{text}", Rpc(RpcCommands.Publish, new(name, null, true))),
        "query" => new($"POST /v1/query/{text}", Rpc(RpcCommands.Query, Query(text))),
        "query-node" => new($"POST /v1/query/load?node={text}", Rpc(RpcCommands.Query, Query("load", name))),
        "rerun" => new(
            $"POST /v1/events/{text}/retry", Rpc(RpcCommands.Runs, new(text, false, true, 0, int.MaxValue))),
        "tag" => new(
            $"POST /v1/tags?set={text}=1",
            Rpc(RpcCommands.Tags, new(Tags.From([new(name, ByteString.FromText("1"))]), []))),
        "join" => new($"POST /v1/join?address={text}", Rpc(RpcCommands.Join, new([name], false))),
        "leave" => new("POST /v1/leave", Rpc(RpcCommands.Leave)),
        "force-leave" => new($"POST /v1/members/{text}/force-leave", Rpc(RpcCommands.ForceLeave, new(name, false))),
        "list-keys" => new("GET /v1/keys", Rpc(RpcCommands.ListKeys)),
        "install-key" => new("POST /v1/keys/install", Rpc(RpcCommands.InstallKey, new(name)), Body: text),
        "use-key" => new("POST /v1/keys/use", Rpc(RpcCommands.UseKey, new(name)), Body: text),
        "remove-key" => new("POST /v1/keys/remove", Rpc(RpcCommands.RemoveKey, new(name)), Body: text),
        "rotate-keys" => new("POST /v1/keys/rotate", Rpc(RpcCommands.RotateKeys, new(false, []))),
        _ => throw new ArgumentOutOfRangeException(nameof(action), action, null),
    };

    private PortAnswer SendHttp(Forms forms, string token)
    {
        FakeOutput output = new();
        string head = $"Authorization: Bearer {token}\r\nContent-Length: {forms.Body.Length}\r\n";
        new HttpSession(bed.Site, output, default) { Caller = bed.Session.Caller }
            .Receive(Encoding.UTF8.GetBytes($"{forms.Line} HTTP/1.0\r\n{head}\r\n{forms.Body}"), default);

        // The results of an event begin with the first node that knows it.
        if (output.Units.Count == 0)
        {
            bed.Agent.LastRuns!.Reported(ByteString.FromText("web1"), new(RunState.Waiting, []));
        }

        string[] parts = Encoding.UTF8.GetString(Bytes(output)).Split("\r\n\r\n");
        JsonNode? json = parts[1].Length == 0 ? null : JsonNode.Parse(parts[1]);
        return new(int.Parse(parts[0].AsSpan(9, 3)), (string?)(json?["error"] ?? json?["not_ready"]) ?? "");
    }

    private PortAnswer SendRpc(Forms forms, string token)
    {
        using RpcClientProtocol client = new();
        client.Send(RpcCommands.Handshake, new(RpcNames.Version));
        client.Send(RpcCommands.Auth, new(ByteString.FromText(token)));
        ulong sequence = forms.Rpc(client);
        FakeOutput output = new();
        new RpcSession(bed.Agent, output, new TokenGuard()).Receive(client.Outgoing, default);
        client.Receive(Bytes(output));
        RpcResponse? response;
        do
        {
            Assert.True(client.TryTake(out response), client.Error);
        }
        while (response!.Sequence != sequence);

        return new(0, response.Error + forms.Doubt?.Invoke(response));
    }

    /// <param name="Line">The method and the path.</param>
    /// <param name="Doubt">Reads the field of an RPC reply that says why it is no full success.</param>
    private sealed record Forms(
        string Line, Func<RpcClientProtocol, ulong> Rpc, Func<RpcResponse, string?>? Doubt = null, string Body = "");
}
