using System;
using System.Threading.Tasks;
using Gamemesh;

var client = await GamemeshClient.ConnectAsync(args[1..]);
using var session = await client.StartAsync(args[0]);
session.Moved += move => Console.WriteLine($"Moved from {move.From} to {move.To}");
var match = await session.PlayAsync("duel");
var myTurn = match.Teams[0][0] == session.UserId ? 0 : 1;
string? Count(string? json) => int.TryParse(json ?? "0", out var n) && n < 10 && n % 2 == myTurn ? $"{n + 1}" : null;
var ended = new TaskCompletionSource<MatchEnd>();
match.Ended += ended.SetResult;
match.Changed += async change =>
{
    var isOver = change.StateJson == "10" || change.Left.Count > 0;
    try { await (isOver ? match.EndAsync(change.StateJson) : match.UpdateAsync(Count)); }
    catch (GamemeshException error) { Console.Error.WriteLine(error.Message); }
};
Console.WriteLine($"Finished: {(await ended.Task).ResultJson}");
await session.ExitAsync();
