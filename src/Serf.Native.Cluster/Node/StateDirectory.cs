using System;
using System.IO;
using Serf.Cluster.Persistence;
using Serf.Primitives;

namespace Serf.Native.Node;

/// <summary>The data directory of a node as the core uses it: a failed write returns its error.</summary>
internal sealed class StateDirectory(INodeDirectory directory) : IStateDirectory
{
    public string PathOf(string file) => directory.PathOf(file);

    public byte[]? ReadAll(string file, int sizeMax)
    {
        try
        {
            return directory.Read(file);
        }
        catch (Exception exception) when (IsOfDisk(exception))
        {
            throw new SerfException(exception.Message);
        }
    }

    public string? Replace(string file, ReadOnlySpan<byte> content)
    {
        try
        {
            directory.Replace(file, content);
            return null;
        }
        catch (Exception exception) when (IsOfDisk(exception))
        {
            return exception.Message;
        }
    }

    public string? AppendSynced(string file, ReadOnlySpan<byte> bytes) => Append(file, bytes, syncs: true);

    /// <returns>Null, or the error.</returns>
    public string? Append(string file, ReadOnlySpan<byte> bytes, bool syncs)
    {
        try
        {
            directory.Append(file, bytes, syncs);
            return null;
        }
        catch (Exception exception) when (IsOfDisk(exception))
        {
            return exception.Message;
        }
    }

    private static bool IsOfDisk(Exception exception) => exception is IOException or UnauthorizedAccessException;
}
