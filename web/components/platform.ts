/** Whether the visitor uses Windows, where a command that they copy must work in cmd.exe and PowerShell. */
export const isWindows = navigator.userAgent.includes('Windows')
