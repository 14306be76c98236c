// A Gamemesh client for Unity 6, with sessions and matchmaking. Copy this file into your project. It implements the protocol in docs/client.md.
// WebGL builds have no ClientWebSocket, so use the JavaScript client for them.
using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net.WebSockets;
using System.Text;
using System.Text.RegularExpressions;
using System.Threading;
using System.Threading.Tasks;
using UnityEngine;
using UnityEngine.Networking;

public sealed class Gamemesh : MonoBehaviour
{
    [SerializeField] string server = "http://localhost:8080";

    /// <summary>The player's token from your login service. Required if the servers have a PLAYER_KEY. Replace it before it expires.</summary>
    public string Token;

    /// <summary>The score of one of the top 100 players changed. After connecting, this also fires with the current scores.</summary>
    public event Action<Player> PlayerChanged;
    /// <summary>The player with the given ID left the top 100.</summary>
    public event Action<string> PlayerRemoved;
    /// <summary>The session moved to the given region.</summary>
    public event Action<string> Moved;
    /// <summary>False while the client reconnects. The game can keep running, because the latest score is sent after reconnecting.</summary>
    public event Action<bool> LiveChanged;
    /// <summary>
    /// This client has stopped. The reason is "exited", "expired", "rejected" (the server rejected the connection)
    /// or "replaced" (the player opened too many newer connections).
    /// </summary>
    public event Action<string> Ended;
    /// <summary>The player's ticket or its match changed. The first event can describe a ticket from an earlier run of the game.</summary>
    public event Action<Ticket> TicketChanged;

    Session session;
    Ticket ticket = new Ticket();
    Region[] regions;
    readonly HashSet<string> top = new HashSet<string>();
    bool isRunning;
    ClientWebSocket socket;
    Task sending = Task.CompletedTask;
    readonly ScoreMessage score = new ScoreMessage();
    bool isSent = true, isSaved = true;
    readonly System.Diagnostics.Stopwatch clock = System.Diagnostics.Stopwatch.StartNew();
    long clockOffset, highestStamp;
    float nextSendTime, nextPingTime;
    /// <summary>Identifies the loop that repeats the unreachable report. Replacing it ends the loop.</summary>
    object reporting;

    /// <summary>Starts a session, or resumes the player's active session.</summary>
    public async Task StartSession(string userId)
    {
        regions = (await Request<RegionList>(server + "/game/regions")).regions;
        session = await Request<Session>(server + "/game/start", new StartRequest { user_id = userId });
        // Load the previous ticket, because each new ticket must use the next ticket number.
        var (status, json) = await Fetch("GET", server + TicketPath);
        if (status == 200) SetTicket(json);
        isRunning = true;
        _ = Follow();
    }

    /// <summary>Sets the player's score. You can call it while reconnecting, because the latest score is resent.</summary>
    public void SetScore(long value)
    {
        score.score = value;
        score.write = 0;
        isSent = isSaved = false;
    }

    /// <summary>Waits for the latest score to be saved, and then ends the session. You can also call it after <see cref="Ended"/>.</summary>
    /// <exception cref="IOException">The score is not stored within 30 s, or no server confirms the exit.</exception>
    public async Task Exit()
    {
        var deadline = Time.unscaledTime + 30;
        while (!isSaved && isRunning)
        {
            if (Time.unscaledTime > deadline) throw new IOException("No server stored the last score.");
            await Task.Yield();
        }
        IOException failure = null;
        foreach (var url in Urls())
        {
            try
            {
                End((await Request<Session>(url + "/game/exit", new ExitRequest { session_id = session.session_id })).status);
                return;
            }
            catch (IOException error)
            {
                failure = error;
            }
        }
        throw new IOException("No server confirmed the exit.", failure);
    }

    /// <summary>
    /// Joins a queue. This and the following methods throw <see cref="RequestException"/> if they fail.
    /// The code "cooldown" means that the player must wait before joining again.
    /// </summary>
    public async Task Play(string queue, int skill = 0, string pool = "", string[] party = null)
    {
        party ??= new[] { session.user_id };
        var body = new TicketRequest { queue = queue, number = ticket.number + 1, skill = skill, pool = pool, party = party };
        SetTicket(await Call("PUT", TicketPath, body));
    }

