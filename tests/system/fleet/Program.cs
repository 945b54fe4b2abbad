using Serf.Native;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddSerf(builder.Configuration.GetSection("Serf")).AddJobHandler<MailHandler>("myapp.mail");

WebApplication app = builder.Build();
app.MapGet("/", () => File.ReadAllText(Path.Join(AppContext.BaseDirectory, "version")));
app.MapGet("/send/{queue}", async (string queue, ISerfCluster cluster) =>
{
    try
    {
        JobResult result = await cluster.WaitForJobAsync(await cluster.SendJobAsync(queue, "letter"));
        return $"{result.Status}: {result.Output ?? result.Failure}";
    }
    catch (ClusterException exception)
    {
        return $"{exception.Error}: {exception.Message}";
    }
});
app.Run();

sealed class MailHandler : IClusterJobHandler
{
    public ValueTask HandleAsync(ClusterJob job, CancellationToken cancel)
    {
        job.Output = $"{job.Text} from {job.Signer}, {(Environment.IsPrivilegedProcess ? "as root" : "not as root")}";
        return default;
    }
}
