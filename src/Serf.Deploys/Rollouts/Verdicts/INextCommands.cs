namespace Serf.Deploys.Rollouts.Verdicts;

/// <summary>Writes the commands that a verdict names. Their arguments come from <see cref="Quote"/>.</summary>
internal interface INextCommands
{
    /// <returns>The word, ready for a shell.</returns>
    string Quote(string word);

    /// <returns>The <c>-tag</c> that gives this filter.</returns>
    string TagFlag(string tag, string filter);

    string Deploy(string arguments);

    string Rollback(string arguments);

    /// <summary>The rollback that has just failed. It must expect the same nodes again.</summary>
    string SameRollback(string arguments);

    string Kept(string name);

    string History(string id);
}
