using System;

namespace Serf.Deploys.Rollouts;

/// <summary>The rollout cannot start. Nothing was sent.</summary>
/// <param name="isOutdated">It cannot be resumed, but could start again from its first node.</param>
internal sealed class RolloutRefusedException(string text, bool isOutdated = false) : Exception(text)
{
    public bool IsOutdated => isOutdated;

    /// <summary>The version that the user of a rollback may have meant; null for none.</summary>
    public string? EarlierVersion { get; init; }
}
