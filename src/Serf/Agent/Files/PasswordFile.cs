using Serf.Formats.Text;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Files;

/// <summary>Reads <c>/etc/passwd</c>. The static C library cannot load the modules for other user databases.</summary>
internal static class PasswordFile
{
    private const int FileSizeMax = 16 * 1024 * 1024;

    /// <param name="user">The number of the user.</param>
    /// <returns>Null if the file names no home directory.</returns>
    public static string? HomeOf(string user)
    {
        try
        {
            return HomeIn(ByteText.FromBytes(TextFile.ReadBytes("/etc/passwd", "", FileSizeMax)), user);
        }
        catch (SerfException)
        {
            return null;
        }
    }

    /// <inheritdoc cref="HomeOf"/>
    internal static string? HomeIn(string file, string user)
    {
        foreach (string line in file.Split('\n'))
        {
            if (line.Split(':') is [_, _, string number, _, _, string home, _] && number == user)
            {
                return home.StartsWith('/') ? home : null;
            }
        }

        return null;
    }
}
