using System;
using System.Collections.Generic;
using System.Linq;
using System.Reflection;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Tests.Agent.Configuration;
using Serf.Tests.Cli.Commands;
using Xunit;

namespace Serf.Tests.Cli;

/// <summary>Recorded calls with other members, and the check that all recorded calls are repeated.</summary>
public sealed class TranscriptTests : IDisposable
{
    // The black-box tests repeat these calls, which start an agent.
    private static readonly string[] _ofThePublishedProgram = ["65-agent", "66-agent", "67-agent", "68-agent", "71-agent"];

    private static readonly Type[] _classes =
    [
        typeof(ClientCommandTests), typeof(KeysCommandTests), typeof(QueryCommandTests), typeof(RttCommandTests),
        typeof(TranscriptTests), typeof(AgentOptionsTests),
    ];

    private readonly CliServer _server = new();

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("02---version")]
    [InlineData("03-members")]
    [InlineData("52-keygen")]
    [InlineData("55-members", "alive v=1,role=lb", "alive role=web", "failed")]
    [InlineData("56-force-leave")]
    [InlineData("57-members", "alive role=lb,v=1", "alive role=web", "left")]
    [InlineData("58-force-leave")]
    [InlineData("59-members", "alive role=lb,v=1", "alive role=web")]
    [InlineData("60-members")]
    [InlineData("61-frobnicate")]
    [InlineData("64-leave")]
    public void A_recorded_call_prints_the_same(string name, params string[] members)
    {
        RecordedCall call = RecordedCall.Load(name);
        Populate(name == "03-members" ? ["alive dc=east,role=lb"] : members);
        string[] address = name == "64-leave" ? ["-rpc-addr=127.0.0.1:22858"] : [];

        CliRun run = CliRun.Of(_server, [.. call.Arguments, .. address]);

        Assert.Equal(call.Status, run.Status);
        Assert.Equal(
            call.UsageStream == "stderr" ? "Usage: serf " : "",
            run.Error.StartsWith("Usage: serf ", StringComparison.Ordinal) ? "Usage: serf " : WithoutHint(run.Error));
        if (name == "52-keygen")
        {
            Assert.Equal(call.Output.Length, run.Output.Length);
            return;
        }

        Assert.Equal(InOrder(call.Output), InOrder(CliRun.WithoutRelease(run.Output)));
    }

    [Fact]
    public void Every_recorded_call_is_repeated_exactly_once()
    {
        List<string> repeated = [.. _ofThePublishedProgram];
        foreach (Type type in _classes)
        {
            foreach (MethodInfo method in type.GetMethods().Where(method => method.Name.StartsWith("A_recorded_", StringComparison.Ordinal)))
            {
                repeated.AddRange(method.GetCustomAttributes<InlineDataAttribute>().Select(
                    data => (string)data.Data[0]!));
            }
        }

        string[] recorded = [.. VectorFile.Load(RecordedCall.File).Select(vector => vector.GetProperty("name").GetString()!)];
        Assert.Equal(73, recorded.Length);
        Assert.Equal(recorded.Order(StringComparer.Ordinal), repeated.Order(StringComparer.Ordinal));
    }

    private void Populate(string[] members)
    {
        for (int index = 0; index < members.Length; index++)
        {
            string[] words = members[index].Split(' ');
            MemberStatus status = Enum.Parse<MemberStatus>(words[0], ignoreCase: true);
            (string, string)[] tags = words.Length == 1
                ? []
                : [.. words[1].Split(',').Select(tag => (tag.Split('=')[0], tag.Split('=')[1]))];
            _server.AddMember($"m{index + 1}", (ushort)(22857 + (2 * index)), status, tags);
        }
    }

    private static string WithoutHint(string error) =>
        error.StartsWith("Hint: ", StringComparison.Ordinal) && error.Count(letter => letter == '\n') == 1 ? "" : error;

    // The original prints tags in random order.
    private static string InOrder(string text) => text.Replace("v=1,role=lb", "role=lb,v=1");
}
