/** `npm run release -- sync` copies this from package.json. */
export const VERSION = '0.1.0'
