using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys.Kept;
using Serf.Deploys.Rpc;
using Serf.Primitives;
using Xunit;

namespace Serf.Deploys.Tests.Kept;

/// <summary>
/// The versions of a name, and where a rollback leads. In a history, <c>v1</c> is a deploy that has succeeded and
/// <c>v1!</c> one that has not. <c>&lt;v1</c> is a rollback to v1, and <c>-</c> a deletion.
/// </summary>
public sealed class KeptVersionTests
{
    private static readonly ByteString _app = ByteString.FromText("app");

    [Theory]
    [InlineData("v1", null)]
    [InlineData("v1!", null)]
    [InlineData("v1 v2 v3", "v2")]
    [InlineData("v1 v2 v2", "v1")]
    [InlineData("v1 v2 v3!", "v2")]
    [InlineData("v1 v2 v1!", "v2")]
    [InlineData("v1 v2 v2!", "v2")]
    [InlineData("v1 v2 v3! <v2", null)]
    [InlineData("v1 v2 v3 <v2", null)]
    [InlineData("v1 v2 v3 <v2!", "v2")]
    [InlineData("v1 v2 v3 <v1!", "v2")]
    [InlineData("v1 v2 v3! <v1!", "v2")]
    [InlineData("v1 v2 v3 <v2 v4", "v2")]
    [InlineData("v1 v2 - v3", null)]
    public void A_rollback_undoes_the_last_deploy_once(string history, string? expected)
    {
        UserEvent? target = KeptStatus.UndoTargetOf(EntryOf(StepsOf(history)), []);

        Assert.Equal(expected, target is null ? null : KeptEntry.LabelOf(target));
    }

    [Fact]
    public void A_rollback_that_has_reached_a_node_is_resumed()
    {
        KeptEntry entry = EntryOf(StepsOf("v1 v2 v3 <v1!"));
        (entry.BegunSerial, entry.BegunContent) = (4, ContentHash.OfVersion(entry.Versions[2]));

        Assert.Same(entry.Versions[2], KeptStatus.UndoTargetOf(entry, []));
    }

    [Fact]
    public void After_a_rollback_another_one_repairs_a_node_that_has_failed()
    {
        KeptEntry entry = EntryOf(StepsOf("v1 v2 <v1"));

        Assert.Same(entry.Record, KeptStatus.UndoTargetOf(entry, [new("web1", KeptNode.Failed, "")]));
    }

    [Theory]
    [InlineData("v1 v2 v3 v4 v5 v6 v7", "v7 v6 v5 v4 v3")]
    [InlineData("v1 v2 v3 v4 v5 v6 <v2 v8!", "v2 v6 v5 v4 v3")]
    [InlineData("v1 v2 v3 - v4 <v4! v5", "v5 v4")]
    public void Five_versions_are_remembered_in_any_order(string history, string expected)
    {
        UserEvent[] steps = StepsOf(history);
        KeptEntry inOrder = EntryOf(steps);
        Random random = new(1);
        for (int round = 0; round < 200; round++)
        {
            random.Shuffle(steps);
            KeptEntry entry = EntryOf(steps);

            Assert.Equal(expected, string.Join(' ', entry.Versions.Select(KeptEntry.LabelOf)));
            Assert.Equal((inOrder.LastDeploy, inOrder.LastRollback), (entry.LastDeploy, entry.LastRollback));
        }
    }

    [Fact]
    public void The_label_and_the_command_of_a_deploy_are_parts_of_its_content()
    {
        UserEvent[] versions =
            [StepOf(KeepStep.Record, 1, "v1"), StepOf(KeepStep.Record, 2, "v2"), StepOf(KeepStep.Record, 3, "v2", "other")];
        KeptEntry entry = EntryOf(versions);

        Assert.Equal(3, entry.Versions.Count);
        Assert.Equal("v2", entry.LabelOf(ContentHash.OfVersion(versions[2])));
        Assert.Matches("^v2#[0-9a-f]{6}$", entry.LabelOf(ContentHash.OfVersion(versions[1])));
    }

    [Fact]
    public void The_record_of_a_deploy_is_no_command_unless_it_names_a_node()
    {
        UserEvent record = StepOf(KeepStep.Record, 1, "v1");
        EventTarget request = new([_app], EventTarget.In(record.WireName).WireTags);

        Assert.All([record, StepOf(KeepStep.Attempt, 1, "v1")], static step => Assert.Null(step.Command));
        Assert.NotNull(new UserEvent(0, request.AddTo(_app), record.Payload, coalesce: false).Command);
    }

