using System;
using System.IO;
using Serf.Agent.State;
using Serf.Formats.Text;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Agent.State;

public sealed class ChangedTagsFileTests : IDisposable
{
    private const string Version1 = """
        {
          "configured:old": "1",
          "configured:role": "web",
          "current:drain": "",
          "current:role": "canary",
          "version": "1"
        }
        """;

    private static readonly Tags _configured = TagsFile.Decode("""{"old":"1","role":"web","zone":"a"}"""u8.ToArray());
    private static readonly Tags _changed = TagsFile.Decode("""{"drain":"","role":"canary","zone":"a"}"""u8.ToArray());

    private readonly string _root = Directory.CreateTempSubdirectory().FullName;

    private string FilePath => Path.Join(_root, "snapshot.tags");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Version_1_is_read()
    {
        File.WriteAllText(FilePath, Version1);

        Tags tags = new ChangedTagsFile(FilePath).Load(_configured, new WarningLog());

        Assert.Equal(TagsFile.Text(_changed), TagsFile.Text(tags));
    }

    [Fact]
    public void Only_changes_are_written()
    {
        ChangedTagsFile file = new(FilePath);
        Assert.Null(file.Save(_configured, _configured));
        Assert.False(File.Exists(FilePath));

        Assert.Null(file.Save(_configured, _changed));
        Assert.Equal(Version1, File.ReadAllText(FilePath));
    }

    [Theory]
    [InlineData("""{"version":"2"}""")]
    [InlineData("""{"version":""")]
    [InlineData("")]
    public void A_damaged_or_later_file_is_refused(string text)
    {
        File.WriteAllText(FilePath, text);

        Assert.Throws<SerfException>(() => new ChangedTagsFile(FilePath).Load(_configured, new WarningLog()));
    }
}
