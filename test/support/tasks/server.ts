// A studio's server. Its hook answers a number at once, and sends any other task to the service at TASK_SERVICE.
import { serve } from 'gamemesh'

const { TASK_SERVICE = '', PORT } = process.env

await serve({
  async onTask({ id, task, signal }) {
    if (typeof task === 'number') return {}

    const body = JSON.stringify({ id, port: Number(PORT) })
    const answer: unknown = await (await fetch(TASK_SERVICE, { method: 'POST', body, signal })).json()
    if (answer === 'block') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
    return answer
  },
})
