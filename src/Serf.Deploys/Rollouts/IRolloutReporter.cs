using System.Collections.Generic;
using Serf.Cluster.Members;

namespace Serf.Deploys.Rollouts;

/// <summary>Shows the user what a planner does. Texts may contain what members have sent.</summary>
internal interface IProgressReporter
{
    void Progress(string text);

    void Hint(string text);

    /// <summary>Progress that belongs in a log, and that a short view may leave out.</summary>
    void Detail(string text) => Progress(text);

    /// <summary>What the planner waits for now. A view may show it in place of the last such text.</summary>
    void Waiting(string text) => Progress(text);
}

/// <summary>Shows the user what <see cref="RolloutPlanner"/> finds out about nodes.</summary>
internal interface IRolloutReporter : IProgressReporter
{
    /// <summary>These members are to get batches, and nothing is sent yet.</summary>
    void Planned(List<RpcMember> members, int batchSize)
    {
    }

    /// <summary>These members are about to get their batch.</summary>
    void BatchBegins(List<RpcMember> members, int number, int count)
    {
    }

    /// <summary>The rollout is about to be refused because of these nodes.</summary>
    /// <param name="hasRemedy">Another <c>-expect</c> would allow it.</param>
    void Missing(List<string> nodes, bool hasRemedy);

    /// <summary>The node has the version of a rollback, and gets no batch. The outcome has its success.</summary>
    void Unchanged(string node);

    /// <summary>The node has started anew. Output that went with its earlier agent is no loss.</summary>
    void Returned(string node);

    /// <summary>The wait for the node's return and check is over, and the outcome has its report.</summary>
    /// <param name="isCutOff">The exit code of its run is unknown.</param>
    void Checked(string node, bool isCutOff);
}
