using Serf.Cluster.Results.Output;

namespace Serf.Cluster.Results;

internal interface IResultHost : ISerfEffects
{
    IHandlerResultStore? Runs => null;

    IOutputStore? Outputs => null;
}

internal static class ResultHosts
{
    extension(ISerfEffects effects)
    {
        public IHandlerResultStore? Runs => (effects as IResultHost)?.Runs;

        public IOutputStore? Outputs => (effects as IResultHost)?.Outputs;
    }
}
