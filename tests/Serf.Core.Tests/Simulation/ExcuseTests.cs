using System;
using System.IO;
using System.Linq;
using System.Reflection;
using Serf.Fixtures;
using Serf.Simulation.Reports;
using Xunit;

namespace Serf.Core.Tests.Simulation;

public sealed class ExcuseTests
{
    private static readonly Excuse _rare = new("Rare", "README.md", "Serf", "jobs", 0.01);

    [Fact]
    public void Each_excuse_quotes_the_manual()
    {
        Excuse[] excuses = [.. typeof(Excuse).Assembly.GetTypes()
            .SelectMany(static type => type.GetFields(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic))
            .Where(static field => field.FieldType == typeof(Excuse))
            .Select(static field => (Excuse)field.GetValue(null)!)];

        Assert.All(excuses, static excuse =>
        {
            string page = File.ReadAllText(Path.Combine(SourceFile.RepositoryRoot, excuse.Page));
            Assert.True(Words(page).Contains(Words(excuse.Promise), StringComparison.Ordinal), $"{excuse}");
        });
    }

    [Theory]
    [InlineData(10_000, 130, false)]
    [InlineData(10_000, 131, true)]
    [InlineData(1, 1, false)]
    [InlineData(0, 1, true)]
    public void A_campaign_may_use_an_excuse_up_to_its_rate(int jobCount, int useCount, bool isOverused)
    {
        SimReport world = new();
        SimReport total = new();
        world.Excuses.Count("jobs", jobCount);
        world.Excuses.Count("queries", 1_000_000);
        for (int use = 0; use < useCount; use++)
        {
            world.Excuses.Use(_rare);
        }

        total.Add(world);

        Assert.Equal(isOverused ? 1 : 0, total.Excuses.Overused().Count);
    }

    [Theory]
    [InlineData(1, 5, false)]
    [InlineData(1, 50, true)]
    [InlineData(50, 1, true)]
    public void Many_uses_with_one_cause_count_once_in_each_world(int worldCount, int causeCount, bool isOverused)
    {
        ExcuseTally total = new();
        total.Count("jobs", 1000);
        for (int count = 0; count < worldCount; count++)
        {
            ExcuseTally world = new();
            for (int use = 0; use < 100; use++)
            {
                world.UseFor(_rare, cause: use % causeCount);
            }

            total.Add(world);
        }

        Assert.Equal(worldCount * causeCount, total[_rare]);
        Assert.Equal(isOverused ? 1 : 0, total.Overused().Count);
    }

    private static string Words(string text) =>
        string.Join(' ', text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
}
