namespace Serf.Deploys.Formats;

/// <summary>
/// The <c>-before</c> of a deploy. It travels as a plain command whose text first sets the deploy's variables, and
/// the record of its run has only that text. The dashboard reads it in the same way.
/// </summary>
/// <param name="Title"><c>migration for app v2</c>. Both words keep their quotes, so nothing that runs is lost.</param>
/// <param name="Command">As the user has given it.</param>
internal sealed record Migration(string Title, string Command)
{
    /// <returns>Null for any other command.</returns>
    public static Migration? In(string command)
    {
        if (command.Split(' ', 4) is not ["export", { } first, [.. { } second, ';'], { } rest])
        {
            return null;
        }

        return (first.Split('=', 2), second.Split('=', 2)) is
            (["SERF_DEPLOY_NAME", { } name], ["SERF_DEPLOY_VERSION", { } version])
            ? new($"migration for {name} {version}", rest)
            : null;
    }

    /// <returns>The title and the command of a migration, and any other command unchanged.</returns>
    public static string Shown(string command) =>
        In(command) is { } found ? $"{found.Title}: {found.Command}" : command;
}
