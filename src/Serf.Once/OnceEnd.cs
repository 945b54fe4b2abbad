using System;
using System.Globalization;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Once;

/// <summary>How the command of one call of <c>serf once</c> has ended.</summary>
/// <param name="Key">With its period, if it has one.</param>
/// <param name="At">When a node heard of it, in milliseconds since 1970.</param>
/// <param name="Failure">Empty for a success.</param>
internal sealed record OnceEnd(string Key, long At, string Node, string Failure)
{
    /// <summary>Follows the period in the key of a repeat by hand, and precedes a random number.</summary>
    public const string TryMark = ".try-";

    // The clocks of healthy nodes differ by less. The alert rules allow as much.
    private static readonly TimeSpan _clockMargin = TimeSpan.FromMinutes(1);

    // A date is local. The first time zone is 14 hours ahead, and a day of -daily begins an hour early.
    private static readonly TimeSpan _dateMargin = TimeSpan.FromHours(15);

    /// <summary>False for a key without a period, and for a repeat by hand.</summary>
    public bool IsScheduled => Name != Key && !IsTry(Key);

    /// <summary>The key without its period. All runs of a cron job share it.</summary>
    public string Name => NameOf(Key);

    /// <inheritdoc cref="Name"/>
    public static string NameOf(string key) =>
        key.LastIndexOf('@') is > 0 and int at && IsPeriod(key.AsSpan(at + 1)) ? key[..at] : key;

    public static bool IsTry(string key) => key.AsSpan(NameOf(key).Length).Contains(TryMark, StringComparison.Ordinal);

    /// <summary>A key of the same job that no call has used. Earlier releases sort it before the next period.</summary>
    /// <param name="day">Its date stands for the period of a key that has none.</param>
    /// <param name="number">Tells this try from the others.</param>
    public static string KeyOfTry(string taken, DateOnly day, long number)
    {
        string period = taken;
        if (IsTry(taken))
        {
            period = taken[..taken.LastIndexOf(TryMark, StringComparison.Ordinal)];
        }
        else if (NameOf(taken) == taken)
        {
            period = taken + "@" + day.ToString("O", CultureInfo.InvariantCulture);
        }

        // Six digits fit into the longest key.
        return period + TryMark + (number % 1_000_000).ToString(CultureInfo.InvariantCulture);
    }

    public static OnceEnd Read(ref VarintReader fields) => new(
        ByteText.FromBytes(fields.Text()), (long)fields.Number(long.MaxValue / 2), ByteText.FromBytes(fields.Text()),
        ByteText.FromBytes(fields.Text()));

    public bool IsAfter(OnceEnd other) => IsOfLaterPeriod(other) || (!other.IsOfLaterPeriod(this) && At > other.At);

    /// <summary>Periods sort by their text, so no clock decides between them.</summary>
    public bool IsOfLaterPeriod(OnceEnd other) =>
        IsScheduled && other.IsScheduled && string.CompareOrdinal(Key, other.Key) > 0;

    /// <summary>Its time or its period has not come yet, so one of the clocks is wrong, or has been.</summary>
    public bool IsAhead(long now)
    {
        if (At - now > _clockMargin.TotalMilliseconds)
        {
            return true;
        }

        if (!IsScheduled)
        {
            return false;
        }

        string period = Key[(Name.Length + 1)..];
        if (!DateOnly.TryParseExact(period[..10], "O", CultureInfo.InvariantCulture, default, out DateOnly day))
        {
            return false;
        }

        // A period of -every is a time in UTC. Of any other, only the date is known.
        TimeSpan midnight = TimeSpan.FromDays(day.DayNumber - new DateOnly(1970, 1, 1).DayNumber);
        if (period[10..] is ['T', .. { } clock, 'Z']
            && TimeSpan.TryParseExact(clock, @"hh\:mm\:ss", CultureInfo.InvariantCulture, out TimeSpan time))
        {
            return (midnight + time - _clockMargin).TotalMilliseconds > now;
        }

        return (midnight - _dateMargin).TotalMilliseconds > now;
    }

    /// <summary>
    /// No later run may come: a job can be removed, and a key without a period runs only once. A success outlasts each
    /// failure that it overrules.
    /// </summary>
    public bool HasExpired(long now) =>
        TimeSpan.FromDays(Name == Key && Failure.Length > 0 ? 1 : 7).TotalMilliseconds < now - At;

    public void Write(ByteBuffer output)
    {
        Varint.WriteText(ByteText.ToBytes(Key), output);
        Varint.Write((ulong)At, output);
        Varint.WriteText(ByteText.ToBytes(Node), output);
        Varint.WriteText(ByteText.ToBytes(Failure), output);
    }

    // A period begins with a date.
    private static bool IsPeriod(ReadOnlySpan<char> text) =>
        text is [_, _, _, _, '-', _, _, '-', _, _, ..] && !text[..4].ContainsAnyExceptInRange('0', '9');
}
