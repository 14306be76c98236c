import { errorMessage } from '../../base/errors.ts'
import { advertisedAddress } from '../../mesh/sdk/create-node.ts'
import { checkNetwork } from '../../mesh/transport/addresses.ts'
import { readEnvironment } from '../../platform/config/env.ts'
import { type NodeConfig, loadNodeConfig, nodeSettings } from '../../mesh-node/config.ts'
import { text } from '../../platform/config/parsers.ts'
import { type Command, UsageError, parseRawFlags, runWithHelp } from '../flags.ts'
import { EXIT_USAGE, SHELL_COMMAND, reportProblems, printNotice } from '../terminal.ts'
import { runControlCommand } from './control-command.ts'
import { isControlCommand } from './commands.ts'
import { openLayer } from './open-layer.ts'

export const NODE = {
  name: 'node',
  description: 'A node of the mesh. It runs until it is stopped; Ctrl-C tells the others that it leaves.',
  flags: {
    ...nodeSettings,
    config: {
      placeholder: 'FILE',
      parse: text,
      description:
        'a file with lines "flag = value", such as "tls-key = node.pem" or "open-reads = true" (default: none); the ' +
        'environment (GAMEMESH_TLS_KEY …) overrides it, and flags override both',
    },
  },
  notes: `Flags take one dash or two; -nodeAddr and --node-addr are the same.
Standard output has the lines "Node joined: NAME", "Node left: NAME" and "Node updated: NAME".
Talk to a running node with "${SHELL_COMMAND} members" and others: "${SHELL_COMMAND} members --help".`,
} satisfies Command

/** `gamemesh node …`: a node of the mesh until it is stopped, or a command for a running one. */
export function node(argv: readonly string[]): Promise<number> {
  const [first] = argv
  if (isControlCommand(first)) return runControlCommand(first, argv.slice(1), true)
  return runWithHelp(NODE, argv, async () => {
    const { environment, invalidLines } = readEnvironment()
    const loaded = loadNodeConfig(parseRawFlags(NODE, argv), environment)
    if (!loaded.ok || invalidLines.length > 0) {
      reportProblems(loaded.ok ? [] : loaded.problems, invalidLines)
      return EXIT_USAGE
    }
    const { config } = loaded
    const opened = await openLayer(config)
    await checkAddress(config)
    if (opened.kind === 'plain' && (await isPubliclyExposed(config))) printNotice(EXPOSURE_WARNING)
    // Loaded late, so that a wrong configuration is reported at once.
    const { runNode } = await import('./run-node.ts')
    return runNode(config, opened)
  })
}

/** The network type is that of the address which the others get. */
async function checkAddress({ clusterNetwork, nodeAddr, advertise }: NodeConfig): Promise<void> {
  try {
    await checkNetwork(clusterNetwork, advertise ?? advertisedAddress(nodeAddr, clusterNetwork) ?? nodeAddr)
  } catch (error) {
    const flag = advertise === undefined ? '-nodeAddr' : '-advertise'
    throw new UsageError(`${flag}: ${errorMessage(error)}`, { cause: error })
  }
}

const EXPOSURE_WARNING =
  'warning: every program that reaches this node can read and change the mesh, and nothing is encrypted; use certificates ' +
  '(--tls-key, --tls-cert, --tls-ca) or a secret (--secret-file) on all nodes'

/** A private network is trusted, and so is this machine. */
export async function isPubliclyExposed({
  clusterNetwork,
  nodeAddr,
}: Pick<NodeConfig, 'clusterNetwork' | 'nodeAddr'>): Promise<boolean> {
  if (clusterNetwork === 'PUBLIC' || clusterNetwork === 'PRIVATE') return clusterNetwork === 'PUBLIC'
  return checkNetwork('LOCAL', nodeAddr).then(
    () => false,
    () => true,
  )
}
