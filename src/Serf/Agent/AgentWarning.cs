namespace Serf.Agent;

/// <summary>A warning about the configuration.</summary>
/// <param name="Title">The words before the text in the output.</param>
internal sealed record AgentWarning(string Text, string Title = "Warning")
{
    public string Line => $"{Title}: {Text}";
}
