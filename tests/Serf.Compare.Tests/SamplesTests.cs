using System;
using Serf.Compare.Report;
using Xunit;

namespace Serf.Compare.Tests;

public sealed class SamplesTests
{
    [Theory]
    [InlineData(new[] { 7.0 }, 0.9, 7)]
    [InlineData(new[] { 3.0, 1.0, 2.0 }, 0.5, 2)]
    [InlineData(new[] { 4.0, 1.0, 3.0, 2.0 }, 0.5, 2.5)]
    [InlineData(new[] { 10.0, 20.0, 30.0, 40.0, 50.0 }, 0.9, 46)]
    [InlineData(new[] { 2.0, 1.0 }, 0, 1)]
    [InlineData(new[] { 2.0, 1.0 }, 1, 2)]
    public void A_quantile_lies_between_the_nearest_values(double[] values, double share, double expected)
    {
        Samples samples = new();
        Array.ForEach(values, samples.Add);

        Assert.Equal(expected, samples.Quantile(share), 9);
    }

    [Fact]
    public void A_value_added_later_counts_too()
    {
        Samples samples = new();
        samples.Add(5);
        Assert.Equal(5, samples.Most);

        samples.Add(9);
        samples.Add(1);

        Assert.Equal((1, 5, 9), (samples.Least, samples.Median, samples.Most));
    }
}
