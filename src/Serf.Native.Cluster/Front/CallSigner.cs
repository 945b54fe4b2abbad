using System;
using System.Threading;
using Serf.Cluster;
using Serf.Cluster.Events;
using Serf.Cluster.Files;
using Serf.Cluster.Queries;
using Serf.Cluster.Signing;
using Serf.Jobs;
using Serf.Native.Node;
using Serf.Primitives;

namespace Serf.Native.Front;

/// <summary>Signs what an application sends, if it has a key. Any thread.</summary>
internal sealed class CallSigner
{
    // A job that is larger does without its trace. The rest of the limit is for the signature, marks and encoding.
    private const int TracedJobSizeMax = Limits.UserEventSizeMax - 300;

    // A clock that is further behind the last signature has been set back.
    private const long LeadMicrosecondsMax = 1_000_000;

    private readonly PrivateKey? _key;
    private readonly TimeSpan _lifetime;
    private readonly TimeProvider _clock;
    private readonly SenderMark _mark = new((ulong)Random.Shared.NextInt64());
    private readonly Lock _lock = new();
    private long _lastTime;

    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public CallSigner(string? key, string? keyFile, TimeSpan lifetime, TimeProvider clock)
    {
        if (lifetime < TimeSpan.FromSeconds(1) || lifetime > Signature.LimitMax)
        {
            throw new ArgumentException(
                "SignatureLifetime must be 1 second to 194 days. " + NodeSettings.DurationFormat);
        }

        (_lifetime, _clock) = (lifetime, clock);
        _key = (key, keyFile) switch
        {
            ({ Length: > 0 }, { Length: > 0 }) =>
                throw new ArgumentException("Set SigningKey or SigningKeyFile, not both."),
            ({ Length: > 0 }, _) => PrivateKey.Parse(key, nameof(SerfNodeOptions.SigningKey)),
            (_, { Length: > 0 }) => PrivateKey.Read(keyFile, nameof(SerfNodeOptions.SigningKeyFile)),
            _ => null,
        };
    }

    public bool HasKey => _key is not null;

    public OutgoingEvent Sign(OutgoingEvent outgoing)
    {
        SignedContent content =
            new(SignedKind.Event, outgoing.Name, outgoing.Target?.Bytes ?? default, outgoing.Payload);
        return Sign(content, _lifetime) is { } signature
            ? outgoing with { Name = signature.AddTo(outgoing.Name) }
            : outgoing;
    }

    /// <summary>
    /// An agent can add no mark to a signed job, so the signer does. Instances that share a key would otherwise make
    /// the same signature for equal jobs in the same microsecond, and nodes would refuse one as a replay.
    /// </summary>
    /// <param name="trace">Empty for none.</param>
    public OutgoingEvent SignJob(OutgoingEvent job, ByteString trace) => SignJob(job, trace, TimeSpan.Zero);

    /// <inheritdoc cref="SignJob(OutgoingEvent, ByteString)"/>
    /// <param name="delay">Zero for none. It becomes part of the name, also without a key.</param>
    public OutgoingEvent SignJob(OutgoingEvent job, ByteString trace, TimeSpan delay)
    {
        EventTarget? target = delay == TimeSpan.Zero ? null : EventTarget.Of([], []).WithDelay(delay);
        ByteString name = target?.AddTo(job.Name) ?? job.Name;
        if (_key is null)
        {
            return job with { Name = name };
        }

        // The lifetime counts from the job's time.
        TimeSpan limit = _lifetime + delay < Signature.LimitMax ? _lifetime + delay : Signature.LimitMax;
        ByteString marked = _mark.AddTo(name.Span);
        byte[] payload = job.Payload;
        if (!UserEventProcessor.Fits(marked.Length + Signature.SizeInName, payload.Length))
        {
            // The agent stores the payload as a file, and the signature has to cover that.
            target = (target ?? EventTarget.Of([], [])).With(PayloadFile.FilesOf(payload, FileHash.Of));
            marked = _mark.AddTo(target.AddTo(job.Name).Span);
            payload = [];
        }

        if (TraceMark.IsTrace(trace.Span) && job.Name.Length + payload.Length <= TracedJobSizeMax)
        {
            marked = TraceMark.AddTo(marked.Span, trace.Span);
        }

        ByteString marks = ByteString.Copy(marked.Span[job.Name.Length..]);
        Signature signature = Sign(new(SignedKind.Event, job.Name, marks, payload), limit)!;
        return job with { Name = new([.. signature.AddTo(job.Name).Span, .. marks.Span]) };
    }

    public QueryParameters Sign(QueryParameters query)
    {
        ByteString target = EventTarget.Encode(query.FilterNodes, query.FilterTags);
        return Sign(new(SignedKind.Query, query.Name, target, query.Payload), Signature.RequestLimit) is { } signature
            ? query with { Name = signature.AddTo(query.Name) }
            : query;
    }

    /// <returns>Null without a key.</returns>
    public byte[]? SignRetry(string id) => EventId.TryParse(id, out EventId job)
        ? Sign(SignatureGate.RetryOf(job), Signature.RequestLimit)?.Bytes.ToArray()
        : null;

    private Signature? Sign(in SignedContent content, TimeSpan limit) =>
        _key is null ? null : Signature.Make(content, NextTime(), limit, _key.PublicKey, _key.Sign);

    // Equal calls differ only in their times, so no two signatures have the same one.
    private long NextTime()
    {
        lock (_lock)
        {
            long now = (_clock.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
            bool isSetBack = _lastTime - now > LeadMicrosecondsMax;
            _lastTime = isSetBack ? now : Math.Max(now, _lastTime + 1);
            return _lastTime;
        }
    }
}
