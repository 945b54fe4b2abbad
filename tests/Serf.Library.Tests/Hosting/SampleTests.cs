using System;
using System.Collections.Generic;
using System.IO;
using System.Threading.Tasks;
using Xunit;

namespace Serf.Library.Tests.Hosting;

public sealed class SampleTests : IDisposable
{
    private readonly DirectoryInfo _database = Directory.CreateTempSubdirectory("serf-");

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_write_evicts_everywhere_and_so_does_the_death_of_a_writer()
    {
        await using TestHost seed = await TestHost.StartAsync("seed");
        using SampleProcess a = Cache("a", seed), b = Cache("b", seed);
        await a.UntilAsync("/ready", "Healthy");
        await b.UntilAsync("/ready", "Healthy");

        for (int round = 0; round < 3; round++)
        {
            await UntilCachedAsync(b);
            await a.PutAsync("/items/color", "red");
            Assert.Equal("red", await a.GetAsync("/items/color"));
            await b.UntilAsync("/items/color", "red");
        }

        string unpublished = await UntilCachedAsync(b);
        a.Kill();
        await b.UntilAsync("/items/color", unpublished);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_proxy_follows_new_and_killed_backends()
    {
        await using TestHost seed = await TestHost.StartAsync("seed");
        using SampleProcess proxy = new("Proxy", "proxy", seed.Address), a = Cache("a", seed);
        await proxy.UntilAsync("/name", "a");

        using SampleProcess b = Cache("b", seed);
        await proxy.UntilAsync("/name", "b");
        await proxy.UntilAsync("/name", "a");

        a.Kill();
        await TestHost.UntilAsync(
            async () => new HashSet<string?> { await Name(), await Name(), await Name() }.SetEquals(["b"]), "only b");

        Task<string?> Name() => proxy.GetAsync("/name");
    }

    public void Dispose() => _database.Delete(recursive: true);

    private SampleProcess Cache(string name, TestHost seed) =>
        new("Cache", name, seed.Address, $"--Database={_database.FullName}", "--Lifetime=1.00:00:00");

    /// <returns>A value that the database has, and the instance does not return.</returns>
    private async Task<string> UntilCachedAsync(SampleProcess instance)
    {
        string value = "";
        await TestHost.UntilAsync(
            async () =>
            {
                string? before = await instance.GetAsync("/items/color");
                await File.WriteAllTextAsync(Path.Combine(_database.FullName, "color"), value = Guid.NewGuid().ToString());
                return await instance.GetAsync("/items/color") == before;
            },
            "a cached entry");
        return value;
    }
}
