using System;

namespace Serf.Swim.Requests;

/// <summary>The smoothed round trip and its variation, as in RFC 6298.</summary>
internal struct RoundTripEstimator
{
    // A frozen process answers arbitrarily late, which says nothing about its link.
    private static readonly TimeSpan _sampleMax = TimeSpan.FromSeconds(2);

    private TimeSpan _variation;

    public bool HasSample { get; private set; }

    public TimeSpan Smoothed { get; private set; }

    /// <param name="margin">The least time beyond the round trip.</param>
    public readonly TimeSpan Timeout(TimeSpan margin) => Smoothed + (4 * _variation > margin ? 4 * _variation : margin);

    public void Add(TimeSpan sample)
    {
        sample = sample < _sampleMax ? sample : _sampleMax;
        if (HasSample)
        {
            _variation += ((Smoothed - sample).Duration() - _variation) / 4;
            Smoothed += (sample - Smoothed) / 8;
        }
        else
        {
            (HasSample, Smoothed, _variation) = (true, sample, sample / 2);
        }
    }
}
