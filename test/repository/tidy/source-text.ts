// A minimal TypeScript scanner that separates code from comments, strings and regular expressions. The native compiler
// has no API for this, and the checks must not report words in comments.

export interface SourceText {
  /** The code with comments blanked out. Each string is replaced by `"n"`, where n is its index in `strings`. */
  readonly code: string
  readonly strings: readonly string[]
}

/** A slash after one of these tokens starts a regular expression. Any other slash is a division. */
const BEFORE_REGEX =
  /(?:^|[(,=:[!&|?{};+\-*%<>~^]|\b(?:return|typeof|case|in|of|do|else|void|await|yield|throw|new))\s*$/

export function readSource(source: string): SourceText {
  const strings: string[] = []
  let code = ''
  let position = 0
  /** The brace depth at each open `${`, used to find its closing brace. */
  const templates: number[] = []
  let depth = 0

  const keep = (literal: string) => {
    code += `"${strings.length}"`
    strings.push(literal)
  }
  /** Reads a template's text from `position` up to its end or its next `${`. */
  const readTemplate = () => {
    const end = findTemplatePartEnd(source, position)
    keep(source.slice(position, end))
    if (source[end] === '`' || end >= source.length) {
      position = end + 1
      return
    }
    code += '+('
    templates.push(depth)
    depth += 1
    position = end + 2
  }

  while (position < source.length) {
    const char = source.charAt(position)
    const nextTwo = source.slice(position, position + 2)
    if (nextTwo === '//') position = findEnd(source, '\n', position, 0)
    else if (nextTwo === '/*') {
      const end = findEnd(source, '*/', position + 2, 2)
      code += ` ${source.slice(position, end).replaceAll(/[^\n]/g, '')}`
      position = end
    } else if (char === "'" || char === '"') {
      const end = findStringEnd(source, position)
      keep(source.slice(position + 1, end))
      position = end + 1
    } else if (char === '`') {
      position += 1
      readTemplate()
    } else if (char === '}' && templates.at(-1) === depth - 1) {
      templates.pop()
      depth -= 1
      code += ')+'
      position += 1
      readTemplate()
    } else if (char === '/' && BEFORE_REGEX.test(code.slice(-20))) {
      const end = findRegexEnd(source, position)
      keep(source.slice(position, end))
      position = end
    } else {
      if (char === '{') depth += 1
      if (char === '}') depth -= 1
      code += char
      position += 1
    }
  }
  return { code, strings }
}

function findEnd(source: string, delimiter: string, from: number, length: number): number {
  const found = source.indexOf(delimiter, from)
  return found === -1 ? source.length : found + length
}

function findStringEnd(source: string, start: number): number {
  const quote = source[start]
  let position = start + 1
  while (position < source.length && source[position] !== quote && source[position] !== '\n')
    position += source[position] === '\\' ? 2 : 1
  return position
}

function findTemplatePartEnd(source: string, start: number): number {
  let position = start
  while (
    position < source.length &&
    source[position] !== '`' &&
    source.slice(position, position + 2) !== '${'
  )
    position += source[position] === '\\' ? 2 : 1
  return position
}

function findRegexEnd(source: string, start: number): number {
  let position = start + 1
  let inClass = false
  while (position < source.length && source[position] !== '\n') {
    const char = source[position]
    if (char === '\\') position += 1
    else if (char === '[') inClass = true
    else if (char === ']') inClass = false
    else if (char === '/' && !inClass) break
    position += 1
  }
  position += 1
  while (/[a-z]/.test(source[position] ?? '')) position += 1
  return position
}
