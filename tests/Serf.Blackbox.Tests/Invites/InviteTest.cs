using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Invites;

/// <summary>A test whose nodes are set up with `init`, `invite` and `join`.</summary>
public abstract class InviteTest : BlackboxTest
{
    /// <param name="name">The node's name.</param>
    /// <param name="folder">The name of its directory, if another machine has the same name.</param>
    protected Machine Blank(string name, string? folder = null) =>
        Keep(new Machine(name, PathOf(folder ?? name), NextAddress()));

    /// <summary>The first node of a new cluster, running.</summary>
    protected Machine First()
    {
        Machine machine = Blank("web1");
        Machine.Succeed(machine.Init());
        return machine.Start();
    }

    /// <summary>A further node, running and known to its inviter.</summary>
    protected Machine Add(string name, Machine inviter, string? token = null)
    {
        Machine machine = Blank(name);
        Machine.Succeed(machine.Join(token ?? inviter.Invite()));
        machine.Start();
        inviter.Run("wait", $"-name={name}");
        return machine;
    }
}
