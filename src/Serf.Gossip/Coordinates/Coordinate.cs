using System;
using Serf.Primitives;

namespace Serf.Coordinates;

/// <summary>
/// A point in network space (<c>docs/protocol/cluster.md#network-coordinates</c>). The distance between two
/// points estimates the round trip between their nodes. All values are seconds, except <see cref="Error"/>,
/// which has no unit. Only its owner changes a coordinate; other code uses a <see cref="Clone"/>.
/// </summary>
internal sealed class Coordinate(
    ReadOnlySpan<double> vector, double error, double adjustment, double height)
{
    private const double NanosecondsPerSecond = 1e9;

    // Smaller moves are the noise of a node at rest.
    private const double NoticeableSeconds = 0.5e-3;
    private const double NoticeableError = 0.1;
    private readonly double[] _vector = vector.ToArray();

    public ReadOnlySpan<double> Vector => _vector;

    /// <summary>How uncertain the position is; 0 is certain.</summary>
    public double Error { get; internal set; } = error;

    /// <summary>A correction that is added to every distance, because no space fits a real network.</summary>
    public double Adjustment { get; internal set; } = adjustment;

    /// <summary>The time from the node to the core of the network, a part of every path.</summary>
    public double Height { get; internal set; } = height;

    public int Dimensions => _vector.Length;

    /// <summary>No component is infinite or NaN.</summary>
    public bool IsValid => Array.TrueForAll(_vector, double.IsFinite)
        && double.IsFinite(Error) && double.IsFinite(Adjustment) && double.IsFinite(Height);

    internal Span<double> VectorForUpdate => _vector;

    /// <summary>Only compatible coordinates have a distance.</summary>
    public bool IsCompatibleWith(Coordinate other) => other.Dimensions == Dimensions;

    /// <summary>
    /// The estimated round trip in whole nanoseconds
    /// (<c>docs/protocol/cluster.md#distance-estimate</c>), to a compatible coordinate.
    /// </summary>
    public long NanosecondsTo(Coordinate other)
    {
        double seconds = RawSecondsTo(other);
        double adjusted = seconds + Adjustment + other.Adjustment;
        return WholeNanoseconds(adjusted > 0.0 ? adjusted : seconds);
    }

    /// <summary>The distance without adjustments and without rounding.</summary>
    public double RawSecondsTo(Coordinate other)
    {
        Invariant.Holds(IsCompatibleWith(other));
        double sum = 0.0;
        for (int index = 0; index < _vector.Length; index++)
        {
            double difference = _vector[index] - other._vector[index];
            sum += difference * difference;
        }

        return Math.Sqrt(sum) + Height + other.Height;
    }

    public Coordinate Clone() => new(_vector, Error, Adjustment, Height);

    /// <summary>The coordinate has changed enough to be saved again.</summary>
    /// <param name="earlier">A compatible coordinate.</param>
    internal bool HasMovedFrom(Coordinate earlier)
    {
        double way = RawSecondsTo(earlier) - Height - earlier.Height;
        double rest = Math.Abs(Height - earlier.Height) + Math.Abs(Adjustment - earlier.Adjustment);
        return way + rest >= NoticeableSeconds || Math.Abs(Error - earlier.Error) >= NoticeableError;
    }

    internal bool IsSameAs(Coordinate other) =>
        Error.Equals(other.Error) && Adjustment.Equals(other.Adjustment) && Height.Equals(other.Height)
        && Vector.SequenceEqual(other.Vector);

    /// <param name="other">A compatible coordinate.</param>
    internal void CopyFrom(Coordinate other) =>
        Invariant.Holds(TryAssign(other._vector, other.Error, other.Adjustment, other.Height));

    /// <returns>False if the vector has another number of dimensions. Nothing has changed then.</returns>
    internal bool TryAssign(ReadOnlySpan<double> vector, double error, double adjustment, double height)
    {
        if (vector.Length != _vector.Length)
        {
            return false;
        }

        vector.CopyTo(_vector);
        Error = error;
        Adjustment = adjustment;
        Height = height;
        return true;
    }

    /// <summary>
    /// Converts nanoseconds to seconds. As in the original, the fraction is rounded separately from the whole
    /// seconds.
    /// </summary>
    internal static double SecondsOf(long nanoseconds)
    {
        (long seconds, long rest) = Math.DivRem(nanoseconds, (long)NanosecondsPerSecond);
        return seconds + (rest / NanosecondsPerSecond);
    }

    private static long WholeNanoseconds(double seconds)
    {
        // A number out of range becomes the minimum value, as in the original on x86. The runtime would
        // produce a different value.
        double nanoseconds = seconds * NanosecondsPerSecond;
        bool fits = nanoseconds is >= long.MinValue and < -(double)long.MinValue;
        return fits ? (long)nanoseconds : long.MinValue;
    }
}
