using System.IO;
using Microsoft.Win32.SafeHandles;
using Serf.Linux.Interop;
using Xunit;

namespace Serf.Tests.Linux;

public sealed class DeletedFileTests
{
    [Fact]
    public void An_open_file_counts_as_deleted_once_it_has_no_name()
    {
        string path = Path.GetTempFileName();
        using SafeFileHandle file = File.OpenHandle(path);
        int descriptor = (int)file.DangerousGetHandle();

        bool wasDeleted = Libc.IsDeleted(descriptor);
        File.Delete(path);

        Assert.Equal((false, true), (wasDeleted, Libc.IsDeleted(descriptor)));
    }
}
