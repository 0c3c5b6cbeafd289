import { spawn } from "node:child_process"
import { mkdir, stat } from "node:fs/promises"
import type { IncomingMessage } from "node:http"
import { pipeline } from "node:stream/promises"
import { type Static, Type } from "typebox"
import type { PathKind } from "../../ports/containers.ts"
import { read } from "./api-schemas.ts"
import { EngineRefused, open } from "./wire.ts"

const PathStat = Type.Object({ mode: Type.Integer(), mtime: Type.String() })

/**
 * Whether a container sees this machine's folder: an engine on another machine would create an empty one with
 * other permissions and times.
 */
export async function seesFolder(
  socket: string,
  id: string,
  { source, at: inside }: { readonly source: string; readonly at: string },
  signal: AbortSignal,
): Promise<boolean> {
  const before = await stat(source)
  const seen = await statAt(socket, id, inside, signal)
  const after = await stat(source)
  if (!seen) return false
  const at = Date.parse(seen.mtime)
  // Other instances may write to the folder meanwhile.
  const isOfThatMoment = at >= Math.floor(before.mtimeMs) && at <= after.mtimeMs
  return isOfThatMoment && (seen.mode & 0o777) === (after.mode & 0o777)
}

/** Copies a container's folder to `into`; false when there is none. */
export async function filesOf(
  socket: string,
  id: string,
  folder: string,
  into: string,
  signal: AbortSignal,
): Promise<boolean> {
  const response = await archiveOf(socket, id, "GET", folder, signal)
  if (!response) return false
  await mkdir(into)
  // Paths in the tar start with the folder's name; Podman leaves that name empty for a volume.
  const withoutFolder = ["--transform=s,^/,./,S", "--strip-components=1"]
  const args = ["-x", "--ignore-zeros", "--no-same-owner", ...withoutFolder, "-f", "-", "-C", into]
  const tar = spawn("tar", args, { stdio: ["pipe", "ignore", "pipe"] })
  let output = ""
  tar.stderr.on("data", (chunk: Buffer) => {
    output = (output + chunk.toString()).slice(-500)
  })
  const ended = new Promise<void>((resolve, reject) => {
    tar.on("error", reject)
    tar.on("close", (code) =>
      code === 0
        ? resolve()
        : reject(
            new Error(
              `${folder} of the image could not be copied: ${output.trim()}; check the server's free disk space and permissions`,
            ),
          ),
    )
  })
  await Promise.all([ended, pipeline(response, tar.stdin)])
  return true
}

/** Bits of Go's file modes. */
const [folderBit, linkBit] = [2 ** 31, 2 ** 27]

export async function kindAt(
  socket: string,
  id: string,
  path: string,
  signal: AbortSignal,
): Promise<PathKind | undefined> {
  const found = await statAt(socket, id, path, signal)
  if (!found) return undefined
  if (found.mode & linkBit) return "link"
  if (found.mode & folderBit) return "folder"
  return found.mode & 0o111 ? "program" : "file"
}

const tarBlock = 512
const maxTextBytes = 1024 ** 2

/** The first megabyte of a container's file, whose path must be short enough for a plain tar header. */
export async function textAt(
  socket: string,
  id: string,
  path: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const response = await archiveOf(socket, id, "GET", path, signal)
  if (!response) return undefined
  let tar = Buffer.alloc(0)
  for await (const chunk of response) {
    tar = Buffer.concat([tar, chunk])
    if (tar.length > maxTextBytes) break
  }
  for (let at = 0; at + tarBlock <= tar.length; ) {
    const size = Number.parseInt(tar.toString("latin1", at + 124, at + 136), 8) || 0
    // Type x holds extended attributes of the entry that follows.
    if (tar.toString("latin1", at + 156, at + 157) !== "x")
      return tar.toString("utf8", at + tarBlock, at + tarBlock + size)
    at += tarBlock * (1 + Math.ceil(size / tarBlock))
  }
  return undefined
}

async function statAt(
  socket: string,
  id: string,
  path: string,
  signal: AbortSignal,
): Promise<Static<typeof PathStat> | undefined> {
  const response = await archiveOf(socket, id, "HEAD", path, signal)
  if (!response) return undefined
  response.resume()
  const reported = Buffer.from(String(response.headers["x-docker-container-path-stat"] ?? ""), "base64")
  return read(PathStat, JSON.parse(reported.toString("utf8")))
}

const archiveOf = (
  socket: string,
  id: string,
  method: "GET" | "HEAD",
  path: string,
  signal: AbortSignal,
): Promise<IncomingMessage | undefined> =>
  open(socket, { method, path: `/containers/${id}/archive`, query: { path }, signal }).catch(
    (error: unknown) => {
      if (error instanceof EngineRefused && error.status === 404) return undefined
      throw error
    },
  )
