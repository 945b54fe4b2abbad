using System;
using System.Collections.Generic;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Threading;
using System.Threading.Tasks;

namespace Serf.Native;

/// <summary>Payloads as UTF-8 text and as JSON.</summary>
public static class SerfClusterExtensions
{
    /// <summary>Sends an event with text. See <see cref="ISerfCluster.PublishAsync"/>.</summary>
    public static ValueTask PublishAsync(
        this ISerfCluster cluster, string name, string text, PublishOptions? options = null,
        CancellationToken cancel = default) =>
        cluster.PublishAsync(name, Encoding.UTF8.GetBytes(text), options, cancel);

    /// <summary>Sends an event with JSON. See <see cref="ISerfCluster.PublishAsync"/>.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask PublishAsync<T>(
        this ISerfCluster cluster, string name, T value, JsonTypeInfo<T> type, PublishOptions? options = null,
        CancellationToken cancel = default) =>
        cluster.PublishAsync(name, JsonSerializer.SerializeToUtf8Bytes(value, type), options, cancel);

    /// <summary>Sends a job with text. See <c>SendJobAsync</c> of <see cref="ISerfCluster"/>.</summary>
    public static ValueTask<string> SendJobAsync(
        this ISerfCluster cluster, string queue, string text, CancellationToken cancel = default) =>
        cluster.SendJobAsync(queue, Encoding.UTF8.GetBytes(text), cancel);

    /// <summary>Sends a job with JSON. See <c>SendJobAsync</c> of <see cref="ISerfCluster"/>.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<string> SendJobAsync<T>(
        this ISerfCluster cluster, string queue, T value, JsonTypeInfo<T> type, CancellationToken cancel = default) =>
        cluster.SendJobAsync(queue, JsonSerializer.SerializeToUtf8Bytes(value, type), cancel);

    /// <summary>Sends a job with text and options, such as a key.</summary>
    [OverloadResolutionPriority(-2)]
    public static ValueTask<JobReceipt> SendJobAsync(
        this ISerfCluster cluster, string queue, string text, SendJobOptions options,
        CancellationToken cancel = default) =>
        cluster.SendJobAsync(queue, Encoding.UTF8.GetBytes(text), options, cancel);

    /// <summary>Sends a job with JSON and options, such as a key.</summary>
    [OverloadResolutionPriority(-3)]
    public static ValueTask<JobReceipt> SendJobAsync<T>(
        this ISerfCluster cluster, string queue, T value, JsonTypeInfo<T> type, SendJobOptions options,
        CancellationToken cancel = default) =>
        cluster.SendJobAsync(queue, JsonSerializer.SerializeToUtf8Bytes(value, type), options, cancel);

    /// <summary>Sends a query with text. See <see cref="ISerfCluster.QueryAsync"/>.</summary>
    public static IAsyncEnumerable<QueryReply> QueryAsync(
        this ISerfCluster cluster, string name, string text, QueryOptions? options = null,
        CancellationToken cancel = default) =>
        cluster.QueryAsync(name, Encoding.UTF8.GetBytes(text), options, cancel);

    /// <summary>Sends a query with JSON. See <see cref="ISerfCluster.QueryAsync"/>.</summary>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<QueryReply> QueryAsync<T>(
        this ISerfCluster cluster, string name, T value, JsonTypeInfo<T> type, QueryOptions? options = null,
        CancellationToken cancel = default) =>
        cluster.QueryAsync(name, JsonSerializer.SerializeToUtf8Bytes(value, type), options, cancel);

    /// <summary>Answers queries with text. See <see cref="ISerfCluster.AnswerAsync"/>.</summary>
    public static ValueTask<IAsyncDisposable> AnswerAsync(
        this ISerfCluster cluster, string name, Func<ClusterQuery, CancellationToken, ValueTask<string>> handler,
        CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(handler);
        return cluster.AnswerAsync(
            name,
            async (query, token) => Encoding.UTF8.GetBytes(await handler(query, token).ConfigureAwait(false)),
            cancel);
    }

    /// <summary>Answers queries with JSON. See <see cref="ISerfCluster.AnswerAsync"/>.</summary>
    public static ValueTask<IAsyncDisposable> AnswerAsync<T>(
        this ISerfCluster cluster, string name, Func<ClusterQuery, CancellationToken, ValueTask<T>> handler,
        JsonTypeInfo<T> type, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(handler);
        ArgumentNullException.ThrowIfNull(type);
        return cluster.AnswerAsync(
            name,
            async (query, token) =>
                JsonSerializer.SerializeToUtf8Bytes(await handler(query, token).ConfigureAwait(false), type),
            cancel);
    }

    /// <summary>Decodes the payload of an event.</summary>
    /// <exception cref="JsonException">The payload is not JSON of this type.</exception>
    public static T? ReadJson<T>(this ClusterEvent clusterEvent, JsonTypeInfo<T> type) =>
        JsonSerializer.Deserialize(clusterEvent.Payload.Span, type);

    /// <summary>Decodes the payload of a job.</summary>
    /// <exception cref="JsonException">The payload is not JSON of this type.</exception>
    public static T? ReadJson<T>(this ClusterJob job, JsonTypeInfo<T> type) =>
        JsonSerializer.Deserialize(job.Payload.Span, type);

    /// <summary>Decodes the payload of a query.</summary>
    /// <exception cref="JsonException">The payload is not JSON of this type.</exception>
    public static T? ReadJson<T>(this ClusterQuery query, JsonTypeInfo<T> type) =>
        JsonSerializer.Deserialize(query.Payload.Span, type);

    /// <summary>Decodes an answer.</summary>
    /// <exception cref="JsonException">The payload is not JSON of this type.</exception>
    public static T? ReadJson<T>(this QueryReply reply, JsonTypeInfo<T> type) =>
        JsonSerializer.Deserialize(reply.Payload.Span, type);
}
