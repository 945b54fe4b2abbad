using System;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary>What `join` does with the data that a node has (<c>docs/protocol/invites.md#stored-data</c>).</summary>
public sealed class StoredDataTests : InviteTest
{
    [Fact]
    public void A_machine_brings_no_kept_version_from_another_cluster()
    {
        Machine web1 = First();
        Machine test = Blank("test");
        Succeed(test.Init("-event-handler=user:deploy=true"));
        test.Start().Run("event", "-keep", "deploy", "experiment");
        test.Kill();
        string token = web1.Invite();
        Fail(test.Join(token), "is from another cluster", "The token stays valid");
        File.Delete(test.Configuration);
        File.Delete(test.Keyring);

        Assert.Contains("events.other-cluster", Succeed(test.Join(token)), StringComparison.Ordinal);

        test.Start().AwaitAlive(2);
        Assert.DoesNotContain("deploy", test.Cli("kept").Output, StringComparison.Ordinal);
        Assert.True(File.Exists(Path.Combine(test.Folder, "events.other-cluster/kept")));
        Assert.Equal(File.ReadAllBytes(IdOf(web1)), File.ReadAllBytes(IdOf(test)));

        CliResult reset = test.Cli("reset", "-yes", $"-dir={test.Folder}");

        Assert.Contains("events.other-cluster is from before", reset.Error, StringComparison.Ordinal);
        Assert.True(File.Exists(Path.Combine(test.Folder, "events.other-cluster/kept")));
    }

    [Fact]
    public void A_store_that_is_restored_from_another_cluster_is_refused_until_it_is_moved_away()
    {
        Machine web1 = First();
        Machine web2 = Add("web2", web1);
        Machine test = Blank("test");
        Succeed(test.Init());
        web2.Kill();
        string store = Path.Combine(web2.Folder, "events");
        Directory.Move(store, store + ".own");
        Directory.Move(Path.Combine(test.Folder, "events"), store);

        Fail(web2.Join(web1.Invite()), "events is from another cluster", "Move it away");
        Fail(web2.Init(), "events is from another cluster");
        CliResult agent = web2.Cli("agent", $"-config-dir={web2.Folder}");
        Assert.Equal(1, agent.ExitCode);
        Assert.Contains("events is from another cluster", agent.Output + agent.Error, StringComparison.Ordinal);

        Directory.Move(store, store + ".test");
        web2.Start().AwaitAlive(2);
    }

    [Fact]
    public void Without_ids_a_name_that_both_clusters_use_brings_no_data_along()
    {
        Machine web1 = Blank("web1");
        Machine test = Blank("web2", "test");
        foreach (Machine first in (Machine[])[web1, test])
        {
            Succeed(first.Init());
            File.Delete(IdOf(first));
            first.Start();
        }

        Machine web2 = Add("web2", web1);
        web2.Process.Send(Signal.Terminate);
        web2.Process.WaitForExit(Patience);
        Eventually.True("web2 has left", Patience, () => web1.Run("members", "-status=left").Length > 0);
        web1.Run("force-leave", "web2");
        test.Kill();

        Fail(test.Join(web1.Invite()), "knows no member of that cluster", "Nothing was changed");
        File.Delete(test.Configuration);
        File.Delete(test.Keyring);
        Assert.Contains("events.other-cluster", Succeed(test.Join(web1.Invite())), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_that_is_set_up_anew_for_its_own_cluster_keeps_its_data(bool hasId)
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init());
        if (!hasId)
        {
            File.Delete(IdOf(web1));
        }

        Machine web2 = Add("web2", web1.Start());
        web2.Process.Send(Signal.Terminate);
        web2.Process.WaitForExit(Patience);
        File.Delete(web2.Configuration);
        File.Delete(web2.Keyring);

        Succeed(web2.Join(web1.Invite()));

        Assert.True(File.Exists(Path.Combine(web2.Folder, "events/head")));
        Assert.Equal(hasId, File.Exists(IdOf(web2)));
    }

    private static string IdOf(Machine machine) => Path.Combine(machine.Folder, "events/cluster-id");
}
