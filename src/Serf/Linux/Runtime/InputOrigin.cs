namespace Serf.Linux.Runtime;

/// <summary>For whom this process's stdin was made (<c>docs/protocol/commands.md#input-of-a-command</c>).</summary>
internal enum InputOrigin : byte
{
    /// <summary>It is an unread file, or a pipeline or a redirection into this command or its function.</summary>
    Own,

    /// <summary>A program such as sshd has made it, as for every command that it starts. It may never end.</summary>
    Program,

    /// <summary>Such a program has made it for the calling script, which has passed it on.</summary>
    Inherited,

    /// <summary>A producer writes it into the calling script, which has no <c>read</c> of its own.</summary>
    Piped,

    /// <summary>A caller may be reading it too, as a loop does, and it may never end.</summary>
    Shared,

    /// <summary>It is the rest of the calling script, or of a loop's list.</summary>
    Caller,

    /// <summary>It may be <see cref="Own"/> or not.</summary>
    Unknown,
}
