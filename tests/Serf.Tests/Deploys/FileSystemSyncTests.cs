using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Serf.Deploys.Agent;
using Serf.Linux.Runtime;
using Xunit;

namespace Serf.Tests.Deploys;

public sealed class FileSystemSyncTests : IDisposable
{
    private readonly ManualResetEventSlim _mended = new();
    private readonly ConcurrentQueue<string> _calls = [];
    private readonly List<string> _warnings = [];

    public void Dispose() => _mended.Set();

    [Fact]
    public void One_call_is_enough_if_nothing_hangs()
    {
        FileSystemSync sync = new(["/"], _warnings.Add) { SyncAll = () => _calls.Enqueue("all"), SyncOne = _calls.Enqueue };

        Assert.Null(sync.Run());
        Assert.Equal(["all"], _calls);
        Assert.Empty(_warnings);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Another_file_system_that_hangs_is_named_and_is_awaited_only_once()
    {
        FileSystemSync sync = WithHanging("/nfs");

        Assert.Null(sync.Run());
        Assert.Null(sync.Run());

        Assert.Equal(2, _warnings.Count(static text => text.Contains("/nfs hangs", StringComparison.Ordinal)));
        Assert.Equal(["/", "/", "/nfs", "/srv", "/srv", "all"], _calls.Order(StringComparer.Ordinal));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_needed_file_system_that_hangs_fails_the_run() =>
        Assert.Equal("the sync of the file system of / has not ended in 3s", WithHanging("/").Run());

    [Fact]
    public void Each_writable_file_system_is_listed_once()
    {
        string[] lines =
        [
            "22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw,errors=remount-ro",
            "23 22 8:1 /srv /mnt/bound rw - ext4 /dev/sda1 rw",
            "24 22 0:40 / /mnt/auto rw - autofs systemd-1 rw,fd=29",
            "25 22 7:0 / /snap/core ro - squashfs /dev/loop0 ro",
            @"26 22 0:51 / /mnt/our\040files ro master:2 - nfs4 nas:/files rw,vers=4.2",
        ];

        Assert.Equal(["/", "/mnt/our files"], MountTable.WritableIn(lines));
    }

    private FileSystemSync WithHanging(string hanging)
    {
        return new(["/"], _warnings.Add)
        {
            Patience = TimeSpan.FromSeconds(2),
            NeededTimeMax = TimeSpan.FromSeconds(3),
            SyncAll = () => Call("all"),
            SyncOne = Call,
            ListMounts = static () => ["/srv", "/nfs"],
        };

        void Call(string path)
        {
            _calls.Enqueue(path);
            if (path == hanging || path == "all")
            {
                _mended.Wait();
            }
        }
    }
}
