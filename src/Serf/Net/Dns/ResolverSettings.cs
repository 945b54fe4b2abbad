using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Net;
using System.Text;
using Serf.Linux.Interop;

namespace Serf.Net.Dns;

/// <summary>The sources of the rules for names: by default those of the machine.</summary>
internal sealed record ResolverFiles
{
    /// <summary>Path of the file of <c>resolv.conf(5)</c>.</summary>
    public string Resolver { get; init; } = "/etc/resolv.conf";

    /// <summary>Path of the file of <c>hosts(5)</c>.</summary>
    public string Hosts { get; init; } = "/etc/hosts";

    /// <summary>Returns the value of <c>LOCALDOMAIN</c> or <c>RES_OPTIONS</c>, or null.</summary>
    public Func<string, string?> Variable { get; init; } = Environment.GetEnvironmentVariable;

    /// <summary>Returns the full name of the host. Its domain is the default of the search list.</summary>
    public Func<string> HostName { get; init; } = static () => Libc.HostName(out _);
}

/// <summary>The settings of <c>resolv.conf(5)</c> that matter for questions over TCP.</summary>
internal sealed class ResolverSettings
{
    /// <summary>Bytes that are read from the file that lists the name servers. The rest is ignored.</summary>
    private const int FileSizeMax = 64 * 1024;

    private const ushort DefaultPort = 53;
    private const int ServerCountMax = 3;
    private const int SearchDomainCountMax = 64;
    private const int DotCountMax = 15;
    private const int TimeoutSecondsMax = 30;

    // Domains without dots at their ends; an empty one is the root. Null until something sets the list.
    private string[]? _search;

    // A name with fewer dots is first looked up in the domains of the search list.
    private int _dotCountMin = 1;

    public List<IPEndPoint> Servers { get; } = [];

    /// <summary>The timeout of each step, or null if the file sets none.</summary>
    public TimeSpan? Timeout { get; private set; }

    /// <summary>Whether each lookup starts with a different server.</summary>
    public bool Rotates { get; private set; }

    /// <summary>Whether IPv6 addresses are ignored.</summary>
    public bool IsIPv4Only { get; private set; }

    /// <summary>Reads the file and the environment. An unreadable file is treated as empty.</summary>
    public static ResolverSettings Read(ResolverFiles files)
    {
        string text = "";
        try
        {
            using FileStream file = new(
                files.Resolver, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, 0);
            byte[] bytes = new byte[FileSizeMax];
            int size = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            text = Encoding.UTF8.GetString(bytes, 0, size);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The C library is asked later, and reports the error.
        }

        return Parse(text, files);
    }

    /// <param name="text">The content of <see cref="ResolverFiles.Resolver"/>.</param>
    public static ResolverSettings Parse(string text, ResolverFiles files)
    {
        ResolverSettings settings = new();
        foreach (ReadOnlySpan<char> line in text.AsSpan().EnumerateLines())
        {
            settings.ReadLine(line.Trim().ToString());
        }

        string host = files.HostName();
        int dot = host.IndexOf('.', StringComparison.Ordinal);
        settings._search = files.Variable("LOCALDOMAIN") is { } domains
            ? Domains(domains)
            : settings._search ?? Domains(dot < 0 ? "" : host[(dot + 1)..]);
        settings.ReadOptions(files.Variable("RES_OPTIONS") ?? "");
        return settings;
    }

    /// <summary>The domain of the search list that a candidate has after the name; empty for none.</summary>
    public static string DomainOf(string name, string candidate) =>
        candidate[Math.Min(candidate.Length, name.Length + 1)..];

    /// <summary>
    /// Whether a name does not exist if this candidate does not. That is the name as it was given, if it has
    /// enough dots or is in a domain of the search list. Any domain of the list may complete a shorter one.
    /// </summary>
    public bool Decides(string name, string candidate)
    {
        string whole = name.TrimEnd('.') + ".";
        bool isWhole = name.EndsWith('.') || name.AsSpan().Count('.') >= _dotCountMin
            || Array.Exists(_search!, domain => domain.Length > 0
                && whole.EndsWith($".{domain}.", StringComparison.OrdinalIgnoreCase));
        return isWhole == (candidate == whole);
    }

    /// <summary>The absolute names that a name may expand to, in the order in which they are tried.</summary>
    /// <param name="name">A name that ends with a dot is not expanded.</param>
    public IReadOnlyList<string> Candidates(string name)
    {
        if (name.EndsWith('.'))
        {
            return [name];
        }

        string whole = name + ".";
        List<string> candidates = name.AsSpan().Count('.') >= _dotCountMin ? [whole] : [];
        foreach (string domain in (string[])[.. _search!, ""])
        {
            string candidate = domain.Length == 0 ? whole : $"{whole}{domain}.";
            if (!candidates.Contains(candidate))
            {
                candidates.Add(candidate);
            }
        }

        return candidates;
    }

    private static string[] Words(string text) => text.Split(
        (char[])[' ', '\t'], StringSplitOptions.RemoveEmptyEntries);

    private static string[] Domains(string text)
    {
        string[] words = Words(text);
        Array.Resize(ref words, Math.Min(words.Length, SearchDomainCountMax));
        return Array.ConvertAll(words, domain => domain.Trim('.'));
    }

    private static int Number(string text, int max) =>
        uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint number) && number < max
            ? (int)number
            : max;

    // Comment lines begin with another word and fall through.
    private void ReadLine(string line)
    {
        int space = line.AsSpan().IndexOfAny(' ', '\t');
        string value = space < 0 ? "" : line[space..];
        switch (space < 0 ? "" : line[..space])
        {
            case "nameserver":
                string[] words = Words(value.Split('#', ';')[0]);
                if (words.Length > 0 && Servers.Count < ServerCountMax
                    && IPEndPoint.TryParse(words[0], out IPEndPoint? server))
                {
                    // The original allows a port.
                    server.Port = server.Port == 0 ? DefaultPort : server.Port;
                    Servers.Add(server);
                }

                break;
            case "search":
                // The last line with domains wins.
                _search = Domains(value);
                break;
            case "domain":
                _search = Domains(Words(value)[0]);
                break;
            case "options":
                ReadOptions(value);
                break;
        }
    }

    private void ReadOptions(string value)
    {
        foreach (string word in Words(value))
        {
            int colon = word.IndexOf(':', StringComparison.Ordinal);
            string number = word[(colon + 1)..];
            switch (colon < 0 ? word : word[..colon])
            {
                case "ndots":
                    _dotCountMin = Number(number, DotCountMax);
                    break;
                case "timeout":
                    Timeout = TimeSpan.FromSeconds(Math.Max(1, Number(number, TimeoutSecondsMax)));
                    break;
                case "rotate":
                    Rotates = true;
                    break;
                case "no-aaaa":
                    IsIPv4Only = true;
                    break;
            }
        }
    }
}
