using Serf.Native;

await using ISerfCluster web = await SerfCluster.StartAsync(new() { Name = "web", Bind = "127.0.0.1:0" });
await using ISerfCluster ci = await SerfCluster.StartAsync(new() { Name = "ci", Bind = "127.0.0.1:0" });
await ci.JoinAsync([web.Members["web"].Address.ToString()]);

await using IEventSubscription notices = await web.SubscribeAsync("notice");
await ci.PublishAsync("notice", "hello");
await foreach (ClusterEvent notice in notices)
{
    Console.WriteLine($"{web.Name} got {notice.Text}");
    break;
}