    [Fact]
    public void A_node_asks_itself_for_a_record_whose_signature_contains_the_separator_of_targets()
    {
        UserEvent unsigned = StepOf(KeepStep.Record, 1, "v1");
        byte[] proof = [.. Enumerable.Repeat<byte[]>([0x00, 0xC1], 32).SelectMany(static pair => pair)];
        Signature signature = Signature.Make(unsigned.Content, 1, TimeSpan.FromHours(1), new byte[32], _ => proof);
        UserEvent record = new(0, EventTarget.In(unsigned.WireName).AddTo(signature.AddTo(_app)), unsigned.Payload, false);

        UserEvent request = new(0, record.WireNameFor(ByteString.FromText("web1")), record.Payload, coalesce: false);

        Assert.Equal((_app, "web1", true), (request.Name, request.Target!.ToString(), request.IsDeploy));
        Assert.Equal(signature.Message(record.Content), request.Signature!.Message(request.Content));
    }

    [Fact]
    public void A_full_table_keeps_all_records_and_lists_no_more_at_first_than_release_1_19_reads()
    {
        KeptTable table = new();
        for (int number = 0; number < KeptTable.EntryCountMax; number++)
        {
            ByteString name = ByteString.FromText($"app{number}");
            foreach (UserEvent step in StepsOf("v1 v2 v3 v4 v5"))
            {
                table.Use(name)!.Add(new(0, EventTarget.In(step.WireName).AddTo(name), step.Payload, coalesce: false));
            }
        }

        KeptTable again = new();
        again.Load(table.Encode());
        using ByteBuffer response = new();
        table.WriteRecords(response);
        VarintReader parts = new(response.Written);

        Assert.Equal((128UL, 128UL), (new VarintReader(table.Encode()).Number(), new VarintReader(response.Written).Number()));
        Assert.Equal((6 * 64, 6 * 64), (again.Records().Count, KeptTable.ReadRecords(ref parts).Count));
        Assert.Equal(table.Encode(), again.Encode());
        Assert.StartsWith("at most 60 names", table.RefusalOfName(StepsOf("v1")[0]), StringComparison.Ordinal);
        Assert.Null(table.RefusalOfName(table.Entries[0].Record!));
    }

    [Fact]
    public void A_client_gets_the_versions_and_the_attempt()
    {
        KeptEntry entry = EntryOf(StepsOf("v1 v2 v3 v4!"));
        KeptStatus status = new(_app, 4, true, entry.Versions.ConvertAll(static one => new RememberedVersion(one, "ci")), "", [])
        {
            Attempt = new(entry.LastDeploy!, "anna"),
            UndoSerial = 3,
        };

        KeptStatus again = new RpcKept(status).ToStatus();

        Assert.Equal(
            ["v4 unfinished anna", "v3 kept ci", "v2 earlier ci", "v1 earlier ci"],
            again.History.Select(one => $"{one.Label} {again.StateOf(one)} {one.Signer}"));
        Assert.Equal(3UL, again.UndoSerial);
    }

    // An agent wrote this after the deploys v1, v2, v3 and bad, which failed, and a rollback.
    [Fact]
    public void A_table_with_details_of_version_1_is_read_and_written_as_it_was()
    {
        byte[] stored = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Kept/version1/deploys"));
        KeptTable table = new();

        table.Load(KeptTable.Format.Unwrap(stored).Body);

        KeptEntry entry = Assert.Single(table.Entries);
        KeptDetails details = entry.Record!.Details!;
        Assert.Equal(["v3", "v2", "v1", "bad"], entry.Versions.Append(entry.LastDeploy!).Select(KeptEntry.LabelOf));
        Assert.Equal((true, "2", TimeSpan.FromSeconds(1)), (details.IsRollback, details.Batch, details.Pause));
        Assert.Equal(("true", entry.Versions[2].Keep!.Serial), (details.Health!.Check, details.FirstSerial));
        Assert.Equal("sh deploy.sh"u8.ToArray(), entry.Record!.Payload);
        Assert.Equal(stored, KeptTable.Format.Wrap(table.Encode()));
    }

    private static UserEvent[] StepsOf(string history)
    {
        List<UserEvent> steps = [];
        foreach ((int index, string word) in history.Split(' ').Index())
        {
            if (word == "-")
            {
                steps.Add(StepOf(KeepStep.Deletion, index + 1, word));
                continue;
            }

            steps.Add(StepOf(KeepStep.Attempt, index + 1, word.TrimEnd('!')));
            if (!word.EndsWith('!'))
            {
                steps.Add(StepOf(KeepStep.Record, index + 1, word));
            }
        }

        return [.. steps];
    }

    private static UserEvent StepOf(KeepStep step, int serial, string word, string command = "sh deploy.sh")
    {
        EventTarget target = EventTarget.Of([], []).With(new RemoteCommand(60)).With(new KeepMark(step, (ulong)serial))
            .With(new KeptDetails { Label = word.TrimStart('<'), IsRollback = word.StartsWith('<') });
        return new UserEvent(0, target.AddTo(_app), Encoding.ASCII.GetBytes(command), coalesce: false);
    }

    private static KeptEntry EntryOf(UserEvent[] steps)
    {
        KeptEntry entry = new(_app);
        Array.ForEach(steps, step => entry.Add(step));
        entry.Verify();
        return entry;
    }
}
