namespace System.Runtime.CompilerServices
{
    /// <summary>Records need this type, and .NET Standard 2.0 does not define it.</summary>
    internal static class IsExternalInit { }
}
