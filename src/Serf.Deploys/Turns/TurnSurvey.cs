using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Deploys.Turns;

/// <summary>The claims of all nodes, as one observer knows them from its rounds of questions.</summary>
internal sealed class TurnSurvey
{
    private readonly List<(TurnClaim Claim, Instant Until)> _claims = [];
    private Dictionary<string, TurnAnswer> _arriving = [];
    private Dictionary<string, TurnAnswer> _answers = [];

    /// <summary>Clients in their order, and then servers by name.</summary>
    public List<TurnClaim> Claims =>
    [
        .. _claims.Select(static one => one.Claim)
            .OrderBy(static claim => (claim.IsOfServer, claim.Stage == TurnStage.Waiting, claim.Order.Time))
            .ThenBy(static claim => claim.Node, StringComparer.Ordinal),
    ];

    /// <summary>The nodes that a round asks; null for all.</summary>
    public HashSet<string>? Scope { get; set; }

    public bool Asks(string node) => Scope?.Contains(node) != false;

    /// <returns>Null if the node has not answered in the last round.</returns>
    public TurnAnswer? AnswerOf(string node) => _answers.GetValueOrDefault(node);

    public void Take(string node, IReadOnlyList<HandlerResult> results)
    {
        if (TurnAnswer.In(node, results) is { } answer)
        {
            _arriving[node] = answer;
        }
    }

    /// <summary>The claims of a node that has not answered stand for a time: it may be slow, or reboot.</summary>
    public void EndRound(Instant now)
    {
        (_answers, _arriving) = (_arriving, []);
        _claims.RemoveAll(one => one.Until <= now || _answers.ContainsKey(one.Claim.Node));
        foreach (TurnClaim claim in _answers.Values.SelectMany(static answer => answer.Claims))
        {
            _claims.Add((claim, now + TurnClaim.Lease + claim.ReturnTime));
        }
    }
}
