using System.Collections.Generic;

namespace Serf.Native.Client;

/// <summary>
/// The events that have succeeded in a handler's last batch. An agent that was lost during the batch repeats them,
/// which the handler need not see. One batch at a time uses this.
/// </summary>
internal sealed class HandledEvents
{
    private readonly List<string> _ids = [];
    private bool _isRepeating;

    public void Add(string id) => _ids.Add(id);

    /// <summary>Call this for the first event of each batch.</summary>
    public bool IsRepeated(string id, int attempt, bool isFirstOfConnection)
    {
        // The ID alone does not tell: an agent that has lost its store may give it to a new event.
        bool isExpected = isFirstOfConnection ? attempt > 1 : _isRepeating && attempt == 1;
        _isRepeating = isExpected && _ids.Contains(id);
        if (!_isRepeating)
        {
            _ids.Clear();
        }

        return _isRepeating;
    }
}
