#nullable enable
using System;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Tracks a player's latest ticket and matches, from both HTTP responses and the live feed.
    /// </summary>
    internal sealed class Tickets
    {
        /// <summary>
        /// Polling is a fallback for when the feed's server cannot reach its store.
        /// </summary>
        private const int PollMs = 8_000;

        /// <summary>For a running match that the feed delivers or a game server runs.</summary>
        private const int SlowPollMs = 30_000;

        /// <summary>
        /// The number of retries after another device changes the player's ticket.
        /// </summary>
        private const int MaxRetries = 5;

        private readonly Api _api;
        private readonly string _userId;
        private readonly CancellationToken _stopped;
        private readonly Signal _changed = new();
        private readonly Alarm _poll = new();
        private TicketSnapshot _ticket = TicketSnapshot.None;

        /// <summary>The latest ticket's live match, even if that match has ended.</summary>
        private GameMatch? _match;

        /// <summary>
        /// The last match that started. If the player withdraws from its rematch, the lobby
        /// provides its later offers.
        /// </summary>
        private GameMatch? _played;

        /// <summary>
        /// What a state message builds on. A response can have other fields, from a version that
        /// the socket skipped.
        /// </summary>
        private MatchSnapshot? _feedMatch;

        private bool _hasExposedMatch;
        private Task _play = Task.CompletedTask;
        private CancellationTokenSource? _cancelPlay;
        private bool _isFeedTrusted;

        public Tickets(Api api, string userId, Dispatcher events, CancellationToken stopped)
        {
            _api = api;
            _userId = userId;
            _stopped = stopped;
            Joined = new Event<GameMatch>(events);
            List = new MatchList(api, userId, events, stopped);
        }

        /// <summary>Its value is the live match that the player is in.</summary>
        public Event<GameMatch> Joined { get; }

        public MatchList List { get; }
        public OpenMatches Opened { get; } = new();

        /// <summary>
        /// A match on a game server does not count, because it goes on without this client's
        /// socket.
        /// </summary>
        public bool IsInRunningMatch =>
            IsPlaying && _match!.Status == MatchStatus.Running && _ticket.Match?.JoinToken == null;

        /// <summary>
        /// A queue and a lobby count too, because the first turn can begin at any moment.
        /// </summary>
        public bool AwaitsMatchUpdates => IsOpen && _ticket.Match?.JoinToken == null;

        private string Path => $"/game/players/{Uri.EscapeDataString(_userId)}/ticket";
        private bool IsWaiting => _ticket.Status == TicketStatus.Waiting;
        private bool IsPlaying => _match != null && _match.IsPlaying;
        private bool IsOpen => IsWaiting || IsPlaying;
        private bool MustKeep => IsPlaying || (IsWaiting && _ticket.IsFromBackend);

        public async Task<GameMatch> PlayAsync(TicketSpec spec, CancellationToken cancellation)
        {
            cancellation.ThrowIfCancellationRequested();
            if (_cancelPlay?.IsCancellationRequested == false)
            {
                throw new GamemeshException(
                    "ticket_open",
                    "Another request for a match is pending. Await or cancel it first.");
            }

            using var cancel =
                CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stopped);
            _cancelPlay = cancel;
            var play = FindMatchAsync(_play, spec, cancel.Token);
            _play = play;
            try
            {
                return await play;
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                throw new GamemeshException(
                    "session_ended",
                    "The session ended or disconnected before a match was found.");
            }
            catch (OperationCanceledException)
            {
                throw new OperationCanceledException(cancellation);
            }
            finally
            {
                if (_cancelPlay == cancel)
                {
                    _cancelPlay = null;
                }
            }
        }

        public async Task<GameMatch> OpenAsync(string id, CancellationToken cancellation)
        {
            if (_stopped.IsCancellationRequested)
            {
                throw new GamemeshException(
                    "session_ended",
                    "The session has ended or disconnected. Call StartAsync again.");
            }

            if (Find(id) is GameMatch known)
            {
                return known;
            }

            var requestedAtMs = Time.NowMs;
            var response = await _api.SendAsync(GameMatch.ReadCall(id, _userId), cancellation);
            var snapshot = new MatchSnapshot(response);
            if (snapshot.IsAsync)
            {
                return Follow(snapshot, ticketVersion: null, requestedAtMs);
            }

            // A live match gets its updates through its ticket, which may not have arrived yet.
            if (snapshot.EndReasonFor(_userId) == null && Find(id) == null)
            {
                await SendAsync(new Call("GET", Path), cancellation);
            }

            return Find(id) ?? CreateMatch(snapshot, ticketVersion: null);
        }

        /// <summary>Cancels the ticket of a pending call, and returns that call.</summary>
        public Task CancelAsync()
        {
            _cancelPlay?.Cancel();
            return _play;
        }

        /// <summary>
        /// Responses and feed messages can arrive in any order, so older snapshots are ignored.
        /// </summary>
        public void Apply(TicketSnapshot ticket, double? requestedAtMs = null)
        {
            if (ticket.IsOlderThan(_ticket))
            {
                return;
            }

            // An HTTP response with a newer version shows that the feed is behind.
            if (requestedAtMs != null && _ticket.IsOlderThan(ticket))
            {
                _isFeedTrusted = false;
            }

            // A player who rejoins gets a new GameMatch, because the previous one has raised Ended.
            var isSameTicket = ticket.Number == _ticket.Number;
            _ticket = ticket;
            if (isSameTicket && ticket.Match != null && ticket.Match.Id == _match?.Id)
            {
                _match.Apply(ticket.Match, requestedAtMs);
            }
            else
            {
                ReplaceMatch();
            }

            if (_match != null && ticket.Match != null)
            {
                ApplyRematchOffer(_match, ticket.Match);
            }

            SchedulePoll();
            _changed.Notify();
        }

        public void ApplyTicketMessage(TicketSnapshot ticket)
        {
            _isFeedTrusted = true;
            _feedMatch = ticket.Match;
            Apply(ticket);
        }

        public void ApplyMatchMessage(MatchSnapshot match)
        {
            if (match.IsAsync)
            {
                if (Opened.Find(match.Id) != null)
                {
                    Follow(match, ticketVersion: null, requestedAtMs: null);
                }
                else
                {
                    Opened.KeepMissed(match);
                }

                return;
            }

            _isFeedTrusted = true;
            _feedMatch = match;
            if (match.Id == _ticket.Match?.Id)
            {
                Apply(_ticket with { Match = match });
            }
        }

        public void ApplyStateMessage(StateMessage message)
        {
            if (_feedMatch?.Id == message.MatchId)
            {
                ApplyMatchMessage(_feedMatch with
                {
                    Version = message.Version,
                    State = message.State,
                    Report = message.Report,
                    Log = message.Log,
                    Clock = message.Clock,
                });
            }
        }

        /// <summary>
        /// Polls at the shorter interval until the feed delivers a ticket or a match again.
        /// </summary>
        public void DistrustFeed()
        {
            if (_isFeedTrusted)
            {
                _isFeedTrusted = false;
                SchedulePoll();
            }
        }

        public void ApplyClock(ClockMessage message) =>
            Find(message.MatchId)?.Clock.Apply(message.Reading);

        /// <summary>Ignores a match that the game has opened, but is too old to list.</summary>
        public void UpdateEntry(MatchSnapshot match)
        {
            if (match.Id == _ticket.Match?.Id || List.Contains(match.Id))
            {
                List.ApplyLiveMatch(match, _ticket.Number);
            }
        }

        /// <summary>Reads the match again, if the budget allows it.</summary>
        public void Poll(GameMatch match)
        {
            if (!match.IsAsync)
            {
                Poll();
            }
            else if (_api.Budget.TrySpendOnPoll())
            {
                _ = Time.SettleAsync(match.RefreshAsync());
            }
        }

        private GameMatch? Find(string id) => _match?.Id == id ? _match : Opened.Find(id);

        /// <summary>Opens an asynchronous match, or updates it if it is open.</summary>
        private GameMatch Follow(MatchSnapshot snapshot, long? ticketVersion, double? requestedAtMs)
        {
            var match = Opened.Find(snapshot.Id);
            if (match != null && !match.HasRejoinedIn(snapshot))
            {
                match.Apply(snapshot, requestedAtMs);
                return match;
            }

            match = CreateMatch(snapshot, ticketVersion);
            Opened.Add(match);

            var missed = Opened.TakeMissed(snapshot.Id);
            return missed != null && missed.Version > snapshot.Version
                ? Follow(missed, ticketVersion: null, requestedAtMs: null)
                : match;
        }

        private async Task<GameMatch> FindMatchAsync(
            Task previous,
            TicketSpec spec,
            CancellationToken cancellation)
        {
            await Task.WhenAny(previous);
            var (number, seat) = await OpenTicketAsync(spec, cancellation);
            if (seat != null)
            {
                return seat;
            }

            while (_ticket.Number == number && IsWaiting && !cancellation.IsCancellationRequested)
            {
                await _changed.WaitAsync(cancellation);
            }

            if (cancellation.IsCancellationRequested)
            {
                try
                {
                    await DeleteAsync(number);
                }
                catch (GamemeshException error) when (error.ReportsNoChange)
                {
                    // The ticket that this call has created keeps waiting.
                    throw error.ToOutcomeUnknown();
                }
            }

            var isLatest = _ticket.Number == number;
            if (isLatest && _match != null)
            {
                return _match;
            }

            if (isLatest && _ticket.Match != null)
            {
                return Follow(_ticket.Match, _ticket.Version, requestedAtMs: null);
            }

            cancellation.ThrowIfCancellationRequested();
            return await FindSeatAsync(spec, number, cancellation)
                ?? throw NoMatchError(isLatest ? _ticket.Status : TicketStatus.Canceled);
        }

        /// <summary>
        /// Returns the asynchronous match in which the ticket with this number has seated the
        /// player, if it is the requested one. Another attempt would start a second game.
        /// </summary>
        private async Task<GameMatch?> FindSeatAsync(
            TicketSpec spec,
            long number,
            CancellationToken cancellation)
        {
            if (_ticket.Number == number && _ticket.Match != null)
            {
                var isSamePool = spec.IsForLobby || _ticket.Pool == (spec.Pool ?? "");
                var isSeat = isSamePool && spec.LeadsTo(_ticket.Match, _userId);
                return isSeat ? Follow(_ticket.Match, _ticket.Version, requestedAtMs: null) : null;
            }

            if (_ticket.Number <= number)
            {
                return null;
            }

            try
            {
                var entry = (await List.FetchAsync(cancellation)).FirstOrDefault(
                    one => one.TicketNumber == number && spec.LeadsTo(one.Snapshot, _userId));
                return entry == null ? null : await OpenAsync(entry.Id, cancellation);
            }
            catch (GamemeshException error) when (error.ReportsNoChange)
            {
                // Only a read has failed, so the player may still have the seat.
                throw error.ToOutcomeUnknown();
            }
        }

        private GamemeshException NoMatchError(TicketStatus status) => status switch
        {
            TicketStatus.TimedOut => new GamemeshException(
                "ticket_timed_out",
                "No match was found in time. Call PlayAsync to try again."),
            TicketStatus.Rejected => new GamemeshException(
                "ticket_rejected",
                _ticket.Reason ?? "The ticket was rejected."),
            _ => new GamemeshException(
                "ticket_canceled",
                "Another device or an operator canceled the ticket."),
        };

        /// <summary>
        /// Creates or resumes a ticket. After a cancellation, that ticket may not exist.
        /// </summary>
        private async Task<Outcome> OpenTicketAsync(TicketSpec spec, CancellationToken cancellation)
        {
            var measuring = _api.Servers.ConfirmLatenciesAsync();
            var last = await FetchLastTicketAsync();

            for (var retries = 0; ; retries++)
            {
                var open = IsOpen && spec.MayBeFulfilledBy(last) ? last : null;
                if (open != null && (MustKeep || spec.IsIdenticalTo(open)))
                {
                    return new Outcome(open.Number);
                }

                await measuring;
                cancellation.ThrowIfCancellationRequested();

                // The server accepts the open ticket's number only for an identical request.
                var number = open != null && retries == 0 ? open.Number : last.Number + 1;
                var attempt = new Attempt(number, open, CanRetry: retries < MaxRetries);
                try
                {
                    if (await CreateTicketAsync(spec, attempt, cancellation) is Outcome outcome)
                    {
                        return outcome;
                    }
                }
                catch (GamemeshException error) when (retries > 0 && error.ReportsNoChange)
                {
                    // An earlier attempt may have deleted the player's previous ticket.
                    throw error.ToOutcomeUnknown();
                }

                last = _ticket;
            }
        }

        private async Task<TicketSnapshot> FetchLastTicketAsync()
        {
            try
            {
                await FetchAsync();
                return _ticket;
            }
            catch (GamemeshException error) when (!error.IsTemporary)
            {
                // A 404 means that the player has no ticket yet, and the PUT reports any other
                // permanent error.
                return TicketSnapshot.None;
            }
        }

        /// <summary>Makes one attempt. Returns null if another attempt is needed.</summary>
        private async Task<Outcome?> CreateTicketAsync(
            TicketSpec spec,
            Attempt attempt,
            CancellationToken cancellation)
        {
            var body = new TicketRequest(spec, attempt.Number, _api.Servers.LatenciesMs);
            try
            {
                var requestedAtMs = Time.NowMs;
                var ticket = await SendAsync(new Call("PUT", Path, body), cancellation);

                // If the player already had this seat, the response is its earlier ticket.
                if (ticket.Match?.IsAsync == true)
                {
                    var seat = Follow(ticket.Match, ticket.Version, requestedAtMs);
                    return new Outcome(ticket.Number, seat);
                }

                // If a server crashed while it was seating the player, the ticket has been
                // canceled.
                var hasLostSeat = spec.IsForLobby && _ticket.Status == TicketStatus.Canceled;
                return hasLostSeat && attempt.CanRetry ? null : new Outcome(attempt.Number);
            }
            catch (Exception) when (cancellation.IsCancellationRequested)
            {
                return new Outcome(attempt.Number);
            }
            catch (GamemeshException error)
                when (attempt.Open != null && !spec.IsForLobby && error.Code == "forbidden")
            {
                // If only operators can create tickets in this queue, the player can only keep the
                // existing ticket.
                return new Outcome(attempt.Open.Number);
            }
            catch (GamemeshException error)
            {
                if (error.Code is "ticket_number_used" or "ticket_not_found")
                {
                    // Only the first of these errors includes the ticket that overtook this one.
                    if (error.Problem.Ticket == null)
                    {
                        try
                        {
                            await FetchLastTicketAsync();
                        }
                        catch (GamemeshException failure) when (failure.ReportsNoChange)
                        {
                            throw failure.ToOutcomeUnknown();
                        }
                    }

                    if (await FindSeatAsync(spec, attempt.Number, cancellation) is GameMatch seat)
                    {
                        return new Outcome(attempt.Number, seat);
                    }
                }

                if (!attempt.CanRetry || !IsResolvable(error, spec))
                {
                    throw;
                }

                // Deleting the old ticket is safe now, because the server has validated the new
                // request.
                if (error.Code == "ticket_open" && !MustKeep)
                {
                    await DeleteAsync(attempt.Number - 1);
                }

                return null;
            }
        }

        /// <summary>True if the error is a conflict that another attempt can get past.</summary>
        private bool IsResolvable(GamemeshException error, TicketSpec spec) =>
            error.Problem.Ticket != null && (!MustKeep || spec.MayBeFulfilledBy(_ticket));

        private async Task DeleteAsync(long number)
        {
            try
            {
                await SendAsync(new Call("DELETE", $"{Path}?number={number}"), _stopped);
            }
            catch (GamemeshException error) when (error.Status == 409)
            {
                // The ticket is matched, or was never created.
            }
        }

        private Task<TicketSnapshot> FetchAsync() => SendAsync(new Call("GET", Path), _stopped);

        /// <summary>Returns the response's ticket, which can be older than the latest one.</summary>
        private async Task<TicketSnapshot> SendAsync(Call call, CancellationToken cancellation)
        {
            var requestedAtMs = Time.NowMs;
            try
            {
                var ticket = new TicketSnapshot(await _api.SendTrackedAsync(call, cancellation));
                Apply(ticket, requestedAtMs);
                return ticket;
            }
            catch (GamemeshException error) when (error.Problem.Ticket != null)
            {
                Apply(error.Problem.Ticket, requestedAtMs);
                throw;
            }
        }

        private void ReplaceMatch()
        {
            // The feed can skip from a running match to the next ticket, so fetch that match to
            // learn how it ended.
            if (IsPlaying)
            {
                _ = Time.SettleAsync(_match!.RefreshAsync());
            }

            Joined.Clear();
            var snapshot = _ticket.Match;
            _match = snapshot?.IsAsync == false ? CreateMatch(snapshot, _ticket.Version) : null;
            if (IsPlaying)
            {
                Expose(_match!);
            }
        }

        private void ApplyRematchOffer(GameMatch match, MatchSnapshot snapshot)
        {
            match.ApplyRematchOffer(snapshot.RematchAccepted);

            // A rematch that starts after the player has withdrawn ends the offer on the previous
            // match.
            if (snapshot.HasStarted && snapshot.HasPlayer(_userId))
            {
                _played = match;
            }
            else if (snapshot.RematchOf == _played?.Id)
            {
                _played?.ApplyRematchOffer(snapshot.RematchAccepted);
            }

            // After a restart, the game has no match that could raise the offer.
            if (!_hasExposedMatch && _cancelPlay == null && snapshot.RematchAccepted.Count > 0)
            {
                Expose(match);
            }
        }

        private void Expose(GameMatch match)
        {
            _hasExposedMatch = true;
            Joined.Set(match);
        }

        private GameMatch CreateMatch(MatchSnapshot snapshot, long? ticketVersion) =>
            new(snapshot, ticketVersion, _api, _userId, this, _stopped);

        private void SchedulePoll()
        {
            if (!IsOpen || _stopped.IsCancellationRequested)
            {
                _poll.Clear();
            }
            else
            {
                var isSlow = _ticket.Match?.JoinToken != null
                    || (IsInRunningMatch && _isFeedTrusted);
                _poll.Set(isSlow ? SlowPollMs : PollMs, Poll);
            }
        }

        private async void Poll()
        {
            // A new socket delivers the ticket by itself.
            if (!_api.DelaysRequests && _api.Budget.TrySpendOnPoll())
            {
                await Time.SettleAsync(FetchAsync());
            }

            SchedulePoll();
        }

        /// <summary>
        /// One attempt to create a ticket. <c>Open</c> is the player's open ticket, if it may
        /// fulfill the same request.
        /// </summary>
        private sealed record Attempt(long Number, TicketSnapshot? Open, bool CanRetry);

        /// <summary>
        /// The number of the ticket to wait for, unless it already has a seat in an asynchronous
        /// match.
        /// </summary>
        private sealed record Outcome(long Number, GameMatch? Seat = null);
    }
}
