using System;
using Serf.Cluster.Marks;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers;

/// <summary>The option <c>backoff:FIRST-MAX</c>: the pauses between the retries of a job.</summary>
internal sealed record RetryBackoff(TimeSpan First, TimeSpan Max)
{
    public const string Rule = "two times from 1s to 100d, the shorter one first";

    public bool IsValid => First >= TimeSpan.FromSeconds(1) && First <= Max && Max <= JobDelay.Max;

    /// <returns>Null if the text is not valid.</returns>
    public static RetryBackoff? Parse(string text) => text.Split('-') is [string firstText, string maxText]
        && GoDuration.TryParse(firstText, out TimeSpan first, out _)
        && GoDuration.TryParse(maxText, out TimeSpan max, out _)
        && new RetryBackoff(first, max) is { IsValid: true } backoff
            ? backoff
            : null;

    /// <param name="count">The failures before the one that begins the pause.</param>
    public int SecondsAfter(int count) => (int)Math.Ceiling(new Backoff(First, Max).DelayAfter(count).TotalSeconds);

    public override string ToString() => $"{GoDuration.ToText(First)}-{GoDuration.ToText(Max)}";
}
