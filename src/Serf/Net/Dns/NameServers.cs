using System;
using System.Collections.Generic;
using System.Net;
using System.Threading;
using Serf.Primitives;

namespace Serf.Net.Dns;

/// <summary>
/// Asks the name servers of the system over TCP. The addresses of a large cluster do not fit into a datagram,
/// and some servers then leave out addresses without warning.
/// </summary>
/// <remarks>
/// One object serves all names of one join. It remembers servers that have failed, so that they cost the join
/// their timeouts only once. A server that answers for some names only has not failed.
/// </remarks>
/// <param name="files">Read again for each name.</param>
/// <param name="stepLimit">The timeout for each of dialing and reading, unless the resolver file sets
/// another.</param>
/// <param name="silent">Domains of the search list for which no server has answered in time. Until one
/// answers, they have a shorter timeout: otherwise each join would wait for them. The caller keeps it for all
/// joins, including concurrent joins.</param>
/// <param name="stop">Aborts a lookup within a fraction of a second.</param>
internal sealed class NameServers(
    ResolverFiles files, TimeSpan stepLimit, HashSet<string> silent, CancellationToken stop)
{
    // The fraction of the answer timeout that applies to a silent domain.
    private const int SilentShare = 10;

    private static int _turn;

    private readonly HashSet<IPEndPoint> _failed = [];
    private readonly HashSet<IPEndPoint> _answering = [];

    // For the current name: servers that have timed out, and domains with and without an answer.
    private readonly HashSet<IPEndPoint> _suspects = [];
    private readonly HashSet<string> _answered = [];
    private readonly HashSet<string> _unanswered = [];
    private readonly uint _first = (uint)Interlocked.Increment(ref _turn);

    /// <summary>
    /// Whether a server has said that the last name has no address, or does not exist. In other domains of
    /// the search list the lookup may have timed out.
    /// </summary>
    public bool IsDenied { get; private set; }

    /// <summary>Finds all addresses of the first existing name that the given name may expand to.</summary>
    /// <param name="port">The port to use for every address.</param>
    /// <returns>Null, or why there are no addresses.</returns>
    public string? LookUp(string name, ushort port, out List<NodeAddress> found)
    {
        found = [];
        IsDenied = false;
        ResolverSettings settings = ResolverSettings.Read(files);
        if (settings.Servers.Count == 0)
        {
            return $"no name server in {files.Resolver}";
        }

        string? error = null;
        byte[] query = new byte[DnsMessage.QuerySizeMax];
        foreach (string candidate in settings.Candidates(name))
        {
            if (DnsMessage.WriteQuery(query, 0, candidate, DnsMessage.TypeA) == 0)
            {
                continue;
            }

            // One dead domain in the search list must not hide the remaining domains. The C library tries
            // them, too.
            string domain = ResolverSettings.DomainOf(name, candidate);
            bool isDenied = IsUnknown(settings, candidate, domain, port, found, ref error);
            if (found.Count > 0)
            {
                break;
            }

            IsDenied |= isDenied && settings.Decides(name, candidate);
        }

        EndName();
        return found.Count > 0 ? null : error ?? "it is not a valid DNS name";
    }

    /// <summary>Asks the servers in turn until one knows the addresses, or that there are none.</summary>
    /// <param name="error">Keeps the first error.</param>
    private bool IsUnknown(
        ResolverSettings settings,
        string name,
        string domain,
        ushort port,
        List<NodeAddress> found,
        ref string? error)
    {
        TimeSpan limit = settings.Timeout ?? stepLimit;
        TimeSpan answerLimit;
        lock (silent)
        {
            answerLimit = limit / (silent.Contains(domain) ? SilentShare : 1);
        }

        uint first = settings.Rotates ? _first : 0;
        for (int index = 0; index < settings.Servers.Count && !stop.IsCancellationRequested; index++)
        {
            IPEndPoint server = settings.Servers[(int)((first + index) % settings.Servers.Count)];
            if (_failed.Contains(server))
            {
                continue;
            }

            DnsExchange exchange = new(server, limit, answerLimit, stop);
            string verdict = exchange.LookUp(name, port, settings.IsIPv4Only, found);
            error ??= verdict;
            Record(server, domain, exchange);
            if (found.Count > 0 || exchange.IsDenied)
            {
                return exchange.IsDenied;
            }
        }

        error ??= "the name server failed earlier";
        return false;
    }

    private void Record(IPEndPoint server, string domain, DnsExchange exchange)
    {
        if (exchange.HasAnswer)
        {
            _answering.Add(server);
            _answered.Add(domain);
            return;
        }

        // After two questions without an answer the server is at fault, not the domain.
        if (!exchange.HasTimedOut || (!_answering.Contains(server) && !_suspects.Add(server)))
        {
            _failed.Add(server);
        }

        // The unexpanded name always has the full timeout.
        if (exchange.HasTimedOut && domain.Length > 0)
        {
            _unanswered.Add(domain);
        }
    }

    private void EndName()
    {
        _suspects.ExceptWith(_answering);
        _failed.UnionWith(_suspects);
        lock (silent)
        {
            silent.UnionWith(_answering.Count > 0 ? _unanswered : []);
            silent.ExceptWith(_answered);
        }

        _suspects.Clear();
        _answered.Clear();
        _unanswered.Clear();
    }
}
