using System;
using System.Diagnostics;
using System.IO;
using System.Threading;

namespace Serf.Tests.Agent.Handlers;

/// <summary>The end of a directory that event handlers write to.</summary>
internal static class HandlerFolder
{
    private static readonly TimeSpan _limit = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Deletes the directory with all that is in it. Handlers outlive their agent, so one may add a file while the
    /// directory is emptied: it is then emptied again. Once it is gone, no handler can write there any more.
    /// </summary>
    /// <exception cref="IOException">Files are still being added after 20 seconds.</exception>
    public static void Delete(string folder)
    {
        Stopwatch watch = Stopwatch.StartNew();
        while (Directory.Exists(folder))
        {
            try
            {
                Directory.Delete(folder, recursive: true);
            }
            catch (IOException) when (watch.Elapsed < _limit)
            {
                Thread.Sleep(5);
            }
        }
    }
}
