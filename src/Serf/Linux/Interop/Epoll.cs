using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Linux.Interop;

/// <summary>The events that a socket waits for, with the numbers of <c>epoll</c>.</summary>
[Flags]
internal enum EpollEvents : uint
{
    Nothing = 0,
    Input = 1,

    /// <summary>Room for output, or the end of a dial.</summary>
    Room = 4,

    /// <summary>Reports each change, instead of the state.</summary>
    EdgeTriggered = 0x80000000,
}

/// <summary>
/// The sockets that one thread serves. The kernel keeps the list of those that are ready, so that an idle one
/// costs nothing (<c>epoll</c>). One thread.
/// </summary>
internal sealed unsafe class Epoll
{
    public const int ChangeEntry = 3;

    private const int CountMax = 32;
    private const int NumberSize = sizeof(ulong);
    private const int AddEntry = 1;
    private const int RemoveEntry = 2;

    // struct epoll_event: the events, and a number of the caller's, which x86-64 alone does not align.
    private static readonly int _numberAt =
        RuntimeInformation.ProcessArchitecture == Architecture.X64 ? sizeof(uint) : NumberSize;

    private readonly SafeFileHandle _list;

    // Those that wait for something, by the number that the kernel has.
    private readonly Dictionary<ulong, EpollSocket> _sockets = [];
    private ulong _lastNumber;

    /// <exception cref="SerfException">The system is out of file descriptors.</exception>
    public Epoll()
    {
        int list = Libc.EpollCreate(Libc.OpenCloseOnExec);
        if (list < 0)
        {
            throw new SerfException("epoll_create: " + Errno.Text(Marshal.GetLastPInvokeError()));
        }

        _list = new SafeFileHandle(list, ownsHandle: true);
    }

    /// <summary>Readable while a socket is ready.</summary>
    public int Descriptor => (int)_list.DangerousGetHandle();

    /// <summary><c>epoll_ctl</c>, for any list.</summary>
    public static bool Control(int list, int change, SafeHandle socket, EpollEvents events, ulong number)
    {
        byte* entry = stackalloc byte[_numberAt + NumberSize];
        *(uint*)entry = (uint)events;
        *(ulong*)(entry + _numberAt) = number;
        return Libc.EpollControl(list, change, socket, entry) == 0;
    }

    /// <summary>Serves some of the sockets that are ready, have failed or have ended.</summary>
    public void Take(Instant now)
    {
        int size = _numberAt + NumberSize;
        byte* entries = stackalloc byte[CountMax * size];
        int count = _sockets.Count == 0 ? 0 : Libc.EpollWait(_list, entries, CountMax, 0);
        for (int index = 0; index < count; index++)
        {
            // The handler of another socket may have closed this one meanwhile.
            ulong number = *(ulong*)(entries + (index * size) + _numberAt);
            if (_sockets.TryGetValue(number, out EpollSocket? socket))
            {
                socket.Serve(now);
            }
        }
    }

    /// <returns>False if the kernel has no room for the socket. It then waits for nothing.</returns>
    internal bool Change(EpollSocket socket, EpollEvents awaited)
    {
        int change = socket.Awaited == EpollEvents.Nothing ? AddEntry
            : awaited == EpollEvents.Nothing ? RemoveEntry
            : ChangeEntry;
        socket.Number = change == AddEntry ? ++_lastNumber : socket.Number;
        bool isDone = Control(Descriptor, change, socket.Handle, awaited, socket.Number);
        if (isDone && change != RemoveEntry)
        {
            _sockets[socket.Number] = socket;
        }
        else
        {
            _sockets.Remove(socket.Number);
        }

        return isDone;
    }
}

/// <summary>A socket that waits in the list of its thread.</summary>
/// <param name="serve">Called when the socket is ready, has failed or has ended.</param>
internal sealed class EpollSocket(Epoll epoll, SafeHandle handle, Action<Instant> serve)
{
    public SafeHandle Handle => handle;

    public Action<Instant> Serve => serve;

    public EpollEvents Awaited { get; private set; }

    /// <summary>Identifies the socket in the list.</summary>
    public ulong Number { get; set; }

    /// <summary>Sets what the socket waits for: nothing, before it is closed.</summary>
    /// <returns>False if the kernel has no room for it.</returns>
    public bool Await(EpollEvents awaited)
    {
        bool isDone = awaited == Awaited || epoll.Change(this, awaited);
        Awaited = isDone ? awaited : EpollEvents.Nothing;
        return isDone;
    }
}
