#nullable enable

namespace Gamemesh.Internal
{
    /// <summary>The server's response to a score, which it identifies by its stamp.</summary>
    internal sealed class ScoreReceipt
    {
        public ScoreReceipt(Json json)
        {
            Stamp = json["write"].AsLong();
            ServerTimeMs = json["time"].AsOptionalLong();
            SupersededBy = json["superseded_by"].AsLong();
            MustResend = json["resend"].IsTrue;
        }

        public long Stamp { get; }
        public long? ServerTimeMs { get; }
        public long SupersededBy { get; }
        public bool MustResend { get; }
    }
}
