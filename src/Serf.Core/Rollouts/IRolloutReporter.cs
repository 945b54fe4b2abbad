using System.Collections.Generic;

namespace Serf.Rollouts;

/// <summary>Shows the user what a planner does. Texts may contain what members have sent.</summary>
internal interface IProgressReporter
{
    void Progress(string text);

    void Hint(string text);
}

/// <summary>Shows the user what <see cref="RolloutPlanner"/> finds out about nodes.</summary>
internal interface IRolloutReporter : IProgressReporter
{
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
