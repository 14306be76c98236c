using System;
using System.Threading.Tasks;
using Gamemesh;

var client = await GamemeshClient.ConnectAsync(urls: args[1..]);
using var session = await client.StartAsync(userId: args[0]);
session.Moved += relocation => Console.WriteLine($"Moved from {relocation.From} to {relocation.To}");

var match = await session.PlayAsync("duel");
var mySeat = match.Teams[0][0] == session.UserId ? 0 : 1;
var ended = new TaskCompletionSource<MatchEnd>();
match.Ended += ended.SetResult;
match.Changed += OnChanged;

var end = await ended.Task;
Console.WriteLine($"Finished: {end.ResultJson}");
await session.ExitAsync();

async void OnChanged(MatchChange change)
{
    try
    {
        if (change.StateJson == "10" || change.Left.Count > 0)
        {
            await match.EndAsync(change.StateJson);
        }
        else
        {
            await match.UpdateAsync(CountOnMyTurn);
        }
    }
    catch (GamemeshException error)
    {
        Console.Error.WriteLine(error.Message);
    }
}

// Returns the next state, or null to leave the state as it is.
string? CountOnMyTurn(string? stateJson)
{
    var isNumber = int.TryParse(stateJson ?? "0", out var count);
    var isMyTurn = isNumber && count < 10 && count % 2 == mySeat;
    return isMyTurn ? $"{count + 1}" : null;
}
