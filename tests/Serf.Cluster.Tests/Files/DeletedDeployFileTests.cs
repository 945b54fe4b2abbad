using System;
using System.IO;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Xunit;

namespace Serf.Cluster.Tests.Files;

/// <summary>Which files a deletion removes if the server restarts. The times are virtual seconds.</summary>
public sealed class DeletedDeployFileTests
{
    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 2));
    private readonly Machine _server;
    private ulong _serial;

    public DeletedDeployFileTests()
    {
        _server = _cluster.Add();
        _cluster.Add();
        _cluster.Form(2);
        _cluster.Run(5);
    }

    [Fact]
    public void The_files_of_attempts_that_the_table_has_forgotten_go_after_a_reboot()
    {
        SentFiles[] versions = [Attempt("app"), Attempt("app"), Attempt("app")];
        Reboot();
        Assert.All(versions, files => Assert.True(Has(files)));

        Delete("app");

        _cluster.Run(15);
        Assert.DoesNotContain(versions, Has);
    }

    [Fact]
    public void A_server_that_dies_between_the_deletion_and_the_removal_removes_the_files_after_its_start()
    {
        SentFiles[] versions = [Attempt("app"), Attempt("app")];
        Delete("app");
        Assert.All(versions, files => Assert.True(Has(files)));

        Reboot();

        Assert.DoesNotContain(versions, Has);
    }

    [Fact]
    public void Files_stay_across_reboots_until_their_last_name_is_deleted()
    {
        SentFiles shared = Attempt("shop");
        Attempt("shop");
        Attempt("app", shared);
        Reboot();

        Delete("app");
        Reboot();
        _cluster.Run(4000);
        Assert.True(Has(shared));

        Delete("shop");
        _cluster.Run(15);
        Assert.False(Has(shared));
    }

    [Fact]
    public void Files_stay_if_the_name_has_them_again_after_its_deletion()
    {
        SentFiles files = Attempt("app");
        Delete("app");
        Attempt("app", files);
        Attempt("app");

        Reboot();

        Assert.True(Has(files));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_files_of_an_event_stay_across_reboots(bool isEventFirst)
    {
        SentFiles files = isEventFirst ? new(_cluster.Random, 100) : Attempt("app");
        Upload(files);
        Send(EventTarget.Of([], []).With(new EventFiles(files.Id)).AddTo(ByteString.FromText("report")));
        Reboot();
        Attempt("app", files);
        Reboot();

        Delete("app");

        _cluster.Run(120);
        Assert.True(Has(files));
    }

    [Fact]
    public void Uses_of_version_1_are_read_and_damaged_ones_keep_the_files()
    {
        byte[] file = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Manifests/version1/uses"));
        static UserEvent Deletion(ulong serial) => new(
            0, TargetOf(KeepStep.Deletion, serial).AddTo(ByteString.FromText("app")), [], coalesce: false);

        Assert.Equal(file, FileUses.Read(file).Encode());
        Assert.False(FileUses.Read(file).Delete([Deletion(6)]));
        Assert.True(FileUses.Read(file).Delete([Deletion(8)]));
        Assert.All(Enumerable.Range(0, file.Length), size =>
        {
            FileUses damaged = FileUses.Read(file.AsSpan(0, size));
            Assert.False(damaged.Delete([Deletion(8)]) || damaged.AreDeleted);
        });
    }

    private static EventTarget TargetOf(KeepStep step, ulong serial) => EventTarget.Of([], [])
        .With(new KeepMark(step, serial)).With(new RemoteCommand(60)).With(new KeptDetails { Label = $"v{serial}" });

    private bool Has(SentFiles files) => _server.Files.Has(files.Id);

    private void Reboot()
    {
        _server.Agent!.Kill(isPowerLost: true);
        _cluster.Run(1);
        _cluster.Start(_server);
        _cluster.Run(15);
    }

    private SentFiles Attempt(string name, SentFiles? files = null)
    {
        files ??= new SentFiles(_cluster.Random, 100);
        Sign(name, TargetOf(KeepStep.Attempt, ++_serial).With(new EventFiles(files.Id)));
        Upload(files);
        return files;
    }

    private void Delete(string name) => Sign(name, TargetOf(KeepStep.Deletion, ++_serial));

    private void Upload(SentFiles files)
    {
        files.Upload(_server.Agent!, isForCommand: false, Assert.Null);
        _cluster.Run(1);
    }

    private void Sign(string name, EventTarget target)
    {
        ByteString bytes = ByteString.FromText(name);
        SignedContent content = new(SignedKind.Record, bytes, target.Bytes, Payload: [1]);
        Signature signature = SimSigner.Sign(content, _server.Agent!.WallTime, TimeSpan.FromDays(1), SimSigner.Key);
        Send(target.AddTo(signature.AddTo(bytes)));
    }

    private void Send(ByteString wireName)
    {
        _server.Agent!.Send(wireName, [1], coalesce: false, static (_, error) => Assert.Null(error));
        _cluster.Run(1);
    }
}
