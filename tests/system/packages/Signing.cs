using Serf.Native;

// The arguments are the agent's RPC address, its gossip address, and the file of a key that it lists.
await using ISerfCluster client = await SerfCluster.ConnectAsync(new() { Address = args[0], SigningKeyFile = args[2] });
await using IAsyncDisposable worker = await client.HandleJobsAsync("mail", (job, _) =>
{
    job.Output = job.Signer;
    return default;
});
JobResult result = await client.WaitForJobAsync(await client.SendJobAsync("mail", "letter"));
Console.WriteLine($"job: {result.Output ?? result.Failure}");

await using ISerfCluster node =
    await SerfCluster.StartAsync(new() { Bind = "127.0.0.1:0", Join = { args[1] }, SigningKeyFile = args[2] });
await foreach (QueryReply reply in node.QueryAsync("signer", options: new() { Nodes = { client.Name } }))
{
    Console.Write($"query: {reply.Text}");
}
