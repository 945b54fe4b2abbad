namespace Serf.Linux.Runtime;

/// <summary>What a descriptor such as stdin has to offer.</summary>
internal enum InputState : byte
{
    /// <summary>A terminal or another device, or the end of the input.</summary>
    None,

    /// <summary>A pipe or a socket that is open and empty.</summary>
    Idle,

    /// <summary>A pipe or a socket that holds bytes, and may get more.</summary>
    Unfinished,

    /// <summary>A file, or a pipe or a socket that holds bytes and has no writer left.</summary>
    Complete,
}
