namespace Serf.Simulation.Agents;

/// <summary>An event as its workload has planned it. No other one has the same name and payload.</summary>
internal interface ISentEvent
{
    string Name { get; }

    byte[] Payload { get; }

    /// <summary>Whether its target includes the machine.</summary>
    bool IsFor(Machine machine);

    /// <summary>Whether the client has given a selected machine a reason not to run it.</summary>
    bool IsRefusedBy(Machine machine) => false;
}
