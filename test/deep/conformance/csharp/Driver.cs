// The conformance driver of the C# client. See ../README.md for the commands and events.
#nullable enable
using System;
using System.Collections.Concurrent;
using System.IO;
using System.Linq;
using System.Net.Http;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Threading;
using System.Threading.Tasks;
using Gamemesh;

internal static class Driver
{
    private static readonly HttpClient Login = new();
    private static readonly ConcurrentDictionary<long, CancellationTokenSource> Pending = new();
    // The default encoder escapes non-ASCII characters, and each escape counts as six characters of the client's limits.
    private static readonly JsonSerializerOptions Unescaped = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly object MatchLock = new();
    private static GamemeshClient _client = null!;
    private static GameSession _session = null!;
    private static GameMatch _match = null!;
    private static bool _isWatching;

    private static void Main()
    {
        using var input = new StreamReader(Console.OpenStandardInput());
        while (input.ReadLine() is { } line) Respond(JsonNode.Parse(line)!);
    }

    private static async void Respond(JsonNode command)
    {
        var id = (long)command["id"]!;
        try
        {
            Print(new { id, result = await Run(command, (Pending[id] = new()).Token) });
        }
        catch (Exception error) when (CodeOf(error) is { } code)
        {
            Print(new { id, error = new { code, message = error.Message } });
        }
        Pending.TryRemove(id, out _);
    }

    private static string? CodeOf(Exception error) => error switch
    {
        GamemeshException rejection => rejection.Code,
        OperationCanceledException => "canceled",
        // FormatException is a number that the C# types cannot express, such as a fractional score.
        ArgumentException or FormatException => "invalid_argument",
        _ => null,
    };

    private static async Task<object?> Run(JsonNode command, CancellationToken canceled)
    {
        string Text(string name) => (string)command[name]!;
        string? Json(string name) => command[name]?.ToJsonString(Unescaped);
        string[]? Strings(string name) => command[name]?.Deserialize<string[]>();
        LobbyOptions Lobby() => new() { Pool = Text("pool"), Team = (int?)command["team"] };

        switch (Text("call"))
        {
            case "connect":
                var options = new ClientOptions();
                if (Text("token_url") is { } url) options.TokenProvider = timedOut => Login.GetStringAsync(url, timedOut);
                _client = await GamemeshClient.ConnectAsync(Strings("urls")!, options, canceled);
                return new { regions = _client.Regions.Select(region => region.Name) };
            case "start":
                Subscribe(_session = await _client.StartAsync(Text("user_id"), Text("region"), canceled));
                return new { session_id = _session.Id, region = _session.Region };
            case "play":
                var play = new PlayOptions
                {
                    Skill = (int?)command["skill"], Pool = Text("pool"), Party = Strings("party"), DataJson = Json("data"),
                };
                return Adopt(await _session.PlayAsync(Text("queue"), play, canceled));
            case "create_lobby": return Adopt(await _session.CreateLobbyAsync(Text("queue"), Lobby(), canceled));
            case "join_lobby": return Adopt(await _session.JoinLobbyAsync(Text("code"), Lobby(), canceled));
            case "saved": return await _session.WaitForSaveAsync(canceled);
            case "end": return Parse(await _match.EndAsync(Json("result"), canceled));
            case "score": _session.SetScore(long.Parse(Json("score")!), Json("metadata")); break;
            case "watch": Watch(command["players"]!); break;
            case "exit": await _session.ExitAsync(canceled); break;
            case "disconnect": _session.Dispose(); break;
            case "cancel": if (Pending.TryGetValue((long)command["target"]!, out var target)) target.Cancel(); break;
            case "append": await _match.UpdateAsync(state => Append(state, Json("item")), canceled); break;
            case "move": await _match.MoveAsync(Json("move") ?? "null", canceled); break;
            case "start_match": await _match.StartAsync(canceled); break;
            case "leave": await _match.LeaveAsync(canceled); break;
            case "remove": await _match.RemoveAsync(Text("user_id"), canceled); break;
            case "backfill": await _match.SetBackfillAsync((bool)command["open"]!, canceled); break;
            case "report_unreachable": _match.ReportUnreachable((long)command["epoch"]!); break;
            case "report_connected": _match.ReportConnected(); break;
            default: throw new NotSupportedException($"Unknown command {Text("call")}.");
        }
        return null;
    }

    private static void Subscribe(GameSession session)
    {
        session.StateChanged += state => Print(new { @event = "state", now = Name(state) });
        session.Moved += move => Print(new { @event = "moved", from = move.From, to = move.To });
        session.ScoreRejected += error => Print(new { @event = "score_rejected", code = error.Code });
        session.Ended += reason => Print(new { @event = "ended", why = Name(reason) });
        session.MatchJoined += match =>
        {
            Adopt(match);
            Print(new { @event = "match", match_id = match.Id });
        };
    }

    private static void Watch(JsonNode players)
    {
        if (!_isWatching)
        {
            _session.PlayerChanged += player =>
                Print(new { @event = "player", player = player.UserId, score = player.Score, metadata = Parse(player.MetadataJson) });
            _session.PlayerRemoved += player => Print(new { @event = "removed", player });
        }
        _isWatching = true;
        if (players is JsonArray) _session.Watch(players.Deserialize<string[]>()!);
        else _session.WatchTop();
    }

    private static object Adopt(GameMatch match)
    {
        lock (MatchLock)
        {
            if (_match != match) Subscribe(_match = match);
        }
        return new { match_id = match.Id, code = match.Code, teams = match.Teams };
    }

    private static void Subscribe(GameMatch match)
    {
        match.Changed += change => Print(new { @event = "change", state = Parse(change.StateJson), left = change.Left });
        match.RosterChanged += roster =>
            Print(new { @event = "roster", teams = roster.Teams, host = roster.Host, start_error = roster.StartError });
        match.Started += region => Print(new { @event = "started", region });
        match.ServerAssigned += server =>
            Print(new { @event = "server", server = Parse(server.ServerJson), join_token = server.JoinToken, epoch = server.Epoch });
        match.Placing += waitingFor => Print(new { @event = "placing", waiting_for = waitingFor });
        match.Ended += end => Print(new { @event = "match_ended", reason = Name(end.Reason), result = Parse(end.ResultJson) });
    }

    private static string Append(string? state, string? item)
    {
        var items = Parse(state)?.AsArray() ?? new JsonArray();
        items.Add(Parse(item));
        return items.ToJsonString();
    }

    private static JsonNode? Parse(string? json) => JsonNode.Parse(json ?? "null");

    private static string Name(Enum value) => JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());

    private static void Print(object line) => Console.WriteLine(JsonSerializer.Serialize(line));
}
