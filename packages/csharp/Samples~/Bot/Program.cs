using System;
using System.Threading.Tasks;
using Gamemesh;

var client = await GamemeshClient.ConnectAsync(args[1..]);
using var session = await client.StartAsync(args[0]);
session.Moved += move => Console.WriteLine($"Moved from {move.From} to {move.To}");

var match = await session.PlayAsync("duel");
var myTurn = match.Teams[0][0] == session.UserId ? 0 : 1;
var ended = new TaskCompletionSource<MatchEnd>();
match.Ended += ended.SetResult;
match.Changed += async change =>
{
    if (change.StateJson == "10") await match.EndAsync("10");
    else await match.UpdateAsync(json => int.Parse(json ?? "0") is < 10 and var n && n % 2 == myTurn ? $"{n + 1}" : null);
};

Console.WriteLine($"Finished: {(await ended.Task).ResultJson}");
await session.ExitAsync();
