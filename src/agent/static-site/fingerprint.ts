import { basename } from "node:path"

const frameworkFolder = /^(_next\/static|_app\/immutable|_astro)\//
/** webpack, Parcel, Hugo: `main.3f2a9c1b.js`. Digits alone may be a date. */
const hexHash =
  /[.-](?=\d*[a-f])(?=[a-f]*\d)[0-9a-f]{8,}\.(chunk\.)?(m?js|css|svg|png|jpe?g|webp|avif|woff2?|wasm)$/
/** Vite: `assets/index-BQ7x_k2a.js`. esbuild: `main-5QW2XJ4T.js`. */
const shortHash = /(^|\/)assets\/.*[.-](?=[\w-]*[A-Z\d])[\w-]{8}\.(?!html)\w+$|-[A-Z2-7]{8}\.(js|css)$/

/** Whether a file's name changes with its content. A committed `assets/Font-SemiBold.ttf` only looks hashed. */
export const isFingerprinted = (path: string, sourceNames: ReadonlySet<string>): boolean =>
  frameworkFolder.test(path) ||
  hexHash.test(path) ||
  (shortHash.test(path) && !sourceNames.has(basename(path)))
