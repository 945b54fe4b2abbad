using System;
using Serf.Primitives;

namespace Serf.Coordinates;

/// <summary>
/// Moves one node's coordinate after each round trip to another node
/// (<c>docs/protocol/cluster.md#coordinate-update</c>). The order of all sums and products is that of the
/// original, so that the results are equal to the last bit.
/// </summary>
internal sealed class CoordinateClient
{
    // A smaller distance or divisor is treated as 0.
    private const double ZeroThreshold = 1e-6;

    private readonly Coordinate _origin;
    private readonly Coordinate _previous;
    private readonly Func<double> _draw;
    private readonly double[] _direction;
    private readonly double[] _adjustments;
    private readonly long _nanosecondsMax;
    private int _nextAdjustment;

    /// <param name="draw">Returns random numbers in [0, 1) in place of those from the seed.</param>
    public CoordinateClient(CoordinateOptions options, ulong seed, Func<double>? draw = null)
    {
        Invariant.Holds(options.Dimensions > 0);
        Prng random = new(seed);
        Options = options;
        _draw = draw ?? (() => random.NextDouble());
        _direction = new double[options.Dimensions];
        _adjustments = new double[options.AdjustmentCount];
        _nanosecondsMax = options.RoundTripMax.Ticks * TimeSpan.NanosecondsPerTick;
        _origin = new Coordinate(_direction, options.ErrorMax, 0.0, options.HeightMin);
        Own = _origin.Clone();
        _previous = _origin.Clone();
    }

    public CoordinateOptions Options { get; }

    /// <summary>The node's coordinate. The next observation changes this object.</summary>
    public Coordinate Own { get; }

    /// <summary>How often the node's coordinate became invalid, and was reset to the origin.</summary>
    public int ResetCount { get; private set; }

    /// <summary>How far the last accepted observation has moved the node.</summary>
    public double LastMoveMilliseconds { get; private set; }

    /// <summary>A fresh coordinate: the origin.</summary>
    public Coordinate CreateCoordinate() => _origin.Clone();

    /// <summary>Applies one observation. Nothing changes unless it is accepted.</summary>
    /// <param name="samples">The last round trips to the same node.</param>
    /// <param name="other">The coordinate that the other node has sent.</param>
    /// <param name="nanoseconds">The round trip.</param>
    public CoordinateStatus Update(LatencySamples samples, Coordinate other, long nanoseconds)
    {
        CoordinateStatus status = Check(other);
        if (status != CoordinateStatus.Accepted)
        {
            return status;
        }

        if (nanoseconds < 0 || nanoseconds > _nanosecondsMax)
        {
            return CoordinateStatus.RoundTripOutOfRange;
        }

        _previous.CopyFrom(Own);
        double seconds = samples.Filter(Coordinate.SecondsOf(nanoseconds));
        ApplyVivaldi(other, seconds);
        ApplyAdjustment(other, seconds);
        ApplyGravity();
        if (!Own.IsValid)
        {
            ResetCount++;
            Own.CopyFrom(_origin);
        }

        LastMoveMilliseconds = Coordinate.SecondsOf(_previous.NanosecondsTo(Own)) * 1000.0;
        return CoordinateStatus.Accepted;
    }

    /// <summary>False for an impossible coordinate, and for an error of 0, which would pin the node forever.</summary>
    internal bool CanRestore(Coordinate earlier)
    {
        double most = Options.RoundTripMax.TotalSeconds;
        return Check(earlier) == CoordinateStatus.Accepted
            && earlier.Error >= ZeroThreshold && earlier.Error <= Options.ErrorMax
            && earlier.Height >= Options.HeightMin && Math.Abs(earlier.Adjustment) <= most
            && earlier.RawSecondsTo(_origin) <= most;
    }

    /// <summary>Starts at the node's coordinate from before a restart.</summary>
    /// <returns>False if nothing has changed.</returns>
    internal bool TryRestore(Coordinate earlier)
    {
        if (!CanRestore(earlier))
        {
            return false;
        }

        Own.CopyFrom(earlier);

        // The adjustment is the mean of the observations. Without them, the first new observation would
        // replace the adjustment.
        Array.Fill(_adjustments, 2.0 * earlier.Adjustment);
        return true;
    }

    /// <summary>Pushes the node away from <paramref name="other"/>, or towards it when negative.</summary>
    /// <param name="force">Seconds.</param>
    /// <param name="other">A compatible coordinate.</param>
    internal void Apply(double force, Coordinate other)
    {
        double distance = FindDirection(other);
        Span<double> vector = Own.VectorForUpdate;
        for (int index = 0; index < vector.Length; index++)
        {
            vector[index] += _direction[index] * force;
        }

        if (distance > ZeroThreshold)
        {
            double height = ((Own.Height + other.Height) * force / distance) + Own.Height;
            Own.Height = Math.Max(height, Options.HeightMin);
        }
    }

    private CoordinateStatus Check(Coordinate coordinate)
    {
        if (!Own.IsCompatibleWith(coordinate))
        {
            return CoordinateStatus.Incompatible;
        }

        return coordinate.IsValid ? CoordinateStatus.Accepted : CoordinateStatus.Invalid;
    }

