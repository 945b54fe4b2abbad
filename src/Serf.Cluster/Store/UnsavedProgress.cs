using System.Globalization;

namespace Serf.Cluster.Store;

/// <summary>
/// How far a default store has got while its disk fails (<c>docs/protocol/event-store.md#the-default-store</c>). It is
/// kept in the name of an empty file, because that needs no block of a full disk.
/// </summary>
/// <param name="Time">The highest Lamport time of an event.</param>
/// <param name="End">The position after the last event.</param>
internal readonly record struct UnsavedProgress(ulong Time, ulong End)
{
    public string File => $"{UnsavedLog.File}-{Time}-{End}";

    /// <returns>Null if the directory has no such file.</returns>
    public static UnsavedProgress? Find(IStoreDirectory directory)
    {
        foreach (StoreFile file in directory.List())
        {
            if (file.Name.Split('-') is [UnsavedLog.File, string first, string second]
                && long.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out long time)
                && long.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out long end))
            {
                return new UnsavedProgress((ulong)time, (ulong)end);
            }
        }

        return null;
    }
}
