using System;

namespace Serf.Cluster.Handlers;

/// <summary>
/// The end of a handler's stored progress, which belongs to the <see cref="IRunRules"/>. The centre only stores it, so
/// that one write has the end of a run and what follows from it.
/// </summary>
internal abstract class ProgressBlock(bool mayBeErased)
{
    public const int Size = 120;

    /// <summary>An earlier release has written the progress, and may have erased the block.</summary>
    public bool MayBeErased => mayBeErased;

    public abstract bool IsEmpty { get; }

    /// <param name="destination">Filled with zeros.</param>
    public abstract void Write(Span<byte> destination);
}

/// <summary>A block as the file has it, until the rules put their own form in its place.</summary>
/// <param name="bytes">Empty for a block that was never written.</param>
internal sealed class StoredBlock(byte[] bytes, bool mayBeErased) : ProgressBlock(mayBeErased)
{
    public override bool IsEmpty => !bytes.AsSpan().ContainsAnyExcept((byte)0);

    public override void Write(Span<byte> destination) => bytes.CopyTo(destination);
}
