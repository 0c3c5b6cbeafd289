import { readFileSync, statSync } from "node:fs"
import { createServer, type Server } from "node:tls"

/** The files of a certificate and its key, which are read again when they change. */
export type TlsFiles = { readonly cert: string; readonly key: string }

const pollIntervalMs = 1_000

/**
 * A TLS server that uses a replaced certificate for new clients, once it matches its key. Throws when the
 * first certificate cannot be read.
 */
export function createSecureServer(files: TlsFiles): Server {
  let seen = versionOf(files)
  const server = createServer({
    ...read(files),
    minVersion: "TLSv1.2",
    ALPNProtocols: ["h2", "http/1.1"],
    handshakeTimeout: 10_000,
    allowHalfOpen: true,
    noDelay: true,
  })
  const timer = setInterval(() => {
    const current = versionOf(files)
    if (current === seen || current === undefined) return
    try {
      server.setSecureContext({ ...read(files), minVersion: "TLSv1.2" })
      seen = current
    } catch {
      // During a renewal, one of the two files is replaced first.
    }
  }, pollIntervalMs)
  timer.unref()
  server.on("close", () => clearInterval(timer))
  server.on("tlsClientError", (_error, socket) => socket.destroy())
  return server
}

const read = ({ cert, key }: TlsFiles) => ({ cert: readFileSync(cert), key: readFileSync(key) })

/** Identifies the current versions of both files; undefined while one is missing. */
function versionOf(files: TlsFiles): string | undefined {
  try {
    return [files.cert, files.key]
      .map((file) => statSync(file))
      .map(({ ino, mtimeMs, size }) => `${ino}.${mtimeMs}.${size}`)
      .join(" ")
  } catch {
    return undefined
  }
}