    /// <summary>Leaves the queue, even if <see cref="Play"/> has not completed yet. Fails if the match has already started.</summary>
    public async Task Cancel() =>
        SetTicket(await Call("DELETE", $"{TicketPath}?number={ticket.number + (ticket.status == "waiting" ? 0 : 1)}"));

    /// <summary>Replaces the shared state at <paramref name="stateVersion"/>. After "version_conflict", try again with the newer state.</summary>
    public Task UpdateState<T>(long stateVersion, T state) =>
        Call("PUT", $"{MatchPath}/state", new StateRequest<T> { state_version = stateVersion, state = state, update_id = Guid.NewGuid().ToString() });

    /// <summary>Ends a shared-state match for all members.</summary>
    public Task EndMatch<T>(T result) => Call("POST", $"{MatchPath}/end", new EndRequest<T> { result = result });

    public Task LeaveMatch() => Call("POST", $"{MatchPath}/leave", new LeaveRequest { user_id = session.user_id });

    /// <summary>
    /// Call this if you cannot connect to the game server of this epoch, and keep trying to connect.
    /// It repeats the report until the match fails over or you call <see cref="ReportConnected"/>.
    /// </summary>
    public async Task ReportUnreachable(int epoch)
    {
        if (!IsRunningOn(epoch)) return;
        var path = MatchPath;
        var loop = reporting = new object();
        while (this && isRunning && reporting == loop && MatchPath == path && IsRunningOn(epoch))
        {
            try
            {
                await Call("POST", $"{MatchPath}/unreachable", new UnreachableRequest { epoch = epoch, user_id = session.user_id });
            }
            catch (RequestException error) when (error.Code == "outcome_unknown") { }
            await Task.Delay(2_000);
        }
    }

    /// <summary>Call this when the game has connected to its game server.</summary>
    public void ReportConnected() => reporting = null;

    bool IsRunningOn(int epoch) => ticket.match.status == "running" && ticket.match.epoch == epoch;

    string TicketPath => $"/game/players/{Uri.EscapeDataString(session.user_id)}/ticket";
    string MatchPath => $"/game/matches/{ticket.match.match_id}";

    void Update()
    {
        if (socket?.State != WebSocketState.Open || !sending.IsCompleted || Time.unscaledTime < nextSendTime) return;
        nextSendTime = Time.unscaledTime + 0.1f;
        if (!isSent)
        {
            isSent = true;
            // A score is stamped once, with the server's time. Until that time is known, the stamp 0 requests it.
            if (score.write == 0 && clockOffset != 0)
                score.write = highestStamp = Math.Max(highestStamp + 1, clock.ElapsedMilliseconds + clockOffset);
            sending = Send(socket, score);
        }
        else if (Time.unscaledTime > nextPingTime)
        {
            nextPingTime = Time.unscaledTime + 4;
            sending = Send(socket, new PingMessage());
        }
    }

    void OnDestroy() => socket?.Abort();

    /// <summary>Any server can serve the session, but a server in the session's region has the lowest latency.</summary>
    string[] Urls() =>
        new[] { session.url, regions.FirstOrDefault(one => one.region == session.region)?.url, server }
            .Concat(regions.Select(one => one.url)).Where(url => !string.IsNullOrEmpty(url)).Distinct().ToArray();

    /// <summary>Keeps a connection open, and tries each server in turn.</summary>
    async Task Follow()
    {
        for (var attempt = 0; this && isRunning; attempt++)
        {
            var urls = Urls();
            var url = urls[attempt % urls.Length];
            using var next = new ClientWebSocket();
            try
            {
                if (!string.IsNullOrEmpty(Token)) next.Options.SetRequestHeader("Authorization", $"Bearer {Token}");
                using var opening = new CancellationTokenSource(4_000);
                await next.ConnectAsync(new Uri($"ws{url.Substring(4)}/game/sessions/{session.session_id}/live"), opening.Token);
                await Send(next, new WatchMessage());
                socket = next;
                isSent = isSaved;
                clockOffset = 0;
                attempt = 0;
                LiveChanged?.Invoke(true);
                while (next.State == WebSocketState.Open) Receive(await Read(next));
            }
            catch (Exception error) when (error is WebSocketException or OperationCanceledException)
            {
                Debug.Log($"Gamemesh: {url} is lost: {error.Message}");
            }
            var code = (int?)next.CloseStatus;
            if (code is 4400 or 4403 or 4404) End("rejected");
            // Reconnecting would evict another connection of this player.
            if (code is 4409) End("replaced");
            if (next == socket && isRunning) LiveChanged?.Invoke(false);
            socket = null;
            // The server refills the player's rate limit in 2 s.
            if (code is 4429) await Task.Delay(2_000);
            await Task.Delay(Math.Min(5_000, 100 << Math.Min(attempt, 6)));
        }
    }

