using System;
using System.IO;
using System.Linq;
using System.Text.Json;
using System.Threading.Tasks;
using Gamemesh;

var (saveFile, urls) = (args[0], args[1..]);
var saveData = File.Exists(saveFile) ? File.ReadAllText(saveFile) : null;
var guest = await Guest.LoginAsync(urls, saveData);
File.WriteAllText(saveFile, guest.SaveData);

var options = new ClientOptions { TokenProvider = guest.GetTokenAsync };
var client = await GamemeshClient.ConnectAsync(urls, options);
using var session = await client.StartAsync(guest.UserId);

var json = new JsonSerializerOptions(JsonSerializerDefaults.Web);
var match = await session.PlayAsync("cards");
var ended = new TaskCompletionSource<MatchEnd>();
match.Ended += ended.SetResult;
string? lastStateJson = null;
match.Changed += OnChanged;

var end = await ended.Task;
Console.WriteLine($"Finished: {end.ResultJson}");
await session.ExitAsync();

async void OnChanged(MatchChange change)
{
    // This event is also raised when a move is sent or fails.
    if (change.StateJson == lastStateJson)
    {
        return;
    }

    lastStateJson = change.StateJson;
    var view = JsonSerializer.Deserialize<View>(change.StateJson ?? "null", json);
    if (view == null || view.Turn != guest.UserId || view.Hand.Length == 0)
    {
        return;
    }

    // The suit matters only if the card is an 8.
    var card = view.Playable.FirstOrDefault();
    object move = card == null ? "draw" : new { card, suit = "hearts" };
    try
    {
        await match.MoveAsync(JsonSerializer.Serialize(move));
    }
    catch (GamemeshException error)
    {
        // If the code is illegal_move, the message comes from the rules.
        Console.Error.WriteLine($"{error.Code}: {error.Message}");
    }
}

// The fields that this bot needs from the rules' view function.
record View(string? Turn, string[] Hand, string[] Playable);
