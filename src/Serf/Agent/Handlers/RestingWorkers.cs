using System;
using System.Collections.Generic;
using Microsoft.Win32.SafeHandles;
using Serf.Cluster.Handlers;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Agent.Handlers;

/// <summary>
/// Watches the stderr or the connection of the persistent handlers that rest (<see cref="AwakeHandlers"/>), with one
/// descriptor for all. <c>poll</c> would visit each of them in each turn. Handler thread only.
/// </summary>
/// <param name="wake">Receives a handler that has written something, or has ended.</param>
internal sealed class RestingWorkers(Action<HandlerQueue> wake)
{
    private readonly Dictionary<HandlerQueue, EpollSocket> _pipes = [];
    private Epoll? _epoll;

    public PollEntry Describe() => new() { Descriptor = _epoll?.Descriptor ?? -1, Events = Libc.PollIn };

    /// <param name="errors">It must stay open until <see cref="Remove"/>.</param>
    /// <returns>False if the system has no room to watch it.</returns>
    public bool TryAdd(HandlerQueue queue, int errors)
    {
        try
        {
            _epoll ??= new Epoll();
        }
        catch (SerfException)
        {
            return false;
        }

        EpollSocket pipe = new(_epoll, new SafeFileHandle(errors, ownsHandle: false), _ => wake(queue));
        if (!pipe.Await(EpollEvents.Input))
        {
            return false;
        }

        _pipes.Add(queue, pipe);
        return true;
    }

    public void Remove(HandlerQueue queue)
    {
        if (_pipes.Remove(queue, out EpollSocket? pipe))
        {
            _ = pipe.Await(EpollEvents.Nothing);
        }
    }

    /// <summary>Call this when the entry of <see cref="Describe"/> is ready.</summary>
    public void WakeReady() => _epoll!.Take(default);
}