    private void ApplyVivaldi(Coordinate other, double measured)
    {
        double estimate = Coordinate.SecondsOf(Own.NanosecondsTo(other));
        double seconds = Math.Max(measured, ZeroThreshold);
        double wrong = Math.Abs(estimate - seconds) / seconds;
        double total = Math.Max(Own.Error + other.Error, ZeroThreshold);
        double weight = Own.Error / total;
        double gain = Options.ErrorGain * weight;
        Own.Error = Math.Min((gain * wrong) + (Own.Error * (1.0 - gain)), Options.ErrorMax);
        Apply(Options.PositionGain * weight * (seconds - estimate), other);
    }

    private void ApplyAdjustment(Coordinate other, double measured)
    {
        if (_adjustments.Length == 0)
        {
            return;
        }

        _adjustments[_nextAdjustment] = measured - Own.RawSecondsTo(other);
        _nextAdjustment = (_nextAdjustment + 1) % _adjustments.Length;
        double sum = 0.0;
        foreach (double adjustment in _adjustments)
        {
            sum += adjustment;
        }

        Own.Adjustment = sum / (2.0 * _adjustments.Length);
    }

    // Pulls the node towards the origin. Observations fix only the distances between nodes, so the whole
    // cluster would drift away otherwise.
    private void ApplyGravity()
    {
        double ratio = Coordinate.SecondsOf(_origin.NanosecondsTo(Own)) / Options.Gravity;
        Apply(-1.0 * (ratio * ratio), _origin);
    }

    /// <summary>Finds the unit vector that points from <paramref name="other"/> to the node.</summary>
    /// <returns>The distance; 0 if the direction is random, because both are at the same place.</returns>
    private double FindDirection(Coordinate other)
    {
        ReadOnlySpan<double> from = other.Vector;
        ReadOnlySpan<double> to = Own.Vector;
        for (int index = 0; index < _direction.Length; index++)
        {
            _direction[index] = to[index] - from[index];
        }

        double distance = Normalize();
        if (distance > ZeroThreshold)
        {
            return distance;
        }

        for (int index = 0; index < _direction.Length; index++)
        {
            _direction[index] = _draw() - 0.5;
        }

        if (Normalize() <= ZeroThreshold)
        {
            Array.Clear(_direction);
            _direction[0] = 1.0;
        }

        return 0.0;
    }

    /// <summary>Makes the direction a unit vector, unless it is too short.</summary>
    /// <returns>Its length before normalization.</returns>
    private double Normalize()
    {
        double sum = 0.0;
        foreach (double component in _direction)
        {
            sum += component * component;
        }

        double length = Math.Sqrt(sum);
        if (length > ZeroThreshold)
        {
            double scale = 1.0 / length;
            for (int index = 0; index < _direction.Length; index++)
            {
                _direction[index] *= scale;
            }
        }

        return length;
    }
}

/// <summary>The result of an observation.</summary>
internal enum CoordinateStatus : byte
{
    Accepted,

    /// <summary>The other coordinate has another number of dimensions.</summary>
    Incompatible,

    /// <summary>A component of the other coordinate is infinite or NaN.</summary>
    Invalid,

    /// <summary>The round trip is negative or too long.</summary>
    RoundTripOutOfRange,
}

/// <summary>The last round trips to one node. Their median filters out occasional slow answers.</summary>
internal sealed class LatencySamples
{
    // The samples are sorted on the stack.
    private const int SizeMax = 64;

    private readonly double[] _samples;
    private int _count;
    private int _next;

    /// <param name="size">Round trips that are kept.</param>
    public LatencySamples(int size)
    {
        Invariant.Holds(size is > 0 and <= SizeMax);
        _samples = new double[size];
    }

    /// <summary>Adds one round trip, in seconds.</summary>
    /// <returns>The median. For an even number of samples, this is the greater of the two in the
    /// middle.</returns>
    public double Filter(double seconds)
    {
        _samples[_next] = seconds;
        _next = (_next + 1) % _samples.Length;
        _count = Math.Min(_count + 1, _samples.Length);
        Span<double> sorted = stackalloc double[_count];
        _samples.AsSpan(0, _count).CopyTo(sorted);
        sorted.Sort();
        return sorted[_count / 2];
    }
}

/// <summary>
/// Constants of the network coordinates (<c>docs/protocol/cluster.md#network-coordinates</c>). All nodes use
/// the defaults; tests use other values.
/// </summary>
internal sealed record CoordinateOptions
{
    /// <summary>
    /// Components of the vector, at least 1. Nodes with different numbers ignore each other's coordinates.
    /// </summary>
    public int Dimensions { get; init; } = 8;

    /// <summary>The highest error, and that of a fresh coordinate.</summary>
    public double ErrorMax { get; init; } = 1.5;

    /// <summary>How far one observation may change the error (c_e).</summary>
    public double ErrorGain { get; init; } = 0.25;

    /// <summary>How far one observation may change the position (c_c).</summary>
    public double PositionGain { get; init; } = 0.25;

    /// <summary>The adjustment is the mean of this many observations; 0 for no adjustment.</summary>
    public int AdjustmentCount { get; init; } = 20;

    /// <summary>The lowest height, in seconds.</summary>
    public double HeightMin { get; init; } = 1e-5;

    /// <summary>The median is computed over this many round trips to one node, at least 1.</summary>
    public int LatencyCount { get; init; } = 3;

    /// <summary>Seconds of distance from the origin at which the pull towards it is one second.</summary>
    public double Gravity { get; init; } = 150.0;

    /// <summary>A longer round trip is refused.</summary>
    public TimeSpan RoundTripMax { get; init; } = TimeSpan.FromSeconds(10);
}
