import type { StartedTestContainer } from 'testcontainers'
import { freePorts } from '../ports.ts'
import {
  type CassandraCluster,
  type ClusterNode,
  type ClusterRequest,
  ProviderUnavailableError,
  failureReason,
} from './cluster.ts'
import { CASSANDRA_IMAGE, HEAP, IMAGE_SETTINGS, settingsAsJvmFlags } from './settings.ts'

const NATIVE_PORT = 9042
const START_TIMEOUT_MS = 240_000

/**
 * Supports a single node only.
 * Several nodes need an address each, and container addresses are not reachable from the host on every platform.
 */
export async function checkDocker(request: ClusterRequest): Promise<void> {
  if ((request.nodes ?? 1) !== 1) throw new ProviderUnavailableError('starts one node only')
  if (request.addressForDrivers) throw new ProviderUnavailableError('cannot advertise another address')
  if (request.env) throw new ProviderUnavailableError('cannot pass environment variables')
  const { getContainerRuntimeClient } = await import('testcontainers')
  try {
    await getContainerRuntimeClient()
  } catch (error) {
    throw new ProviderUnavailableError(`no Docker engine responds (${failureReason(error)})`, {
      cause: error,
    })
  }
}

/** Starts one node in a container. The Testcontainers reaper removes the container even if this process is killed. */
export async function startInDocker(request: ClusterRequest): Promise<CassandraCluster> {
  await checkDocker(request)
  const { GenericContainer, Wait } = await import('testcontainers')
  const container = await new GenericContainer(CASSANDRA_IMAGE)
    // Docker would choose a different port each time the node restarts.
    .withExposedPorts({ container: NATIVE_PORT, host: await freePorts(1, ['0.0.0.0']) })
    .withEnvironment({
      MAX_HEAP_SIZE: HEAP,
      HEAP_NEWSIZE: '128M',
      JVM_EXTRA_OPTS: settingsAsJvmFlags({ ...IMAGE_SETTINGS, ...request.settings }).join(' '),
    })
    .withWaitStrategy(Wait.forAll([Wait.forListeningPorts(), Wait.forLogMessage(/Startup complete/)]))
    .withStartupTimeout(START_TIMEOUT_MS)
    .start()
  const node = await controlNode(container)
  return {
    hosts: [node.host],
    nodes: [node],
    shell: async (script) => {
      const { exitCode, output } = await container.exec(['sh', '-ec', script], { user: 'cassandra' })
      if (exitCode !== 0) throw new Error(output)
      return output
    },
    description: `Docker, ${CASSANDRA_IMAGE}`,
    stop: async () => {
      await container.stop()
    },
  }
}

async function controlNode(container: StartedTestContainer): Promise<ClusterNode> {
  const { getContainerRuntimeClient } = await import('testcontainers')
  const handle = (await getContainerRuntimeClient()).container.getById(container.getId())
  // `pause` and `resume` return immediately, so their requests are queued to keep them in order.
  let queue: Promise<unknown> = Promise.resolve()
  const signal = (name: NodeJS.Signals) => (queue = queue.then(() => handle.kill({ signal: name })))
  return {
    host: `${container.getHost()}:${container.getMappedPort(NATIVE_PORT)}`,
    async kill() {
      await signal('SIGKILL')
      await handle.wait()
    },
    start: () => container.restart(),
    pause: () => void signal('SIGSTOP'),
    resume: () => void signal('SIGCONT'),
  }
}
