// The conformance driver of the C# client. See test/deep/conformance/README.md for the commands and events.
#nullable enable
using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net.Http;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Threading;
using System.Threading.Tasks;
using Gamemesh;

/// <summary>One line of input. Each call sets only the fields that it needs.</summary>
internal sealed class Command
{
    // The default encoder escapes non-ASCII characters, and each escape counts as six characters of
    // the client's limits.
    private static readonly JsonSerializerOptions Unescaped = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly JsonNode _json;

    public Command(JsonNode json)
    {
        _json = json;
    }

    public long Game => (long?)_json["game"] ?? 0;
    public long Id => (long)_json["id"]!;
    public string Call => (string)_json["call"]!;
    public string[] Urls => _json["urls"].Deserialize<string[]>()!;
    public string? TokenUrl => (string?)_json["token_url"];
    public string UserId => (string)_json["user_id"]!;
    public string? Region => (string?)_json["region"];
    public long Score => long.Parse(JsonOf("score")!);
    public string? MetadataJson => JsonOf("metadata");
    public bool WatchesTop => _json["players"] is not JsonArray;
    public string[] Players => _json["players"].Deserialize<string[]>()!;
    public string Queue => (string)_json["queue"]!;
    public string Code => (string)_json["code"]!;
    public string Text => (string)_json["text"]!;
    public string? Cursor => (string?)_json["cursor"];
    public string MatchId => (string)_json["match_id"]!;
    public long Target => (long)_json["target"]!;
    public string? ItemJson => JsonOf("item");
    public string MoveJson => JsonOf("move") ?? "null";
    public string? ResultJson => JsonOf("result");
    public bool IsOpen => (bool)_json["open"]!;
    public long After => (long?)_json["after"] ?? 0;
    public long Epoch => (long)_json["epoch"]!;

    public PlayOptions Play => new()
    {
        Skill = (int?)_json["skill"],
        Pool = (string?)_json["pool"],
        Party = _json["party"]?.Deserialize<string[]>(),
        DataJson = JsonOf("data"),
        ProfileJson = JsonOf("profile"),
    };

    public LobbyOptions Lobby => new()
    {
        Pool = (string?)_json["pool"],
        Team = (int?)_json["team"],
        IsListed = (bool?)_json["listed"] ?? false,
        ProfileJson = JsonOf("profile"),
    };

    public LobbyUpdate LobbyUpdate => new()
    {
        IsReady = (bool?)_json["ready"],
        ProfileJson = JsonOf("profile"),
        SettingsJson = JsonOf("settings"),
    };

    private string? JsonOf(string name) => _json[name]?.ToJsonString(Unescaped);
}

/// <summary>One player's game.</summary>
internal sealed class Driver
{
    private static readonly HttpClient Login = new();
    private readonly ConcurrentDictionary<long, CancellationTokenSource> _pending = new();
    private readonly HashSet<GameMatch> _knownMatches = new();
    private readonly long _game;
    private GamemeshClient _client = null!;
    private GameSession _session = null!;
    private GameMatch _match = null!;
    private SynchronizationContext _eventContext = null!;
    private bool _isWatching;

    private Driver(long game)
    {
        _game = game;
    }

    private static void Main()
    {
        var games = new ConcurrentDictionary<long, Driver>();
        using var input = new StreamReader(Console.OpenStandardInput());
        for (var line = input.ReadLine(); line != null; line = input.ReadLine())
        {
            var command = new Command(JsonNode.Parse(line)!);
            games.GetOrAdd(command.Game, game => new Driver(game)).Respond(command);
        }
    }

    private async void Respond(Command command)
    {
        var id = command.Id;
        var cancellation = new CancellationTokenSource();
        _pending[id] = cancellation;

        try
        {
            var result = await Run(command, cancellation.Token);
            Print(new { id, result });
        }
        catch (Exception error) when (CodeOf(error) != null)
        {
            var limit = (error as GamemeshException)?.Limit;
            Print(new { id, error = new { code = CodeOf(error), message = error.Message, limit } });
        }

        _pending.TryRemove(id, out _);
    }

    private static string? CodeOf(Exception error) => error switch
    {
        GamemeshException rejection => rejection.Code,
        OperationCanceledException => "canceled",
        // FormatException is a number that the C# types cannot express, such as a fractional score.
        ArgumentException or FormatException => "invalid_argument",
        _ => null,
    };

