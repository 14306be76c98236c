#nullable enable
using System;
using System.Linq;
using System.Text.RegularExpressions;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// A queue to wait in, a queue to create a lobby in (<c>Lobby</c> is "new"), or the code of a lobby to join.
    /// </summary>
    internal sealed record TicketRequest(
        string? Queue, string? Lobby, int? Team, int? Skill, string? Pool, string[]? Party, Json? Data)
    {
        public static TicketRequest Of(string? queue, string? lobby, TicketOptions? options)
        {
            var party = (options as PlayOptions)?.Party?.ToArray();
            foreach (var id in party ?? Array.Empty<string>()) Check.UserId(id, nameof(PlayOptions.Party));
            var data = options?.DataJson is { } json ? Check.Json(json, nameof(options.DataJson), 256) : null;
            return new(queue, lobby, (options as LobbyOptions)?.Team, options?.Skill, options?.Pool, party, data);
        }

        public string Body(long number, Json latencies) => Json.Write(("queue", Queue), ("lobby", Lobby), ("team", Team),
            ("skill", Skill), ("pool", Pool), ("party", Party), ("data", Data), ("latencies_ms", latencies), ("number", number));

        /// <summary>
        /// True if the ticket may fulfill this request. Only the server knows which lobby a waiting ticket is for.
        /// </summary>
        public bool MayBeFulfilledBy(Json ticket)
        {
            var (match, isOwn) = (ticket["match"], ticket.Exists && !ticket["from_backend"].IsTrue);
            if (Queue == null) return match.Exists ? Normalize(match["code"].String ?? "") == Normalize(Lobby!) : isOwn;
            return ticket["queue"].String == Queue && (Lobby == null || (match.Exists ? match["code"].Exists : isOwn));
        }

        public bool IsIdenticalTo(Json ticket) => Lobby == null && Party == null && Data == null
            && ticket["party_size"].Long == 0 && (ticket["pool"].String ?? "") == (Pool ?? "");

        private static string Normalize(string code) =>
            Regex.Replace(code.ToUpperInvariant(), @"[-\s]", "").Replace('I', '1').Replace('L', '1').Replace('O', '0');
    }

    /// <summary>Tracks a player's latest ticket and its match, from both HTTP responses and the live feed.</summary>
    internal sealed class Tickets
    {
        /// <summary>Polling is a fallback for when the feed's server cannot reach its store.</summary>
        private const int PollMs = 8_000, GameServerPollMs = 30_000;
        /// <summary>The number of retries after another device changes the player's ticket.</summary>
        private const int MaxConflicts = 5;

        private readonly Api _api;
        private readonly string _userId;
        private readonly CancellationToken _stopped;
        private readonly Signal _changed = new();
        private readonly Alarm _poll = new();
        private Json _ticket = Json.Null;
        /// <summary>The latest ticket's match, even if that match has ended.</summary>
        private GameMatch? _match;
        private Task _play = Task.CompletedTask;
        private CancellationTokenSource? _cancelPlay;

        public Tickets(Api api, string userId, Dispatcher events, CancellationToken stopped) =>
            (_api, _userId, _stopped, Joined) = (api, userId, stopped, new(events));

        /// <summary>Its value is the match that the player is in.</summary>
        public Event<GameMatch> Joined { get; }
        private long Number => _ticket["number"].Long;
        private string? Status => _ticket["status"].String;
        private bool IsPlaying => _match?.IsPlaying == true;
        private bool IsOpen => Status == "waiting" || IsPlaying;
        private bool MustKeep => IsPlaying || (IsOpen && _ticket["from_backend"].IsTrue);

        public async Task<GameMatch> PlayAsync(TicketRequest request, CancellationToken cancellation)
        {
            cancellation.ThrowIfCancellationRequested();
            if (_cancelPlay?.IsCancellationRequested == false)
                throw new GamemeshException("ticket_open", "Another request for a match is pending. Await or cancel it first.");
            using var cancel = _cancelPlay = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stopped);
            var play = FindMatchAsync(_play, request, cancel.Token);
            _play = play;
            try { return await play; }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                throw new GamemeshException("session_ended", "The session ended or disconnected before a match was found.");
            }
            catch (OperationCanceledException) { throw new OperationCanceledException(cancellation); }
            finally { if (_cancelPlay == cancel) _cancelPlay = null; }
        }

        /// <summary>Cancels the ticket of a pending call, and returns that call.</summary>
        public Task CancelAsync()
        {
            _cancelPlay?.Cancel();
            return _play;
        }

        /// <summary>Responses and feed messages can arrive in any order, so older snapshots are ignored.</summary>
        public void Apply(Json ticket)
        {
            static (long, long) Version(Json snapshot) => (snapshot["version"].Long, snapshot["match"]["version"].Long);
            if (!ticket.IsObject || Version(ticket).CompareTo(Version(_ticket)) < 0) return;
            // A player who rejoins gets a new GameMatch, because the previous one has raised Ended.
            var isSameMatch = _match != null && ticket["number"].Long == Number
                && _match.Id == ticket["match"]["match_id"].String;
            _ticket = ticket;
            if (isSameMatch) _match!.Apply(ticket["match"]);
            else ReplaceMatch();
            SchedulePoll();
            _changed.Notify();
        }

        private async Task<GameMatch> FindMatchAsync(Task previous, TicketRequest request, CancellationToken cancellation)
        {
            await Task.WhenAny(previous);
            var number = await OpenTicketAsync(request, cancellation);
            while (Number == number && Status == "waiting" && !cancellation.IsCancellationRequested)
                await _changed.WaitAsync(cancellation);
            if (cancellation.IsCancellationRequested) await DeleteAsync(number);
            if (Number == number && _match != null) return _match;
            cancellation.ThrowIfCancellationRequested();
            throw (Number == number ? Status : null) switch
            {
                "timed_out" => new GamemeshException("ticket_timed_out",
                    "No match was found in time. Call PlayAsync to try again."),
                "rejected" => new("ticket_rejected",
                    "The allocator or the rules rejected the match. Check the pool and the data."),
                _ => new("ticket_canceled", "Another device or an operator canceled the ticket."),
            };
        }

        /// <summary>
        /// Creates or resumes a ticket, and returns its number. After a cancellation, that ticket may not exist.
        /// </summary>
        private async Task<long> OpenTicketAsync(TicketRequest request, CancellationToken cancellation)
        {
            var measuring = _api.Servers.ConfirmLatenciesAsync();
            var last = Json.Null;
            try { last = await SendAsync("GET", _stopped); }
            // A 404 means that the player has no ticket yet, and the PUT reports any other permanent error.
            catch (GamemeshException error) when (!error.IsTemporary) { }
            for (var conflicts = 0; ; conflicts++)
            {
                var (isResumable, lastNumber) = (IsOpen && request.MayBeFulfilledBy(last), last["number"].Long);
                if (isResumable && (MustKeep || request.IsIdenticalTo(last))) return lastNumber;
                await measuring;
                cancellation.ThrowIfCancellationRequested();
                // The server accepts the open ticket's number only for an identical request.
                var number = isResumable && conflicts == 0 ? lastNumber : lastNumber + 1;
                try
                {
                    last = await SendAsync("PUT", cancellation, body: request.Body(number, _api.Servers.Latencies));
                    // If a server crashed while it was seating the player, the ticket has been canceled. Try a new one.
                    if (request.Lobby == null || Status != "canceled" || conflicts >= MaxConflicts) return number;
                }
                catch (Exception) when (cancellation.IsCancellationRequested) { return number; }
                catch (GamemeshException error)
                {
                    // If only operators can create tickets in this queue, the player can only keep the existing ticket.
                    if (isResumable && request.Lobby == null && error.Code == "forbidden") return lastNumber;
                    if (!error.Problem["ticket"].Exists || conflicts >= MaxConflicts) throw;
                    if (MustKeep && !request.MayBeFulfilledBy(_ticket)) throw;
                    // Deleting the old ticket is safe now, because the server has validated the new request.
                    if (error.Code == "ticket_open" && !MustKeep) await DeleteAsync(number - 1);
                    last = _ticket;
                }
            }
        }

        private async Task DeleteAsync(long number)
        {
            try { await SendAsync("DELETE", _stopped, $"?number={number}"); }
            catch (GamemeshException error) when (error.Status == 409) { /* The ticket is matched, or was never created. */ }
        }

        private async Task<Json> SendAsync(string method, CancellationToken cancellation, string query = "", string? body = null)
        {
            var path = $"/game/players/{Uri.EscapeDataString(_userId)}/ticket{query}";
            try
            {
                Apply(await _api.SendAsync(new(method, path, body), cancellation));
                return _ticket;
            }
            catch (GamemeshException error)
            {
                Apply(error.Problem["ticket"]);
                throw;
            }
        }

        private void ReplaceMatch()
        {
            // The feed can skip from a running match to the next ticket, so fetch that match to learn how it ended.
            if (IsPlaying) _ = Time.SettleAsync(_match!.RefreshAsync());
            Joined.Clear();
            _match = _ticket["match"].Exists ? new GameMatch(_ticket, _api, _userId, Joined, _stopped) : null;
            if (IsPlaying) Joined.Set(_match!);
        }

        private void SchedulePoll()
        {
            if (!IsOpen || _stopped.IsCancellationRequested) _poll.Clear();
            else _poll.Set(_ticket["match"]["join_token"].Exists ? GameServerPollMs : PollMs, Poll);
        }

        private async void Poll()
        {
            // A busy server can reach its store, so its feed needs no fallback.
            if (!_api.Budget.IsBusy && _api.Budget.TrySpend()) await Time.SettleAsync(SendAsync("GET", _stopped));
            SchedulePoll();
        }
    }
}
