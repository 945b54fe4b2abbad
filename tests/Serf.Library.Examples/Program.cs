using Serf.Native;

await using ISerfCluster web = await SerfCluster.StartAsync(new() { Name = "web", Bind = "127.0.0.1:0" });
await using ISerfCluster ci = await SerfCluster.StartAsync(new() { Name = "ci", Bind = "127.0.0.1:0" });
await ci.JoinAsync([web.Members["web"].Address.ToString()]);

await using IEventSubscription deploys = await web.SubscribeAsync("deploy");
await ci.PublishAsync("deploy", "v1.2.3");
await foreach (ClusterEvent deploy in deploys)
{
    Console.WriteLine($"{web.Name} deploys {deploy.Text}");
    break;
}