    private async Task<object?> Run(Command command, CancellationToken canceled)
    {
        switch (command.Call)
        {
            case "connect":
                return await Connect(command, canceled);
            case "start":
                return await Start(command, canceled);
            case "play":
                return Adopt(await _session.PlayAsync(command.Queue, command.Play, canceled));
            case "create_lobby":
                var lobby = await _session.CreateLobbyAsync(command.Queue, command.Lobby, canceled);
                return Adopt(lobby);
            case "join_lobby":
                return Adopt(await _session.JoinLobbyAsync(command.Code, command.Lobby, canceled));
            case "rematch":
                return Adopt(await _match.RematchAsync(canceled));
            case "open":
                return Adopt(await _session.OpenAsync(command.MatchId, canceled));
            case "list":
                return (await _session.ListMatchesAsync(canceled)).Select(Describe);
            case "list_lobbies":
                var page = await _session.ListLobbiesAsync(
                    command.Queue,
                    command.Lobby.Pool,
                    command.Cursor,
                    canceled);
                return new { lobbies = page.Lobbies.Select(Describe), next_cursor = page.NextCursor };
            case "describe":
                return new
                {
                    status = Name(_match.Status),
                    async = _match.IsAsync,
                    deadline_ms = _match.DeadlineAt?.ToUnixTimeMilliseconds(),
                    is_session_match = _session.Match == _match,
                };
            case "spectate":
                return Spectate(await _client.SpectateAsync(command.MatchId, canceled));
            case "saved":
                return await _session.WaitForSaveAsync(canceled);
            case "now":
                return _match.NowMs;
            case "paused":
                return _match.IsPaused;
            case "report":
                return new
                {
                    turn = _match.Turn,
                    summary = Parse(_match.SummaryJson),
                    log_truncated = _match.IsLogTruncated,
                };
            case "read_log":
                return (await _match.ReadLogAsync(command.After, canceled)).Select(Describe);
            case "follow_log":
                return (await FollowLog(canceled)).Select(Describe);
            case "end":
                return Parse(await _match.EndAsync(command.ResultJson, canceled));
            case "move":
                await _match.MoveAsync(command.MoveJson, canceled);
                return Parse(_match.StateJson);
            default:
                await RunWithoutResult(command, canceled);
                return null;
        }
    }

    private async Task RunWithoutResult(Command command, CancellationToken canceled)
    {
        switch (command.Call)
        {
            case "score":
                _session.SetScore(command.Score, command.MetadataJson);
                break;
            case "watch":
                Watch(command);
                break;
            case "follow_list":
                _session.MatchesChanged += PrintList;
                break;
            case "close":
                _match.Close();
                break;
            case "exit":
                await _session.ExitAsync(canceled);
                break;
            case "disconnect":
                _session?.Dispose();
                break;
            case "cancel":
                _pending.GetValueOrDefault(command.Target)?.Cancel();
                break;
            case "append":
                await _match.UpdateAsync(state => Append(state, command.ItemJson), canceled);
                break;
            case "chat":
                await _match.ChatAsync(command.Text, canceled);
                break;
            case "start_match":
                await _match.StartAsync(canceled);
                break;
            case "leave":
                await _match.LeaveAsync(canceled);
                break;
            case "update_lobby":
                await _match.UpdateLobbyAsync(command.LobbyUpdate, canceled);
                break;
            case "remove":
                await _match.RemoveAsync(command.UserId, canceled);
                break;
            case "backfill":
                await _match.SetBackfillAsync(command.IsOpen, canceled);
                break;
            case "report_unreachable":
                _match.ReportUnreachable(command.Epoch);
                break;
            case "report_connected":
                _match.ReportConnected();
                break;
            default:
                throw new NotSupportedException($"Unknown command {command.Call}.");
        }
    }

    private async Task<object> Connect(Command command, CancellationToken canceled)
    {
        var options = new ClientOptions();
        var tokenUrl = command.TokenUrl;
        if (tokenUrl != null)
        {
            options.TokenProvider = timedOut => Login.GetStringAsync(tokenUrl, timedOut);
        }

        _client = await GamemeshClient.ConnectAsync(command.Urls, options, canceled);
        return new { regions = _client.Regions.Select(region => region.Name) };
    }

    private async Task<object> Start(Command command, CancellationToken canceled)
    {
        _session = await _client.StartAsync(command.UserId, command.Region, canceled);
        Subscribe(_session);
        return new { session_id = _session.Id, region = _session.Region };
    }

    private void Subscribe(GameSession session)
    {
        session.ConnectionChanged += _ => _eventContext = SynchronizationContext.Current!;
        session.ConnectionChanged += status =>
            Print(new { @event = "connection", status = Name(status) });
        session.Moved += relocation => Print(new { @event = "moved", from = relocation.From, to = relocation.To });
        session.MessageRejected += error => Print(new
        {
            @event = "message_rejected",
            code = error.Code,
        });
        session.ChatReceived += message => Print(new
        {
            @event = "chat",
            match_id = message.MatchId,
            user_id = message.UserId,
            text = message.Text,
        });
        session.Ended += reason => Print(new { @event = "ended", reason = Name(reason) });
        session.MatchJoined += match =>
        {
            Adopt(match);
            Print(new { @event = "match", match_id = match.Id });
        };
    }

