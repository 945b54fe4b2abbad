using System;
using System.Diagnostics;
using System.IO;
using System.Net.Sockets;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Net.Connections;
using Serf.Primitives;

namespace Serf.Net.Sockets;

/// <summary>
/// Listens on a socket file, which its owner alone may use by default. A socket file that a dead process has
/// left is replaced. A socket that is in use, and a file of any other kind, stays.
/// </summary>
internal sealed class UnixListener
{
    /// <summary>The mode 0600.</summary>
    public const uint OwnerOnly = 0x180;

    private const int Backlog = 4096;
    private static readonly TimeSpan _lockTimeout = TimeSpan.FromSeconds(1);

    private readonly string _path;
    private readonly FileStat _stat;

    private UnixListener(Socket socket, string path)
    {
        Socket = socket;
        _path = path;
        _ = Libc.TryStat(path, followsLinks: false, out _stat);
    }

    public Socket Socket { get; }

    private bool HasFile => Libc.TryStat(_path, followsLinks: false, out FileStat stat)
        && stat.Inode == _stat.Inode && stat.Device == _stat.Device;

    /// <exception cref="SerfException">
    /// <c>listen unix /run/serf.sock: bind: address already in use</c>
    /// </exception>
    public static UnixListener Open(UnixEndPoint endPoint, uint mode = OwnerOnly, uint group = Libc.KeepOwner)
    {
        int held = Lock(DirectoryOf(endPoint));
        try
        {
            if (HasSocket(endPoint) && IsDead(endPoint))
            {
                Libc.RemoveFile(endPoint.Path);
            }

            return new UnixListener(Bind(endPoint, mode, group), endPoint.Path);
        }
        finally
        {
            Descriptors.Close(ref held);
        }
    }

    /// <summary>Checks whether the file can be created, without creating it.</summary>
    /// <exception cref="SerfException">With the text of <see cref="Open"/>.</exception>
    public static void Check(UnixEndPoint endPoint)
    {
        _ = HasSocket(endPoint);
        int error = Libc.CheckAccess(DirectoryOf(endPoint), Libc.AccessDirectory);
        if (error != 0)
        {
            throw new SerfException($"listen unix {endPoint.Path}: bind: {Errno.Text(error)}");
        }
    }

    /// <summary>Removes the file if it is still the one that this listener made.</summary>
    public void RemoveFile()
    {
        if (HasFile)
        {
            Libc.RemoveFile(_path);
        }
    }

    /// <summary>Changes who may connect. Open connections stay.</summary>
    /// <exception cref="SerfException">The file keeps its mode.</exception>
    public void SetAccess(uint mode, uint group)
    {
        if (!HasFile)
        {
            throw new SerfException($"{_path} is no longer the socket of this agent");
        }

        if (Libc.SetGroup(_path, group == Libc.KeepOwner ? Libc.OwnGroup() : group) is not 0 and int refusal)
        {
            throw new SerfException($"chown {_path}: {Errno.Text(refusal)}. The agent's user must be a member of "
                + "rpc_group: run usermod -aG GROUP USER, and restart the agent");
        }

        if (Libc.SetMode(_path, mode) is not 0 and int error)
        {
            throw new SerfException($"chmod {_path}: {Errno.Text(error)}");
        }
    }

    private static string DirectoryOf(UnixEndPoint endPoint) =>
        Path.GetDirectoryName(Path.GetFullPath(endPoint.Path)) ?? "/";

    // Two agents may find the same dead file. The lock keeps one from removing the file that the other has
    // just made. An agent holds it for a moment only, so a longer wait would be for another program.
    private static int Lock(string directory)
    {
        int descriptor = Libc.OpenFile(directory, 0);
        long start = Stopwatch.GetTimestamp();
        while (descriptor >= 0 && Libc.Lock(descriptor) == Libc.ErrorTryAgain
            && Stopwatch.GetElapsedTime(start) < _lockTimeout)
        {
            Thread.Sleep(1);
        }

        return descriptor;
    }

    /// <exception cref="SerfException">There is a file of another kind.</exception>
    private static bool HasSocket(UnixEndPoint endPoint)
    {
        bool exists = Libc.TryStat(endPoint.Path, followsLinks: false, out FileStat stat);
        return !exists || stat.IsSocket ? exists : throw new SerfException(
            SocketText.Listen("unix", endPoint.Path, SocketError.AddressAlreadyInUse) + ": not a socket");
    }

    private static bool IsDead(UnixEndPoint endPoint)
    {
        // Without blocking: a busy listener with a full queue is alive.
        using Socket probe = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
        {
            Blocking = false,
        };
        try
        {
            probe.Connect(endPoint);
            return false;
        }
        catch (SocketException refusal)
        {
            return refusal.SocketErrorCode == SocketError.ConnectionRefused;
        }
    }

    private static Socket Bind(UnixEndPoint endPoint, uint mode, uint group)
    {
        Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            // The file inherits the mode of the socket, so it is never open to more users.
            Libc.SetMode((int)socket.Handle, mode);
            socket.Bind(endPoint);

            // Nobody can connect before the socket listens, so its first group has no access.
            int error = group != Libc.KeepOwner ? Libc.SetGroup(endPoint.Path, group) : 0;
            if (error != 0)
            {
                socket.Dispose();
                Libc.RemoveFile(endPoint.Path);
                throw new SerfException("listen unix " + endPoint.Path + ": chown: " + Errno.Text(error)
                    + ". The agent's user must be a member of rpc_group: usermod -aG GROUP USER");
            }

            // The umask may have cleared bits of the mode.
            error = mode != OwnerOnly ? Libc.SetMode(endPoint.Path, mode) : 0;
            if (error != 0)
            {
                socket.Dispose();
                throw new SerfException($"listen unix {endPoint.Path}: chmod: {Errno.Text(error)}");
            }

            socket.Listen(Backlog);
            return socket;
        }
        catch (SocketException exception)
        {
            socket.Dispose();
            throw new SerfException(SocketText.Listen("unix", endPoint.Path, exception.SocketErrorCode));
        }
    }
}
