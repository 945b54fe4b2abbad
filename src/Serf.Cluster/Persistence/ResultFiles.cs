using System;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Persistence;

/// <summary>
/// Opens the state files of results that other members know too. Nothing waits for their writes, and a write that
/// fails is only logged.
/// </summary>
/// <param name="runOnDisk">Does work in order, on a thread that may wait.</param>
internal sealed class ResultFiles(IStateDirectory directory, Action<Action> runOnDisk, ILog log)
{
    /// <param name="load">Gets the body, unless the file is missing or damaged.</param>
    /// <returns>Replaces the body.</returns>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public Action<byte[]> Open(string name, FileFormat format, Action<ReadOnlySpan<byte>> load)
    {
        StateFile file = new(directory, name, format);
        if (file.Open(log) is { IsMissing: false, IsDamaged: false } content)
        {
            load(content.Body);
        }

        return body => runOnDisk(() =>
        {
            if (file.Replace(body) is { } error)
            {
                log.Write(LogLevel.Err, $"agent: Cannot save {file.Path}: {error}");
            }
        });
    }
}
