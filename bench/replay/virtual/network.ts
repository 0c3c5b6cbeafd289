import { EventEmitter } from "node:events"
import { syncBuiltinESMExports } from "node:module"
import net from "node:net"
import { soon } from "./time.ts"

type OnRead = { readonly buffer: Buffer; readonly callback: (size: number, buffer: Buffer) => unknown }

const maxRead = 64 * 1024
const servers = new Map<number, Server>()

/** Replaces TCP in this process with connections in memory that have no delay, and frees all of their ports. */
export function installVirtualNetwork(): void {
  servers.clear()
  Object.assign(net, { connect, createServer: () => new Server() })
  syncBuiltinESMExports()
}

export function connect({ port, onread }: { readonly port: number; readonly onread?: OnRead }): Socket {
  const socket = new Socket(onread)
  const accepted = Socket.peerOf(socket)
  soon(() => {
    const server = servers.get(port)
    if (!server) return void socket.destroy(systemError("ECONNREFUSED"))
    server.emit("connection", accepted)
    if (!socket.destroyed) socket.emit("connect")
  })
  return socket
}

export class Server extends EventEmitter {
  #port = 0

  listen({ port }: { readonly port: number }, listening?: () => void): this {
    this.#port = port
    servers.set(port, this)
    if (listening) soon(listening)
    return this
  }

  address(): { readonly port: number } {
    return { port: this.#port }
  }

  close(): void {
    if (servers.get(this.#port) === this) servers.delete(this.#port)
  }
}

/** The part of `net.Socket` that the router uses. It has no file descriptor, and its buffer is never full. */
export class Socket extends EventEmitter {
  readonly remoteAddress = "127.0.0.1"
  readonly writableNeedDrain = false
  readonly writableLength = 0
  writable = true
  destroyed = false
  readableEnded = false
  readonly #onread: OnRead | undefined
  readonly #unread: (Buffer | "end")[] = []
  #peer: Socket | undefined
  #isPaused = false

  constructor(onread?: OnRead) {
    super()
    this.#onread = onread
  }

  static peerOf(socket: Socket): Socket {
    const peer = new Socket()
    peer.#peer = socket
    socket.#peer = peer
    return peer
  }

  write(data: string | Buffer, encoding?: BufferEncoding): boolean {
    if (this.writable) this.#send(typeof data === "string" ? Buffer.from(data, encoding) : data)
    return true
  }

  end(done?: () => void): void {
    if (this.writable) this.#send("end")
    this.writable = false
    if (done) soon(done)
    if (this.readableEnded) this.destroy()
  }

  /** The peer learns of it as a reset, so that it also notices while it is only waiting. */
  destroy(error?: Error): void {
    if (this.destroyed) return
    this.destroyed = true
    this.writable = false
    soon(() => {
      if (error && this.listenerCount("error") > 0) this.emit("error", error)
      this.emit("close")
    })
    soon(() => this.#peer?.destroy(systemError("ECONNRESET")))
  }

  resetAndDestroy(): void {
    this.destroy()
  }

  destroySoon(): void {
    this.destroy()
  }

  isPaused(): boolean {
    return this.#isPaused
  }

  pause(): this {
    this.#isPaused = true
    return this
  }

  resume(): this {
    this.#isPaused = false
    if (this.#unread.length > 0) soon(() => this.#read())
    return this
  }

  cork(): void {}

  uncork(): void {}

  #send(data: Buffer | "end"): void {
    const peer = this.#peer
    if (!peer) return
    soon(() => {
      peer.#unread.push(data)
      peer.#read()
    })
  }

  #read(): void {
    while (!this.#isPaused && !this.destroyed) {
      const data = this.#unread.shift()
      if (!data) return
      if (data === "end") {
        this.readableEnded = true
        this.emit("end")
        if (!this.writable) this.destroy()
      } else if (this.#onread) {
        const { buffer, callback } = this.#onread
        const size = data.copy(buffer, 0, 0, maxRead)
        if (size < data.length) this.#unread.unshift(data.subarray(size))
        callback(size, buffer)
      } else this.emit("data", data)
    }
  }
}

const systemError = (code: string): Error => Object.assign(new Error(code), { code })
