using System;
using System.IO;
using System.Linq;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>Damage to the files with the progress of handlers.</summary>
public sealed class DamagedPlaceTests : StoredHandlerFixture
{
    [Theory]
    [InlineData(0)]
    [InlineData(512)]
    [InlineData(null)]
    public void A_handler_whose_file_is_damaged_goes_on_where_it_was(int? size)
    {
        string handler = "user=" + Record("a");
        Configure(handler);
        Send(2);
        Await(2);
        Restart("query=true");
        Send(3);
        foreach (string file in Directory.GetFiles(Places, "removed-*").Concat(Directory.GetFiles(Places, "handler-*")))
        {
            File.Delete(file);
            if (size is { } left)
            {
                File.WriteAllBytes(file, new byte[left]);
            }
        }

        Restart(handler);
        Await(5);
        Assert.Equal(["a 0 1", "a 1 1", "a 2 1", "a 3 1", "a 4 1"], Lines());
        Assert.Contains(Observer.Lines, line => line.Contains("resumes at event 2 ", StringComparison.Ordinal));
    }

    [Fact]
    public void A_handler_whose_file_is_older_than_its_copy_repeats_nothing()
    {
        string handler = "user=" + Record("a");
        Configure(handler);
        Send(1);
        Await(1);
        Restart("query=true");
        string file = Directory.GetFiles(Places, "removed-*").Single();
        byte[] older = File.ReadAllBytes(file);
        Restart(handler);
        Send(2);
        Await(3);
        Restart("query=true");
        File.WriteAllBytes(file, older);

        Restart(handler);
        Send(1);
        Await(4);
        Assert.Equal(["a 0 1", "a 1 1", "a 2 1", "a 3 1"], Lines());
        Assert.Contains(Observer.Lines, line => line.Contains("is older than its copy", StringComparison.Ordinal));
    }

    [Fact]
    public void Files_that_somebody_deletes_are_written_again()
    {
        string handler = "user=" + Record("a");
        Configure(handler);
        Send(2);
        Await(2);
        Directory.Delete(Places, recursive: true);
        Send(1);
        Await(3);
        Assert.Null(Store.Sync());
        Runner.Do(static scheduler => scheduler.Table.SaveCheckpoints());
        Restart(handler);
        Send(1);
        Await(4);
        Assert.Equal(["a 0 1", "a 1 1", "a 2 1", "a 3 1"], Lines());
        Assert.Equal(4 * 20, new FileInfo(Path.Combine(Places, "00000000000000000000.ids")).Length);
    }
}
