using System;
using System.Collections.Generic;
using Serf.Cli.Files;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Cli.Files;

public sealed class ManifestReadersTests
{
    private static readonly EventTarget _all = new([], Tags.Empty);

    [Theory]
    [InlineData("1.19.0", "alive", "app.tar", "644", true, false)]
    [InlineData("1.18.0", "alive", "app.tar", "644", true, true)]
    [InlineData("1.18.0", "left", "app.tar", "775", false, true)]
    [InlineData("1.18.0", "alive", "tls.key", "600", false, true)]
    [InlineData("1.18.0", "alive", "tls.key", "640", true, false)]
    [InlineData("1.18.0", "alive", ".env", "644", false, false)]
    [InlineData("unknown", "failed", "app.tar", "644", false, true)]
    [InlineData("unknown", "failed", "app.tar", "644", true, false)]
    public void Version_1_is_used_if_a_member_needs_it_and_it_does_no_harm(
        string release, string status, string name, string mode, bool isCommand, bool omitsModes)
    {
        ManifestReaders readers = new([Member("new", "1.19.0"), Member("other", release, status)], isAgentOld: false, isCommand);

        Assert.Equal(omitsModes, readers.OmitsModes([new(name, 0, Convert.ToUInt32(mode, 8))]));
    }

    [Theory]
    [InlineData("tls.key", "private file")]
    [InlineData(".env", "rename")]
    public void Earlier_releases_are_named_only_if_they_are_selected(string name, string advice)
    {
        List<RpcMember> members = [Member("new", "1.19.0"), Member("old", "1.18.0"), Member("gone", "1.18.0", "left")];
        ManifestReaders readers = new(members, isAgentOld: false, isCommand: true);
        FileManifest manifest = Manifest(new("app.tar", 0, FileModes.All), new(name, 0, FileModes.Private));

        (string Name, string Reason) refusal = readers.Refusal(manifest, _all)!.Value;

        Assert.Equal(name, refusal.Name);
        Assert.Matches($@"on old \(1.18.0\)\. .*{advice}", refusal.Reason);
        Assert.Null(readers.Refusal(manifest, new([ByteString.FromText("new")], Tags.Empty)));
        Assert.Null(readers.Refusal(Manifest(new ManifestEntry("app.tar", 0)), _all));
    }

    [Fact]
    public void An_earlier_agent_gets_version_1_or_nothing()
    {
        ManifestReaders readers = new([Member("new", "1.19.0")], isAgentOld: true, isCommand: true);

        Assert.True(readers.OmitsModes([new("app.tar", 0, FileModes.All)]));
        Assert.Matches("on the agent", readers.Refusal(Manifest(new ManifestEntry("key", 0, FileModes.Private)), _all)!.Value.Reason);
    }

    [Fact]
    public void A_member_with_a_lifetime_is_not_old_although_its_release_is_unknown()
    {
        RpcMember unseen = Member("web", "", "left");
        bool OmitsModes(RpcMember member) =>
            new ManifestReaders([member], isAgentOld: false, isCommand: false).OmitsModes([new("a", 0, FileModes.All)]);

        Assert.True(OmitsModes(unseen));
        Assert.False(OmitsModes(unseen with { Lifetime = NodeLifetime.Lasting }));
    }

    private static RpcMember Member(string name, string release, string status = "alive") =>
        new(ByteString.FromText(name), default, Tags.Empty, status, default) { Release = release };

    private static FileManifest Manifest(params ManifestEntry[] files) =>
        FileManifest.Read(FileManifest.Encode([.. Array.ConvertAll(files, static file => (file, Array.Empty<byte>()))]))!;
}
