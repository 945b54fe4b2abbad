using System;
using System.Linq;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests;

public sealed class PublicApiTests
{
    // The package Serf.Native.Cluster also contains the core.
    [Fact]
    public void The_packages_have_fewer_than_37_public_types()
    {
        Type[] oneOfEach = [typeof(ISerfCluster), typeof(SerfBuilder), typeof(TestCluster), typeof(Cluster.SerfNode)];
        Type[] all = [.. oneOfEach.SelectMany(static type => type.Assembly.GetExportedTypes())];
        Assert.True(all.Length < 37, $"{all.Length} types: {string.Join(' ', all.Select(static type => type.Name))}");
    }
}
