namespace Serf.Linux.Runtime;

/// <summary>For whom this process's stdin was made (<c>docs/protocol/commands.md#input-of-a-command</c>).</summary>
internal enum InputOrigin : byte
{
    /// <summary>A shell has connected it to this command, or to the function that runs it.</summary>
    Own,

    /// <summary>A program such as sshd has made it, as for every command that it starts. It may never end.</summary>
    Program,

    /// <summary>It is the stdin of the calling script or program, or a file that somebody else is reading.</summary>
    Inherited,

    /// <summary>It was connected to a part of a script that may be a <c>while read</c> loop.</summary>
    Loop,

    /// <summary>It may be <see cref="Own"/> or not.</summary>
    Unknown,
}