    private void Watch(Command command)
    {
        if (!_isWatching)
        {
            _isWatching = true;
            _session.PlayerChanged += player => Print(new
            {
                @event = "player",
                player = player.UserId,
                score = player.Score,
                metadata = Parse(player.MetadataJson),
            });
            _session.PlayerRemoved += player => Print(new { @event = "removed", player });
        }

        if (command.WatchesTop)
        {
            _session.WatchTop();
        }
        else
        {
            _session.Watch(command.Players);
        }
    }

    private object Adopt(GameMatch match)
    {
        lock (_knownMatches)
        {
            _match = match;
            if (_knownMatches.Add(match))
            {
                Subscribe(match);
            }
        }

        return new { match_id = match.Id, code = match.Code, teams = match.Teams };
    }

    private void Subscribe(GameMatch match)
    {
        match.Changed += change => Print(new
        {
            @event = "change",
            match_id = match.IsAsync ? match.Id : null,
            state = Parse(change.StateJson),
            left = change.Left,
            pending_moves = change.PendingMoves.Select(Parse),
        });
        match.RosterChanged += roster => Print(new
        {
            @event = "roster",
            teams = roster.Teams,
            away = roster.Away,
            host = roster.Host,
            start_error = roster.StartError,
            settings = Parse(roster.SettingsJson),
            players = roster.Players.Select(player => new
            {
                user_id = player.UserId,
                team = player.Team,
                profile = Parse(player.ProfileJson),
                ready = player.IsReady,
            }),
        });
        match.Started += region => Print(new { @event = "started", region });
        match.ServerAssigned += server => Print(new
        {
            @event = "server",
            server = Parse(server.ServerJson),
            join_token = server.JoinToken,
            epoch = server.Epoch,
        });
        match.Placing += waitingFor => Print(new { @event = "placing", waiting_for = waitingFor });
        match.RematchChanged += userIds =>
            Print(new { @event = "rematch", match_id = match.Id, user_ids = userIds });
        match.Ended += PrintEnd;
    }

    private Task<IReadOnlyList<LogEntry>> FollowLog(CancellationToken canceled)
    {
        var reading = new TaskCompletionSource<Task<IReadOnlyList<LogEntry>>>();
        void Start(object? _)
        {
            _match.Logged += entry => Print(new { @event = "log", entry = Describe(entry) });
            reading.SetResult(_match.ReadLogAsync(cancellationToken: canceled));
        }

        _eventContext.Post(Start, null);
        return reading.Task.Unwrap();
    }

    private static object Describe(LogEntry entry) => new
    {
        data = Parse(entry.DataJson),
        state_version = entry.StateVersion,
        now_ms = entry.NowMs,
    };

    private static object Describe(MatchEntry entry) => new
    {
        match_id = entry.Id,
        queue = entry.Queue,
        status = Name(entry.Status),
        async = entry.IsAsync,
        open = entry.IsOpen,
        my_turn = entry.IsMyTurn,
        summary = Parse(entry.SummaryJson),
        result = Parse(entry.ResultJson),
        deadline_ms = entry.DeadlineAt?.ToUnixTimeMilliseconds(),
        rematch_accepted = entry.RematchAccepted,
    };

    private static object Describe(ListedLobby lobby) => new
    {
        code = lobby.Code,
        status = Name(lobby.Status),
        host_profile = Parse(lobby.HostProfileJson),
        settings = Parse(lobby.SettingsJson),
        players = lobby.Players,
        free_seats = lobby.FreeSeats,
        created_ms = lobby.CreatedAt.ToUnixTimeMilliseconds(),
    };

    private void PrintList(IReadOnlyList<MatchEntry> list) =>
        Print(new { @event = "list", matches = list.Select(Describe) });

    private object Spectate(SpectatedMatch watched)
    {
        watched.Changed += state =>
            Print(new { @event = "change", state = Parse(state), now_ms = watched.NowMs });
        watched.Failed += error => Print(new { @event = "spectate_failed", code = error.Code });
        watched.Ended += PrintEnd;
        return new
        {
            profiles = watched.Players.Select(player => Parse(player.ProfileJson)),
            settings = Parse(watched.SettingsJson),
        };
    }

    private void PrintEnd(MatchEnd end) => Print(new
    {
        @event = "match_ended",
        reason = Name(end.Reason),
        result = Parse(end.ResultJson),
    });

    private static string Append(string? state, string? item)
    {
        var items = Parse(state)?.AsArray() ?? new JsonArray();
        items.Add(Parse(item));
        return items.ToJsonString();
    }

    private static JsonNode? Parse(string? json) => JsonNode.Parse(json ?? "null");

    private static string Name(Enum value) =>
        JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());

    private void Print(object line)
    {
        var json = JsonSerializer.SerializeToNode(line)!;
        json["game"] = _game;
        Console.WriteLine(json.ToJsonString());
    }
}
