using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Xunit;

namespace Serf.Cluster.Tests.Files;

/// <summary>The work of making room in a store with many files is counted in visits.</summary>
public sealed class FileRoomTests
{
    private const int OldCount = 640;
    private const int OldSize = 8;
    private const long OldRoom = OldCount * (OldSize + FileSet.Overhead);

    private readonly DelayScenario _mail = new();
    private readonly List<ByteString> _old = [];
    private int _payloadCount;

    public FileRoomTests()
    {
        for (int number = 0; number < OldCount; number++)
        {
            _old.Add(new ByteString(SentFiles.Hash(BitConverter.GetBytes(number))));
            Assert.Null(Disk.Write(_old[^1], "scan", 0, new byte[OldSize]));
            Disk.WrittenAt[_old[^1]] = _mail.Now + TimeSpan.FromMilliseconds(number);
        }
    }

    private FileDisk Disk => _mail.Sender.Files;

    private long VisitCount => _mail.Sender.Agent!.Host.Serf.Files.Store!.VisitCount;

    [Fact]
    public void A_full_store_looks_only_at_the_oldest_files_and_drops_them()
    {
        _mail.Sender.FileStoreSize = OldRoom;
        _mail.Form();

        for (int count = 0; count < 10; count++)
        {
            Upload();
        }

        Assert.Equal(10, VisitCount);
        Assert.Equal(_old[10..], _old.FindAll(Disk.Has));
    }

    [Fact]
    public void The_files_of_waiting_jobs_are_not_looked_at_even_if_they_are_the_oldest()
    {
        _mail.Sender.FileStoreSize = OldRoom;
        _mail.Form();
        for (int count = 0; count < 20; count++)
        {
            _mail.Send(LargeJob(delay: 500));
        }

        // These replace all the old files.
        for (int count = 0; count < 6; count++)
        {
            Upload(size: 1_000_000);
            _mail.Run(61);
        }

        long before = VisitCount;
        Upload(size: 1_000_000);

        Assert.DoesNotContain(_old, Disk.Has);
        Assert.InRange(VisitCount - before, 1, 2);
        Assert.Equal(20, Disk.SyncedPayloadCount);
    }

    [Fact]
    public void On_a_small_disk_many_new_files_share_one_check_of_all()
    {
        Disk.Capacity = OldRoom * 2;
        _mail.Form();

        for (int count = 0; count < 15; count++)
        {
            Upload();
        }

        Assert.InRange(VisitCount, OldCount, OldCount + 15);
        Assert.Equal((false, true), (Disk.Has(_old[0]), Disk.Has(_old[^1])));
    }

    [Fact]
    public void A_payload_goes_with_its_job_without_a_look_at_other_files()
    {
        _mail.Form();

        _mail.Send(LargeJob(delay: 0));
        _mail.Run(5);

        Assert.Single(_mail.Runs);
        Assert.Equal(OldCount * OldSize, _mail.Cluster.Machines.Sum(static one => one.Files.Size));
        Assert.InRange(VisitCount, 1, 2);
    }

    private EventOrder LargeJob(double delay)
    {
        byte[] payload = new byte[10_000];
        new Random(_payloadCount++).NextBytes(payload);
        return _mail.Order(delay) with { Payload = payload };
    }

    private void Upload(int size = OldSize)
    {
        byte[] content = new byte[size];
        new Random(_payloadCount++).NextBytes(content);
        List<byte[]> pieces = [.. content.Chunk(FileManifest.PieceSize)];
        byte[] manifest = FileManifest.Encode(
            [(new ManifestEntry("scan", size, FileModes.Private), [.. pieces.SelectMany(static one => SentFiles.Hash(one))])]);
        string? error = "no answer";
        _mail.Sender.Agent!.Enter(node => node.Files.Uploads.Begin(manifest, null, (refusal, _) => error = refusal));
        _mail.Run(2);
        Assert.Null(error);
    }
}
