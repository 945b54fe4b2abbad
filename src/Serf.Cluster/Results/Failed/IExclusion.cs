namespace Serf.Cluster.Results.Failed;

/// <summary>A host with several threads lets one of them at a time use an object. A thread may enter again.</summary>
internal interface IExclusion
{
    void Enter();

    void Exit();
}

/// <summary>Holds an <see cref="IExclusion"/> until its disposal.</summary>
internal readonly ref struct ExclusiveUse
{
    private readonly IExclusion? _exclusion;

    /// <param name="exclusion">Null on a host with one thread.</param>
    public ExclusiveUse(IExclusion? exclusion)
    {
        _exclusion = exclusion;
        exclusion?.Enter();
    }

    public void Dispose() => _exclusion?.Exit();
}
