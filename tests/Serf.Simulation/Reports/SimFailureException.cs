using System;

namespace Serf.Simulation.Reports;

/// <summary>Something happened that must not happen.</summary>
internal sealed class SimFailureException(string reason) : Exception(reason);
