using Serf.Cluster;

namespace Serf.Once;

internal interface IOnceHost : ISerfEffects
{
    VoteStore? Votes => null;

    OnceResults? OnceResults => null;

    IDataIdentity? ISerfEffects.Identity => Votes;
}

internal static class OnceHosts
{
    extension(ISerfEffects effects)
    {
        public VoteStore? Votes => (effects as IOnceHost)?.Votes;

        public OnceResults? OnceResults => (effects as IOnceHost)?.OnceResults;
    }
}
