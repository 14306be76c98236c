/** The files of a project whose `lib/card.ts` uses syntax and imports that the bundler accepts, but Node does not. */
export const BUNDLER_ONLY_FILES = {
  'tsconfig.json': JSON.stringify({
    compilerOptions: {
      allowJs: true,
      jsx: 'preserve',
      jsxImportSource: 'markup',
      paths: { '@/*': ['./lib/*'] },
    },
  }),
  'lib/card.ts': `import { Label, Suit } from '@/suits'
    import name from '@/name.md?raw'
    import color from './color.txt'
    import { back } from 'backs'
    import deck from './deck.json'
    import { Rank } from './rank.js'
    import { face } from './faces'
    export const card: Label = [back, color, name, new Rank(12).value, Suit[Suit.Hearts], deck.size, face.name].join(' ')`,
  'lib/faces/index.tsx': `import 'markup/theme'
    import image from '@/faces/smile.png?url'
    import { frame } from './frame'
    import { mood } from './mood.js'
    export const face = { name: mood as string, image, element: <img src={image} frame={frame} /> }`,
  'lib/faces/frame.jsx': `import './frame.css'\nexport const frame = <div />`,
  'lib/faces/frame.css': '.frame { color: red }',
  'lib/faces/mood.tsx': `export const mood = 'smiling'`,
  'lib/faces/smile.png': '\x89PNG',
  'lib/suits/index.ts': 'export enum Suit { Hearts }\nexport type Label = string',
  'lib/rank.ts': 'export class Rank { constructor(readonly value: number) {} }',
  'lib/deck.json': '{ "size": 52 }',
  'lib/name.md': 'queen',
  'lib/color.txt': 'red',
  'node_modules/backs/package.json': '{ "module": "backs.tsx" }',
  'node_modules/backs/backs.tsx': `export const back: string = 'plain'`,
  'node_modules/markup/package.json': JSON.stringify({
    exports: { './jsx-runtime': './runtime.mjs', './theme': './theme.css' },
  }),
  'node_modules/markup/runtime.mjs': 'export const jsx = (type, props) => ({ type, props })',
  'node_modules/markup/theme.css': 'body { margin: 0 }',
}

/** The value of that module's `card` export. */
export const BUNDLER_ONLY_OUTPUT = 'plain red queen 12 Hearts 52 smiling'
