// An export contains the cluster secret, and can have any name, so Vite's `server.fs.deny` cannot protect it.
import { ReadStream } from 'node:fs'
import type { Connect, Logger } from 'vite'
import { isExportFile } from '../cli/transfer/export-file.ts'

const describeDenial = (path: string) => `${path} is a Gamemesh export, so Vite does not serve it.`

/** A `load` hook, which covers requests such as `/dump.json?import` and `/dump.json?raw`. */
export function denyExportModules(id: string): void {
  const path = id.replace(/[?#].*/s, '')
  if (isExportFile(path)) throw new Error(describeDenial(path))
}

/**
 * Checks the file that Vite is about to send instead of the URL, because many URLs lead to the same file.
 * The status has been set by then, so the middleware closes the connection.
 */
export function denyExportFiles(logger: Logger): Connect.NextHandleFunction {
  return (_req, res, next) => {
    res.once('pipe', (source) => {
      if (!(source instanceof ReadStream) || !isExportFile(String(source.path))) return

      logger.error(describeDenial(String(source.path)))
      source.destroy()
      res.destroy()
    })
    next()
  }
}
