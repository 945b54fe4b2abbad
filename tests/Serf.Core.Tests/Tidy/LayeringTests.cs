using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Fixtures;
using Xunit;

namespace Serf.Core.Tests.Tidy;

/// <summary>
/// The order of directories inside a project, which the compiler cannot check. Code may use the directories that come
/// before its own. A file directly in the project connects them, and may use all.
/// </summary>
public sealed partial class LayeringTests
{
    private static readonly string[] _gossip = ["Primitives", "Coordinates", "Wire", "Swim"];

    private static readonly string[] _cluster =
    [
        "Marks", "Persistence", "History", "Signing", "Members", "Delivery", "Gossip", "Snapshot", "Store", "Events",
        "PushPull", "Queries", "Keys", "Reconnect", "Operations", "Files", "Handlers", "Health", "Results", "Rpc",
    ];

    private static readonly string[] _platform = ["Platform", "Linux", "Net", "Host"];

    /// <summary>The program's other directories come after its platform, and may use each other.</summary>
    private static readonly string[] _program =
    [
        .. _platform,
        .. new DirectoryInfo(Path.Combine(SourceFile.RepositoryRoot, "src/Serf")).GetDirectories()
            .Select(directory => directory.Name).Except(_platform),
    ];

    /// <summary>The references inside Serf.Cluster that go against the order.</summary>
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
    public void No_directory_uses_a_later_one()
    {
        string[] found = [.. SourceFile.Under("src").SelectMany(Violations)];

        string unexpected = string.Join('\n', found.Except(_exceptions));
        Assert.True(unexpected.Length == 0, unexpected);
        Assert.Empty(_exceptions.Except(found));
    }

    [Theory]
    [InlineData("src/Serf.Gossip/Wire/A.cs", "using Serf.Primitives;", 0)]
    [InlineData("src/Serf.Gossip/Wire/A.cs", "using Serf.Swim;", 1)]
    [InlineData("src/Serf.Gossip/Wire/A.cs", "using Serf.Coordinates;", 1)]
    [InlineData("src/Serf.Gossip/Wire/A.cs", "int a = Serf.Swim.SwimOptions.B;", 1)]
    [InlineData("src/Serf.Gossip/Wire/A.cs", "/// <see cref=\"Serf.Swim.SwimNode\"/>", 0)]
    [InlineData("src/Serf.Gossip/Coordinates/A.cs", "using Serf.Wire.Codec;", 1)]
    [InlineData("src/Serf.Gossip/Other/A.cs", "", 1)]
    [InlineData("src/Serf.Cluster/A.cs", "using Serf.Cluster.Handlers;", 0)]
    [InlineData("src/Serf.Cluster/Handlers/A.cs", "using Serf.Cluster.Store.Format;", 0)]
    [InlineData("src/Serf.Cluster/Store/Format/A.cs", "using Serf.Cluster.Handlers;", 1)]
    [InlineData("src/Serf.Cluster/Other/A.cs", "", 1)]
    [InlineData("src/Serf/Net/A.cs", "using Serf.Rpc;\nusing Serf.Linux.Interop;", 0)]
    [InlineData("src/Serf/Net/A.cs", "using Serf.Host;", 1)]
    [InlineData("src/Serf/Host/A.cs", "using Serf.Agent;", 1)]
    [InlineData("src/Serf.Portable/Linux/A.cs", "using Serf.Cli;", 1)]
    [InlineData("src/Serf/Agent/Api/A.cs", "using Serf.Cli;", 0)]
    [InlineData("src/Serf/Program.cs", "using Serf.Cli;", 0)]
    public void A_reference_against_the_order_is_found(string path, string text, int violations)
    {
        Assert.Equal(violations, Violations(new SourceFile(path, text)).Count());
    }

    private static IEnumerable<string> Violations(SourceFile file) => (file.Project, file.Directories) switch
    {
        ("Serf.Gossip", [string own, ..]) => Violations(file, own, "Serf", _gossip),
        ("Serf.Cluster", [string own, ..]) => Violations(file, own, "Serf.Cluster", _cluster),
        ("Serf" or "Serf.Portable", [string own, ..]) when _platform.Contains(own) =>
            Violations(file, own, "Serf", _program),
        _ => [],
    };

    private static IEnumerable<string> Violations(SourceFile file, string own, string rootNamespace, string[] layers)
    {
        int rank = Array.IndexOf(layers, own);
        if (rank < 0)
        {
            return [$"{own} has no place in the order"];
        }

        return Reference().Matches(file.Code)
            .Where(match => match.Value.StartsWith(rootNamespace + '.', StringComparison.Ordinal))
            .Select(match => match.Value[(rootNamespace.Length + 1)..].Split('.')[0])
            .Distinct()
            .Where(other => Array.IndexOf(layers, other) > rank || (own, other) is ("Wire", "Coordinates"))
            .Select(other => $"{own}/{Path.GetFileNameWithoutExtension(file.Path)} uses {other}");
    }

    [GeneratedRegex(@"\bSerf(?:\.[A-Z]\w*)+")]
    private static partial Regex Reference();
}
