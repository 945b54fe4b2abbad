using System;
using System.IO;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>The room that deploys take in tags and on disks, and who can read their files.</summary>
public sealed class RoomTests : DeployCluster
{
    private const string Balancer = "-tag=role=lb";

    [Fact]
    public void The_directory_of_a_command_is_open_and_its_parent_is_private() =>
        AssertEnds(0, "755 700", Anna(Server("web"), "deploy", "app", "v1", "--", "echo $(stat -c %a . ..)"));

    [Fact]
    public void A_full_server_shortens_its_label_and_a_refused_tag_does_not_return_after_a_restart()
    {
        (string first, string second) = (new string('a', 39) + "1", new string('a', 39) + "2");
        Machine web = Server("web", Web);
        Ship(web, first);
        web.Run("tags", "-set", "note=" + new string('x', 435));
        Assert.Matches("^aaaaaaa~.{4}$", TagOf(web));
        AssertEnds(0, "will show shortened versions", Try(web, second));
        AssertEnds(0, $"Kept app {first}", Anna(web, "rollback", "app"));
        AssertEnds(1, "no room for the tag kept.another on web", Anna(web, Words("v1", [], name: "another")));

        AssertEnds(1, "exceeds limit of 480 bytes", web.Cli("tags", "-set", "owner=platform-team"));

        web.Process.Send(Signal.Terminate);
        web.Process.WaitForExit(Patience);
        AwaitRow(Boot(web), 0, $"app {first} {second} 1 of 1");
        Assert.Null(TagOf(web, "owner"));
        web.Run("tags", "-delete", "note");
        Assert.Equal(first, TagOf(web));
    }

    [Fact]
    public void The_files_of_a_new_name_go_only_to_the_servers_that_it_selects()
    {
        Machine web = Server("web1", Web);
        Machine balancer = Server("lb", Balancer);

        CliResult result = Try(web, "v1");
        Ship(web, "v2");
        Server("web2", Web);

        AssertEnds(0, "Kept app v1", result);
        AssertEnds(0, "Only the selected servers have the files", result);
        Assert.DoesNotContain("Spare copies", result.Output + result.Error, StringComparison.Ordinal);
        AwaitRow(balancer, 0, "app v2 v1 2 of 2");
        Assert.Empty(ArchivesOf(balancer));
    }

    [Fact]
    public void Without_spare_copies_only_selected_servers_keep_the_files_and_later_rollouts_remember_that()
    {
        Machine balancer = Server("lb", Balancer);
        Server("web1", Web);
        AssertEnds(0, "Spare copies of the files go to lb", Try(balancer, "v1", "-spare-copies"));
        AssertEnds(0, "Spare copies of the files go to lb", balancer.Cli("kept", "app"));

        AssertEnds(0, "the files pass through lb, which is not selected", Try(balancer, "v2", "-spare-copies=false"));
        Ship(balancer, "v3");
        AssertEnds(0, "Kept app v1", Anna(balancer, "rollback", "app", "v1"));
        AssertEnds(0, "Kept app v2", Anna(balancer, "deploy", "app", "v2"));

        string store = Path.Combine(balancer.Folder, "events/files");
        Eventually.True("the client's agent has no files", Patience, () => Directory.GetDirectories(store).Length == 0);
        Server("web2", Web);
        AwaitRow(balancer, 0, "app v2 v1 2 of 2");
        Assert.Empty(ArchivesOf(balancer));
    }

    [Fact]
    public void The_spare_copy_of_the_earlier_version_gives_way_to_a_deploy_for_its_holder()
    {
        Machine web = Server("web", Web);
        Machine balancer = Prepare("lb", Balancer);
        Write("lb/small.json", """{"file_store_size": "500KiB"}""");
        Boot(balancer);
        AssertEnds(0, "Kept app v1", Anna(web, Words("v1", [Web, "-spare-copies"], size: 200_000)));
        AssertEnds(0, "Kept app v2", Anna(web, Words("v2", [Web], size: 200_000)));
        Eventually.True("lb holds both", Patience, () => ArchivesOf(balancer) is ["v1", "v2"] or ["v2", "v1"]);
        AssertEnds(1, "no room", Anna(web, "run", "-n", Balancer, $"-file={PathOf("app.tar")}", "--", "true"));

        AssertEnds(0, "Kept nginx n1", Anna(web, Words("n1", [Balancer], size: 200_000, name: "nginx")));

        Assert.True(ArchivesOf(balancer) is ["n1", "v2"] or ["v2", "n1"]);
    }
}
