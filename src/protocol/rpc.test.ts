import { once } from "node:events"
import { rm } from "node:fs/promises"
import type { IncomingMessage } from "node:http"
import type { Socket } from "node:net"
import { join } from "node:path"
import { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import { expect, it, onTestFinished } from "vitest"
import type { Agent } from "../ports/agent.ts"
import { testFolder } from "../testing/folders.ts"
import { agentClient, bindAgent } from "./agent-rpc.ts"
import { RemoteError, RpcError } from "./errors.ts"
import type { Peer } from "./legacy/error-responses.ts"
import { nothing, object, string } from "./readers.ts"
import {
  type BoundMethod,
  bind,
  type Connection,
  call,
  type Methods,
  overSocket,
  serveOnSocket,
} from "./rpc.ts"

const signal = AbortSignal.timeout(120_000)
const fence = { app: "papi", epoch: 1, generation: 1 }
const digest = `sha256:${"d".repeat(64)}` as const
const methods = {
  save: { endpoint: "PUT /note", request: object({ note: string }), response: nothing },
} as const satisfies Methods

class Unreachable extends Error {}

const connectionTo = (peer: Peer, path: string): Connection => ({
  peer,
  open: overSocket(path),
  unreachable: () => new Unreachable(),
})

async function serve(
  peer: Peer,
  bound: readonly BoundMethod[],
  path = join(testFolder(), "rpc.sock"),
): Promise<Connection> {
  const server = await serveOnSocket(path, { peer, methods: bound, maxBodyBytes: 200 })
  onTestFinished(server.close)
  return connectionTo(peer, path)
}

const agentWith = async (implemented: Partial<Agent>): Promise<Agent> =>
  agentClient("local", await serve("agent", bindAgent(implemented as Agent)))

it.each([
  ["agent", new RpcError("stale", "too old"), "stale"],
  ["router", new RpcError("not-saved", "too old"), "not-saved"],
  ["router", new Error("too old"), "internal"],
  ["agent", new RemoteError("router", "stale", "too old"), "internal"],
] as const)("gives the caller the code of an error in the %s: %s", async (peer, error, code) => {
  const connection = await serve(peer, bind(methods, { save: () => Promise.reject(error) }))
  await expect(call(connection, methods.save, { note: "" }, signal)).rejects.toMatchObject({
    code,
    reason: error.message,
  })
})

it.each(["agent", "router"] as const)("rejects bad calls to the %s before any handler runs", async (peer) => {
  const notes: string[] = []
  const connection = await serve(peer, bind(methods, { save: async ({ note }) => void notes.push(note) }))
  const codeOf = (endpoint: "PUT /note" | "PUT /other", request: unknown): Promise<unknown> =>
    call<unknown, unknown>(connection, { ...methods.save, endpoint }, request, signal).catch(
      ({ code }) => code,
    )
  expect(await codeOf("PUT /note", { note: 1 })).toBe("invalid")
  expect(await codeOf("PUT /note", { note: "a".repeat(200) })).toBe("too-large")
  expect(await codeOf("PUT /other", { note: "a" })).toBe("unknown-method")
  expect(notes).toEqual([])
})

it("tells a missing peer from a call that was cancelled", async () => {
  const missing = connectionTo("agent", join(testFolder(), "none.sock"))
  await expect(call(missing, methods.save, { note: "" }, signal)).rejects.toBeInstanceOf(Unreachable)
  const caller = new AbortController()
  const reason = new Error("cancelled")
  const connection = await serve(
    "agent",
    bind(methods, { save: () => new Promise(() => caller.abort(reason)) }),
  )
  await expect(call(connection, methods.save, { note: "" }, caller.signal)).rejects.toBe(reason)
})

it("streams archives in both directions, beyond the size limit of JSON bodies", async () => {
  const content = "tar".repeat(100_000)
  const received: unknown[] = []
  const agent = await agentWith({
    getArtifact: async (_digest, _signal, lean) => Readable.from([lean ? "lean" : content]),
    async putArtifact(sender, name, tar) {
      received.push(sender, name, await text(tar))
      return { kind: "done" }
    },
  })
  const download = async (lean: boolean) =>
    (await agent.getArtifact?.(digest, signal, lean)) ?? Readable.from([])
  expect(await text(await download(true))).toBe("lean")
  expect(await agent.putArtifact?.(fence, digest, await download(false), signal)).toEqual({ kind: "done" })
  expect(received).toEqual([fence, digest, content])
})

it("reports a method that the agent lacks as unsupported", async () => {
  const agent = await agentWith({})
  await expect(agent.removeGroup?.(fence, "papi-1", "done", signal)).rejects.toMatchObject({
    code: "unsupported",
  })
})

it("rejects a response that does not match its declaration", async () => {
  const agent = await agentWith({ fence: async () => JSON.parse('{"kind":"maybe"}') })
  await expect(agent.fence("papi", 1, signal)).rejects.toThrow("invalid response to POST /v1/fence")
})

it("reuses a connection, and repeats a call only if a reused one breaks", async () => {
  const sockets: Socket[] = []
  const save = async ({ note }: { readonly note: string }, request: Readable): Promise<undefined> => {
    const { socket } = request as IncomingMessage
    if (note === "break any" || (note === "break reused" && sockets.includes(socket))) socket.destroy()
    sockets.push(socket)
  }
  const connection = await serve("router", bind(methods, { save }))
  for (const note of ["", "", "break reused"]) await call(connection, methods.save, { note }, signal)
  await expect(call(connection, methods.save, { note: "break any" }, signal)).rejects.toThrow()
  expect(sockets.map((socket) => sockets.indexOf(socket))).toEqual([0, 0, 0, 3, 3, 5])
})

it("reuses no connection to a peer whose socket has been taken over or removed", async () => {
  const path = join(testFolder(), "rpc.sock")
  const reached: string[] = []
  const start = (name: string) =>
    serve("router", bind(methods, { save: async () => void reached.push(name) }), path)
  const connection = await start("first")
  const save = () => call(connection, methods.save, { note: "" }, signal)
  await save()
  await start("second")
  await save()
  expect(reached).toEqual(["first", "second"])
  await rm(path)
  await expect(save()).rejects.toThrow(Unreachable)
})

it("cancels a query when its caller gives up, but not a command", async () => {
  const [query, command] = [Promise.withResolvers<AbortSignal>(), Promise.withResolvers<AbortSignal>()]
  const agent = await agentWith({
    observe: (_apps, limit) => new Promise(() => query.resolve(limit)),
    setRoutes: (_fence, _routes, limit) => new Promise(() => command.resolve(limit)),
  })
  const caller = new AbortController()
  void Promise.allSettled([agent.setRoutes(fence, [], caller.signal), agent.observe([], caller.signal)])
  const [ofQuery, ofCommand] = await Promise.all([query.promise, command.promise])
  caller.abort()
  await once(ofQuery, "abort")
  expect(ofCommand.aborted).toBe(false)
})
