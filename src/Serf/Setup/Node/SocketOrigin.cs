namespace Serf.Setup.Node;

/// <summary>Who has chosen the path of an agent's socket.</summary>
internal enum SocketOrigin : byte
{
    /// <summary>There is no socket.</summary>
    None,

    /// <summary><c>serf init</c> or <c>serf join TOKEN</c>.</summary>
    Setup,

    /// <summary>A flag, a variable or a file of the operator.</summary>
    Operator,

    /// <summary>This user may neither look into the configuration directory nor open the socket.</summary>
    Unknown,
}
