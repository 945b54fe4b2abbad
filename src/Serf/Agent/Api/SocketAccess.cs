using System;
using System.Globalization;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Api;

/// <summary>The settings for the mode and the group of a client socket's file.</summary>
internal static class SocketAccess
{
    private const int Octal = 8;
    private const int GroupFileSizeMax = 16 * 1024 * 1024;

    // The modes 0660, 0020, 0010, 0002 and 0001.
    private const uint OwnerAndGroup = 0x1B0;
    private const uint GroupWrites = 0x10;
    private const uint GroupEnters = 0x8;
    private const uint OthersWrite = 0x2;
    private const uint OthersEnter = 0x1;

    /// <exception cref="SerfException">The text is no mode.</exception>
    public static uint ModeOf(AgentOptions options, TextSetting setting)
    {
        string text = options.Get(setting);
        bool isMode = text.Length is 3 or 4 && !text.AsSpan().ContainsAnyExceptInRange('0', '7')
            && (text.Length == 3 || text[0] == '0');
        return isMode
            ? Convert.ToUInt32(text, Octal)
            : throw setting.Reject(GoText.Quote(text) + " is not a file mode such as 0660");
    }

    /// <inheritdoc cref="ModeOf"/>
    public static uint RpcMode(AgentOptions options) =>
        options.Get(Settings.RpcMode).Length > 0 ? ModeOf(options, Settings.RpcMode)
        : options.Get(Settings.RpcGroup).Length > 0 ? OwnerAndGroup
        : UnixListener.OwnerOnly;

    /// <summary>Whether only the owner and root can connect to a socket file with this mode.</summary>
    public static bool IsOwnerOnly(uint mode) => (mode & (GroupWrites | OthersWrite)) == 0;

    /// <summary>Whether every user of this host can connect to the RPC port now. A reload can change that.</summary>
    public static bool IsRpcOpenToAll(AgentOptions options)
    {
        string address = options.Get(Settings.RpcAddress);
        if (!UnixEndPoint.HasScheme(address))
        {
            return true;
        }

        string path = UnixEndPoint.WithoutScheme(address);
        return Libc.TryStat(path, out FileStat socket) && (socket.Permissions & OthersWrite) != 0
            && SecretFile.IsReachableByAll(path, socket);
    }

    /// <summary>Reads <c>/etc/group</c>. The static C library cannot load the modules for other databases.</summary>
    /// <returns><see cref="Libc.KeepOwner"/> for none.</returns>
    /// <exception cref="SerfException">There is no such group.</exception>
    public static uint RpcGroup(AgentOptions options)
    {
        string name = options.Get(Settings.RpcGroup);
        if (name.Length == 0)
        {
            return Libc.KeepOwner;
        }

        if (TryParseGroup(name, out uint group))
        {
            return group;
        }

        byte[] file = Libc.CheckAccess("/etc/group") == 0 ? TextFile.ReadBytes("/etc/group", "", GroupFileSizeMax) : [];
        foreach (string line in ByteText.FromBytes(file).Split('\n'))
        {
            if (line.Split(':') is [string found, _, string number, _] && found == name
                && TryParseGroup(number, out group))
            {
                return group;
            }
        }

        throw Settings.RpcGroup.Reject(
            "rpc_group " + GoText.Quote(name) + " is not in /etc/group: create the group, or give its number");
    }

    /// <returns>Null, or why the RPC socket is open to more or fewer users than its settings suggest.</returns>
    /// <exception cref="SerfException">A setting is wrong.</exception>
    public static string? RpcWarning(AgentOptions options)
    {
        (uint mode, uint group) = (RpcMode(options), RpcGroup(options));
        string address = options.Get(Settings.RpcAddress);
        if (mode == UnixListener.OwnerOnly && group == Libc.KeepOwner)
        {
            return null;
        }

        if (!UnixEndPoint.HasScheme(address))
        {
            return "rpc_group and rpc_mode have no effect, because rpc_addr is not a Unix socket";
        }

        if ((mode & OthersWrite) != 0 && !options.Config.Has(Settings.RpcAuth))
        {
            return "Every user on this machine can control this agent: set a token (rpc_auth), or use rpc_group";
        }

        if ((mode & GroupWrites) == 0)
        {
            return group == Libc.KeepOwner ? null : "rpc_group cannot connect, because rpc_mode does not let it write";
        }

        string directory = Path.GetDirectoryName(Path.GetFullPath(UnixEndPoint.WithoutScheme(address))) ?? "/";
        bool isOpen = !Libc.TryStat(directory, out FileStat stat) || (stat.Permissions
            & (group == stat.Group || group == Libc.KeepOwner ? GroupEnters : OthersEnter)) != 0;
        return isOpen ? null
            : "The group of the RPC socket cannot enter " + directory + ": set rpc_addr to a directory that it can";
    }

    private static bool TryParseGroup(string text, out uint group) =>
        uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out group) && group != Libc.KeepOwner;
}
