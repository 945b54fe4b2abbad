using System;
using System.Diagnostics;
using System.IO;
using System.Net.Http;
using System.Threading.Tasks;

namespace Serf.Library.Tests.Hosting;

/// <summary>A web sample on a random address in 127.10.0.0/16, which no other tests use.</summary>
internal sealed class SampleProcess : IDisposable
{
    private readonly Process _process;
    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false });

    public SampleProcess(string project, string name, string join, params string[] arguments)
    {
        string ip = $"127.10.{Random.Shared.Next(256)}.{Random.Shared.Next(1, 255)}";
        _client.BaseAddress = new Uri($"http://{ip}:18080");
        _process = Start(
            project,
            [
                $"--urls={_client.BaseAddress}", $"--Serf:Name={name}", $"--Serf:Bind={ip}:0", $"--Serf:Join={join}",
                "--Logging:LogLevel:Default=None", .. arguments,
            ]);
    }

    /// <summary>Starts the build of a project that has the same configuration as these tests.</summary>
    public static Process Start(string project, params string[] arguments)
    {
        DirectoryInfo own = new(AppContext.BaseDirectory);
        string folder = Path.Combine(own.Parent!.Parent!.FullName, project, own.Name);
        return Process.Start(new ProcessStartInfo("dotnet", [Path.Combine(folder, project + ".dll"), .. arguments])
        {
            RedirectStandardOutput = true,
            WorkingDirectory = folder,
        })!;
    }

    /// <returns>Null after any failure.</returns>
    public async Task<string?> GetAsync(string path)
    {
        try
        {
            return await _client.GetStringAsync(path);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    public async Task PutAsync(string path, string value)
    {
        using StringContent content = new(value);
        using HttpResponseMessage response = await _client.PutAsync(path, content);
        response.EnsureSuccessStatusCode();
    }

    public Task UntilAsync(string path, string value) =>
        TestHost.UntilAsync(async () => await GetAsync(path) == value, $"{value} at {path}");

    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
        _client.Dispose();
    }
}
