using System;
using System.Threading;
using Serf.Agent.Files;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Wire.Crypto;

namespace Serf.Agent.Keys;

/// <summary>Saves the keys after each change, without making the node thread wait for the disk.</summary>
/// <param name="write">Writes the text of the file on another thread. Returns null, or the error.</param>
/// <param name="post">Runs an action on the node thread.</param>
internal sealed class KeyringWriter(Func<string, string?> write, Action<Action<Instant>> post)
{
    /// <summary>Changes that wait for the file: many more than an operator makes.</summary>
    public const int WaitingCountMax = 64;

    private readonly DiskWorker _disk = new("keyring");

    // Each write takes the latest keys, so a change beyond the limit still reaches the file.
    private volatile string _text = "";
    private int _waitingCount;

    /// <summary>Node thread.</summary>
    /// <param name="onSaved">Receives null or the error, on the node thread.</param>
    public void Save(Keyring keyring, Action<string?, Instant> onSaved, Instant now)
    {
        _text = KeyringText.Of(keyring);
        if (Interlocked.Increment(ref _waitingCount) > WaitingCountMax)
        {
            Interlocked.Decrement(ref _waitingCount);
            onSaved("Failed to write keyring file: too many changes wait for the disk", now);
            return;
        }

        _disk.Run(() =>
        {
            Interlocked.Decrement(ref _waitingCount);
            string? error = write(_text);
            post(end => onSaved(error, end));
        });
    }

    /// <summary>
    /// Waits for the last write, however long it takes: a node that restarts without a key may be locked out. Any
    /// thread but the node's.
    /// </summary>
    public void Finish() => _disk.Finish(Timeout.Infinite);
}
