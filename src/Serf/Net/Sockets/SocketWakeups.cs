using System;
using System.Buffers.Text;
using System.Net.Sockets;
using Serf.Linux.Interop;

namespace Serf.Net.Sockets;

/// <summary>
/// Chooses what wakes the runtime's socket thread for one socket. The runtime asks <c>epoll</c> for every
/// datagram that arrives or leaves, even if no operation waits, and has no setting for that. This class finds the
/// runtime's entry in <c>/proc/self/fdinfo</c>, and narrows it. If there is none to find, the thread wakes up in
/// vain, and nothing else changes. One thread at a time.
/// </summary>
internal sealed class SocketWakeups(Socket socket)
{
    // The runtime opens its list with the first socket, long before the process has this many descriptors.
    private const int ListDescriptorMax = 64;
    private const int InfoSizeMax = 2048;

    private EpollEvents _wanted = EpollEvents.Input;
    private bool _hasSearched;
    private int _list = -1;
    private ulong _key;

    /// <summary>Whether the runtime's entry was found.</summary>
    public bool IsAttached => _list >= 0;

    /// <summary>Call this when an operation has waited, because only then is there an entry.</summary>
    public void Attach()
    {
        if (_hasSearched)
        {
            return;
        }

        _hasSearched = true;
        Span<byte> info = stackalloc byte[InfoSizeMax];
        for (int list = 3; list <= ListDescriptorMax && !IsAttached; list++)
        {
            int file = Libc.OpenFile($"/proc/self/fdinfo/{list}", Libc.OpenReadOnly);
            if (file >= 0 && Libc.Read(file, info, out int size) == 0
                && FindKey(info[..size], (int)socket.SafeHandle.DangerousGetHandle()) is { } key)
            {
                (_list, _key) = (list, key);
                Apply();
            }

            Descriptors.Close(ref file);
        }
    }

    /// <summary>An event must be switched on before an operation waits for it.</summary>
    public void Switch(EpollEvents events, bool isOn)
    {
        EpollEvents wanted = isOn ? _wanted | events : _wanted & ~events;
        if (wanted != _wanted)
        {
            _wanted = wanted;
            Apply();
        }
    }

    /// <summary>Reads <c>tfd:       12 events: 8000001d data:                3  pos:0 …</c>.</summary>
    /// <returns>The number by which an edge-triggered list knows the descriptor; null if there is none.</returns>
    internal static ulong? FindKey(ReadOnlySpan<byte> info, int descriptor)
    {
        for (int end; (end = info.IndexOf((byte)'\n')) >= 0; info = info[(end + 1)..])
        {
            ReadOnlySpan<byte> line = info[..end];
            if (Field(line, "tfd:"u8, 'd') == (ulong)descriptor
                && (Field(line, "events:"u8, 'x') & (ulong)EpollEvents.EdgeTriggered) > 0)
            {
                return Field(line, "data:"u8, 'x');
            }
        }

        return null;
    }

    private static ulong? Field(ReadOnlySpan<byte> line, ReadOnlySpan<byte> name, char format) =>
        line.IndexOf(name) is >= 0 and int start
        && Utf8Parser.TryParse(line[(start + name.Length)..].TrimStart((byte)' '), out ulong value, out _, format)
            ? value
            : null;

    private void Apply() => _ = IsAttached
        && Epoll.Control(_list, Epoll.ChangeEntry, socket.SafeHandle, _wanted | EpollEvents.EdgeTriggered, _key);
}
