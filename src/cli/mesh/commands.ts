interface ControlCommandInfo {
  /** The arguments that are no flags. */
  readonly args?: string
  readonly description: string
}

/** What can be asked of a running node: `gamemesh <name>` or `gamemesh node <name>`. */
export const CONTROL_COMMANDS = {
  status: { description: 'the node: name, address, cluster, number of members' },
  members: { description: 'all members with their states: alive, suspicious, dead or left' },
  keys: { args: '[PREFIX]', description: 'keys with their values' },
  get: { args: 'KEY', description: 'the value of a key' },
  set: { args: 'KEY VALUE', description: 'sets a key; VALUE is JSON, or else a text' },
  delete: { args: 'KEY', description: 'deletes a key' },
  watch: { args: '[PREFIX]', description: 'changes of keys as they happen' },
  broadcast: { args: 'NAME [PAYLOAD]', description: 'sends an event to every node' },
  events: { description: 'what happens, broadcasts included' },
  query: {
    args: 'NAME [PAYLOAD]',
    description: 'asks nodes; any node of the command line answers "ping" and "version"',
  },
  rtt: { args: '[MEMBER]', description: 'smoothed round trips' },
  stats: { description: 'figures of engine and transport' },
  meta: { args: 'KEY=VALUE …', description: 'adds to the metadata of the node' },
  leave: { description: 'the node tells the others that it leaves, and ends' },
} satisfies Readonly<Record<string, ControlCommandInfo>>

export type ControlCommand = keyof typeof CONTROL_COMMANDS

export function isControlCommand(arg: string | undefined): arg is ControlCommand {
  return arg !== undefined && Object.hasOwn(CONTROL_COMMANDS, arg)
}
