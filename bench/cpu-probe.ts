// Loaded into each server with `--import`, so that the benchmark can read its CPU time on any operating system.
process.on('message', () => process.send?.(process.cpuUsage()))
