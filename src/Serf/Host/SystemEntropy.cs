using System;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>Cryptographically secure random bytes from the kernel. Any thread.</summary>
internal sealed class SystemEntropy : IEntropy
{
    public void Fill(Span<byte> destination) => Libc.FillRandom(destination);
}
