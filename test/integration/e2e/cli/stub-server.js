// A fake server for the supervisor's tests. It responds with its PID, and BEHAVIOR selects how it fails.
import { createServer } from 'node:http'
import { stopWithParent } from '../../../../src/cli/signals.ts'

const { PORT, BEHAVIOR } = process.env

if (BEHAVIOR === 'fails') {
  process.stderr.write('the store cannot be opened\n')
  process.exit(1)
}
// Node installs its signal handlers from this event.
if (BEHAVIOR === 'dies from signals') process.removeAllListeners('newListener')
const server = createServer((request, response) => response.end(String(process.pid)))
server.listen(Number(PORT), '127.0.0.1')
process.on('SIGTERM', () => {
  if (BEHAVIOR === 'does not stop') return
  process.stdout.write('finished\n')
  process.exit(0)
})
stopWithParent()
