namespace Serf.Cluster;

/// <summary>What a user event means for this node. Only <see cref="Delivery.EventDispatcher"/> decides that.</summary>
internal enum DeliveryKind : byte
{
    /// <summary>The dispatcher has not seen this copy of the event, such as a job from another node.</summary>
    Undecided,

    /// <summary>The target selects other nodes. The history has the event, and nothing runs.</summary>
    NotSelected,

    /// <summary>Nothing may run. Each handler that matches, or the command, ends with the reason.</summary>
    Refused,

    /// <summary>The node fetches the files for a later event or command, and starts no program.</summary>
    Prefetch,

    /// <summary>The handlers that match run.</summary>
    Handlers,

    /// <summary>The payload is a command of <c>serf run</c>, which starts now or never.</summary>
    Command,
}
