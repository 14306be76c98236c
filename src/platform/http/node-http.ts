/**
 * What Gamemesh uses of Node's `http`. An `import` of it would also load Node's fetch and WebSockets: 1 MB in an idle server,
 * and a quarter of the CPU time in which a command of the mesh starts.
 */
export const { Agent, createServer, request, ServerResponse, STATUS_CODES } =
  process.getBuiltinModule('node:http')
