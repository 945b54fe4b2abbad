using System.Collections.Generic;

namespace Serf.Deploys.Rollouts;

/// <summary>Takes the steps of a planner one by one, with the <see cref="NestedSteps"/> in their place.</summary>
internal sealed class StepSequence(IEnumerable<RolloutStep> steps)
{
    private readonly Stack<IEnumerator<RolloutStep>> _open = new([steps.GetEnumerator()]);

    /// <returns>Null after the last one.</returns>
    public RolloutStep? Next()
    {
        while (_open.TryPeek(out IEnumerator<RolloutStep>? inner))
        {
            if (!inner.MoveNext())
            {
                // That code may have called End.
                _open.TryPop(out _);
            }
            else if (inner.Current is NestedSteps nested)
            {
                _open.Push(nested.Steps.GetEnumerator());
            }
            else
            {
                return inner.Current;
            }
        }

        return null;
    }

    /// <summary>Drops all steps that remain. The caller must yield no further one.</summary>
    public void End() => _open.Clear();
}
