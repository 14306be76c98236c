import { closeSync, constants, openSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'

/**
 * Makes this process fail to write the meta page, and no other page, until it reopens the folder. LMDB writes that page
 * through a separate file descriptor with `O_DSYNC`, which this function replaces with a read-only one.
 */
export function breakMetaPageWrites(folder: string): void {
  const path = join(folder, DATA_FILE)
  const { dev, ino } = statSync(path)
  const descriptor = readdirSync('/proc/self/fd')
    .map(Number)
    .find((candidate) => {
      const file = statSync(`/proc/self/fd/${candidate}`, { throwIfNoEntry: false })
      return file?.dev === dev && file.ino === ino && isSynchronous(candidate)
    })
  if (descriptor === undefined) throw new Error('LMDB has no file descriptor for the meta page')

  closeSync(descriptor)
  // Each call takes the lowest free number.
  let opened = -1
  while (opened < descriptor) opened = openSync(path, 'r')
}

function isSynchronous(descriptor: number): boolean {
  const [, flags = ''] =
    /^flags:\s+(\d+)$/m.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8')) ?? []
  return (Number.parseInt(flags, 8) & constants.O_DSYNC) !== 0
}
