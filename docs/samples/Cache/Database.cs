namespace Cache;

/// <summary>Stands in for the database that all instances share: a directory with one file for each item.</summary>
internal sealed class Database(string directory)
{
    private readonly string _directory = Directory.CreateDirectory(directory).FullName;

    public static bool IsKey(string key) => key.Length is > 0 and <= 100 && key.All(char.IsAsciiLetterOrDigit);

    public async Task<string?> ReadAsync(string key, CancellationToken cancel)
    {
        string path = Path.Combine(_directory, key);
        return File.Exists(path) ? await File.ReadAllTextAsync(path, cancel) : null;
    }

    public async Task WriteAsync(string key, Stream value)
    {
        string temporary = Path.Combine(_directory, $".{Guid.NewGuid():N}");
        try
        {
            await using (FileStream file = File.Create(temporary))
            {
                await value.CopyToAsync(file);
            }

            File.Move(temporary, Path.Combine(_directory, key), overwrite: true);
        }
        finally
        {
            File.Delete(temporary);
        }
    }
}