    void SetSaved(Message message)
    {
        clockOffset = message.time - clock.ElapsedMilliseconds;
        highestStamp = Math.Max(highestStamp, message.superseded_by);
        if (isSaved || message.write != score.write) return;
        isSent = isSaved = !message.resend;
        score.write = 0;
    }

    void Receive(string json)
    {
        // A close frame has no text, so its message is null.
        var message = JsonUtility.FromJson<Message>(json);
        if (message?.type == "ticket") SetTicket(json);
        if (message?.type == "saved") SetSaved(message);
        if (message?.type == "session") SetSession(message);
        if (message?.type == "top") RemovePlayers(top.Except(message.ids).ToArray());
        if (message?.type != "players") return;
        foreach (var player in message.players)
        {
            top.Add(player.id);
            PlayerChanged?.Invoke(player);
        }
        RemovePlayers(message.removed ?? Array.Empty<string>());
    }

    void RemovePlayers(string[] ids)
    {
        foreach (var id in ids)
            if (top.Remove(id)) PlayerRemoved?.Invoke(id);
    }

    void SetSession(Session state)
    {
        var before = session.region;
        session = state;
        if (state.status != "active") End(state.status);
        else if (state.region != before) Moved?.Invoke(state.region);
    }

    /// <summary>Responses and feed messages can arrive in any order, so only a newer ticket replaces the current one.</summary>
    void SetTicket(string json)
    {
        var next = JsonUtility.FromJson<Ticket>(json);
        if ((next.version, next.match.version).CompareTo((ticket.version, ticket.match.version)) <= 0) return;
        next.match.Json = json;
        ticket = next;
        TicketChanged?.Invoke(next);
    }

    void End(string status)
    {
        if (!isRunning) return;
        isRunning = false;
        Ended?.Invoke(status);
    }

    /// <summary>The server responds to every ping, so 10 s of silence means that the connection is broken.</summary>
    static async Task<string> Read(ClientWebSocket from)
    {
        var buffer = new byte[16_384];
        using var text = new MemoryStream();
        WebSocketReceiveResult part;
        do
        {
            using var silence = new CancellationTokenSource(10_000);
            part = await from.ReceiveAsync(new ArraySegment<byte>(buffer), silence.Token);
            text.Write(buffer, 0, part.Count);
        } while (!part.EndOfMessage);
        return Encoding.UTF8.GetString(text.ToArray());
    }

    static Task Send(ClientWebSocket to, object message)
    {
        var bytes = Encoding.UTF8.GetBytes(JsonUtility.ToJson(message));
        return to.SendAsync(new ArraySegment<byte>(bytes), WebSocketMessageType.Text, true, CancellationToken.None);
    }

    /// <summary>Retries an idempotent request on each server in turn, for up to 30 s. Returns the response body.</summary>
    async Task<string> Call(string method, string path, object body = null)
    {
        // Serialize once, so that every retry is identical even if the game modifies its state object.
        var payload = body == null ? null : JsonUtility.ToJson(body);
        for (var deadline = Time.unscaledTime + 30; Time.unscaledTime < deadline; await Task.Delay(1_000))
            foreach (var url in Urls())
            {
                var (status, json) = await Fetch(method, url + path, payload);
                if (status is 200 or 201) return json;
                var code = json.StartsWith("{") ? JsonUtility.FromJson<Problem>(json).code : "unexpected_response";
                // A cooldown can last minutes, and it applies on every server.
                if (status is (0 or 429 or >= 500) && code != "cooldown") continue;
                throw new RequestException(code, json);
            }
        throw new RequestException("outcome_unknown", "No server confirmed the request within 30 s.");
    }

