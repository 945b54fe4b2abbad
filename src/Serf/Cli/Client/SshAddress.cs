using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cli.Formatting;

namespace Serf.Cli.Client;

/// <summary><c>ssh://[USER@]HOST[:PORT][/SOCKET]</c>. A part that is not given is empty.</summary>
internal sealed class SshAddress
{
    private const string Scheme = "ssh://";
    private const string Form = Scheme + "[USER@]HOST[:PORT][/SOCKET]";

    // A service without root has its program in ~/.local/bin. Every login shell, also fish and csh, passes these
    // quotes on unchanged, but each has its own syntax for PATH.
    private const string Command = "sh -c 'PATH=$PATH:$HOME/.local/bin; exec serf dial-stdio \"$@\"' sh";

    /// <exception cref="RpcClientException">The address is malformed.</exception>
    public SshAddress(string address)
    {
        string rest = address[Scheme.Length..];
        int slash = rest.IndexOf('/', StringComparison.Ordinal);
        string login = slash < 0 ? rest : rest[..slash];
        Socket = slash < 0 || slash == rest.Length - 1 ? "" : rest[slash..];
        int at = login.LastIndexOf('@');
        User = login[..Math.Max(at, 0)];
        string place = login[(at + 1)..];
        int colon = place.EndsWith(']') ? -1 : place.LastIndexOf(':');
        Port = colon < 0 ? "" : place[(colon + 1)..];
        place = colon < 0 ? place : place[..colon];
        bool isBracketed = place is ['[', .., ']'];
        Host = isBracketed ? place[1..^1] : place;

        // The address is not repeated in the error, because it may contain a password.
        string? part = at >= 0 && !IsName(User, "@+") ? "user"
            : !IsName(Host, isBracketed ? ":%" : "") ? "host"
            : colon >= 0 && !IsPort(Port) ? "port"
            : Array.Exists(Socket.ToCharArray(), char.IsControl) ? "socket"
            : null;
        Name = part is null
            ? Scheme + login
            : throw new RpcClientException($"invalid {part} in the address; expected {Form}");
    }

    public string User { get; }

    public string Host { get; }

    public string Port { get; }

    public string Socket { get; }

    /// <summary>The address without the socket, for messages.</summary>
    public string Name { get; }

    public static bool HasScheme(string address) => address.StartsWith(Scheme, StringComparison.Ordinal);

    /// <summary>The arguments of <c>ssh</c> that follow its other options.</summary>
    public List<string> Arguments()
    {
        List<string> words = User.Length > 0 ? ["-l", User] : [];
        words.AddRange(Port.Length > 0 ? ["-p", Port] : []);
        words.AddRange(["--", Host, Command + (Socket.Length > 0 ? " " + ShellWord.Of(Socket) : "")]);
        return words;
    }

    // ssh would take a leading "-" for an option, and passes both names to the shell of a ProxyCommand.
    private static bool IsName(string name, string others) => name is [not '-', ..] && Array.TrueForAll(
        name.ToCharArray(),
        letter => char.IsLetterOrDigit(letter) || letter is '.' or '_' or '-' || others.Contains(letter));

    private static bool IsPort(string text) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ushort port) && port > 0;
}
