using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Fixtures;
using Xunit;

namespace Serf.Core.Tests.Tidy;

/// <summary>Code may use the directories that come before its own, as docs/architecture.md lists them.</summary>
public sealed partial class LayeringTests
{
    private static readonly string[] _layers =
    [
        "Primitives", "Coordinates", "Wire", "Swim", "Cluster", "Rpc", "Rollouts", "Hosts", "Platform", "Linux", "Net", "Host",
        "Agent", "Cli",
    ];

    private static readonly string[] _clusterLayers =
    [
        "Persistence", "History", "Signing", "Members", "Delivery", "Gossip", "Snapshot", "Store", "Events", "PushPull", "Queries", "Keys",
        "Reconnect", "Operations", "Files", "Handlers", "WorkQueue", "Turns", "Kept", "Once", "Health", "Results",
    ];

    /// <summary>The references inside Cluster that go against the order.</summary>
    private static readonly string[] _exceptions =
    [
        // A change of a member is delivered and gossiped at once, and both need the member list.
        "Members/AddressChangeDetector uses Gossip", "Members/IntentTracker uses Gossip",
        "Members/MembershipParts uses Delivery", "Members/MembershipParts uses Gossip",
        "Members/MembershipTracker uses Delivery", "Members/MembershipTracker uses Gossip",

        // The gate is asked before delivery, about stored events and for handlers.
        "Signing/SignatureGate uses Handlers", "Signing/SignatureGate uses Store",
    ];

    [Fact]
    [Trait("Category", "Long")]
    public void No_directory_uses_a_later_one() => Assert.Equal(
        _exceptions.Order(StringComparer.Ordinal),
        SourceFile.Under("src").Where(file => !file.IsOfLibrary).SelectMany(Violations).Order(StringComparer.Ordinal));

    [Theory]
    [InlineData("src/Serf.Core/Wire/A.cs", "using Serf.Primitives;", 0)]
    [InlineData("src/Serf.Core/Wire/A.cs", "using Serf.Swim;", 1)]
    [InlineData("src/Serf.Core/Wire/A.cs", "using Serf.Coordinates;", 1)]
    [InlineData("src/Serf.Core/Coordinates/A.cs", "using Serf.Wire.Codec;", 1)]
    [InlineData("src/Serf.Core/Rpc/A.cs", "using Serf.Agent;", 1)]
    [InlineData("src/Serf.Core/Rpc/A.cs", "using Serf.Coordinates;\nusing Serf.Cluster.Once;", 0)]
    [InlineData("src/Serf.Core/Swim/A.cs", "int a = Serf.Cluster.SerfOptions.B;", 1)]
    [InlineData("src/Serf.Core/Swim/A.cs", "/// <see cref=\"Serf.Cluster.SerfNode\"/>", 0)]
    [InlineData("src/Serf.Core/Other/A.cs", "", 1)]
    [InlineData("src/Serf.Core/Cluster/A.cs", "using Serf.Cluster.Once;", 0)]
    [InlineData("src/Serf.Core/Cluster/Once/A.cs", "using Serf.Cluster.Store.Format;", 0)]
    [InlineData("src/Serf.Core/Cluster/Store/Format/A.cs", "using Serf.Cluster.Once;", 1)]
    [InlineData("src/Serf.Core/Cluster/Other/A.cs", "", 1)]
    [InlineData("src/Serf/Net/A.cs", "using Serf.Rpc;\nusing Serf.Linux.Interop;", 0)]
    [InlineData("src/Serf/Net/A.cs", "using Serf.Host;", 1)]
    [InlineData("src/Serf/Agent/Api/A.cs", "using Serf.Cli;", 1)]
    [InlineData("src/Serf/Program.cs", "using Serf.Cli;", 0)]
    public void A_reference_against_the_order_is_found(string path, string text, int violations)
    {
        Assert.Equal(violations, Violations(new SourceFile(path, text)).Count());
    }

    private static IEnumerable<string> Violations(SourceFile file)
    {
        string[] directories = file.Path.Split('/')[2..^1];
        string[][] used = [.. Reference().Matches(file.Code).Select(match => match.Value.Split('.')[1..])];
        IEnumerable<string> violations = Violations(file, _layers, directories, used);
        return directories is ["Cluster", .. string[] inner]
            ? violations.Concat(Violations(file, _clusterLayers, inner, [.. used.Where(IsCluster).Select(name => name[1..])]))
            : violations;
    }

    private static bool IsCluster(string[] name) => name is ["Cluster", _, ..];

    // A file directly in the parent directory connects the layers, and may use all of them.
    private static IEnumerable<string> Violations(SourceFile file, string[] layers, string[] directories, string[][] used)
    {
        if (directories is not [string own, ..])
        {
            return [];
        }

        int rank = Array.IndexOf(layers, own);
        string name = System.IO.Path.GetFileNameWithoutExtension(file.Path);
        return rank < 0
            ? [$"{own} has no place in the order"]
            : used.Select(other => other[0]).Distinct()
                .Where(other => Array.IndexOf(layers, other) > rank || (own, other) is ("Wire", "Coordinates"))
                .Select(other => $"{own}/{name} uses {other}");
    }

    [GeneratedRegex(@"\bSerf(?:\.[A-Z]\w*)+")]
    private static partial Regex Reference();
}