    /// <summary>Sends a POST, or a GET if there is no body.</summary>
    async Task<T> Request<T>(string url, object body = null)
    {
        var (status, json) = await (body == null ? Fetch("GET", url) : Fetch("POST", url, JsonUtility.ToJson(body)));
        if (status is not (200 or 201)) throw new IOException($"{url} failed with status {status}: {json}");
        return JsonUtility.FromJson<T>(json);
    }

    /// <summary>After a network error, the status is 0 and the body is the error message.</summary>
    async Task<(long status, string body)> Fetch(string method, string url, string json = null)
    {
        using var request = json == null ? UnityWebRequest.Get(url) : UnityWebRequest.Post(url, json, "application/json");
        request.method = method;
        request.timeout = 10;
        if (!string.IsNullOrEmpty(Token)) request.SetRequestHeader("Authorization", $"Bearer {Token}");
        await request.SendWebRequest();
        if (request.result == UnityWebRequest.Result.ConnectionError) return (0, request.error);
        return (request.responseCode, request.downloadHandler.text);
    }

    public sealed class RequestException : IOException
    {
        /// <summary>An error code from docs/api.md, such as "ticket_open", or "outcome_unknown".</summary>
        public readonly string Code;
        public RequestException(string code, string message) : base(message) => Code = code;
    }

    // Message types. The field names match the wire protocol.

    [Serializable] class StartRequest { public string user_id; }
    [Serializable] class ExitRequest { public string session_id; }
    [Serializable] class TicketRequest { public string queue; public long number; public int skill; public string pool; public string[] party; }
    [Serializable] class StateRequest<T> { public long state_version; public T state; public string update_id; }
    [Serializable] class EndRequest<T> { public T result; }
    [Serializable] class LeaveRequest { public string user_id; }
    [Serializable] class UnreachableRequest { public int epoch; public string user_id; }
    [Serializable] class WatchMessage { public string type = "watch"; public string players = "top"; }
    [Serializable] class PingMessage { public string type = "ping"; }
    [Serializable] class ScoreMessage { public string type = "score"; public long score; public long write; }

    [Serializable] class RegionList { public Region[] regions; }
    [Serializable] class Region { public string region; public string url; }
    [Serializable] class Session { public string session_id; public string user_id; public string region; public string status; public string url; }
    [Serializable] class Message : Session { public string type; public long write; public long time; public long superseded_by; public bool resend; public Player[] players; public string[] removed; public string[] ids; }
    [Serializable] public class Player { public string id; public long score; }
    [Serializable] class Problem { public string code; }
    [Serializable] class Team { public string[] members; }
    [Serializable] class WithMatch<T> { public T match; }
    [Serializable] class WithState<T> { public T state; }
    [Serializable] class WithServer<T> { public T server; }
    [Serializable] class WithResult<T> { public T result; }

    /// <summary>The status is "waiting", "matched", "canceled", "timed_out" or "rejected". The match is empty unless the ticket is matched.</summary>
    [Serializable] public class Ticket { public long number; public long version; public string status; public Match match = new Match(); }

    /// <summary>The status is "running", "ended", or "placing" during a failover.</summary>
    [Serializable]
    public class Match
    {
        public string match_id, status, region, join_token, end_reason;
        public long version, state_version;
        public int epoch;
        public string[] left;
        internal string Json;

        /// <summary>The shared state, once state_version is above 0. T is a [Serializable] class of your game.</summary>
        public T State<T>() => JsonUtility.FromJson<WithMatch<WithState<T>>>(Json).match.state;
        /// <summary>The "server" value from your allocator, while the match is running.</summary>
        public T Server<T>() => JsonUtility.FromJson<WithMatch<WithServer<T>>>(Json).match.server;
        public T Result<T>() => JsonUtility.FromJson<WithMatch<WithResult<T>>>(Json).match.result;

        /// <summary>The user IDs on each team. JsonUtility cannot read nested arrays, so each team is parsed separately.</summary>
        public string[][] Teams() =>
            Regex.Match(Json, @"""teams"":\[(?:(\[(?:""(?:\\.|[^""\\])*"",?)*\]),?)*").Groups[1].Captures
                .Select(team => JsonUtility.FromJson<Team>($"{{\"members\":{team.Value}}}").members).ToArray();
    }
}
