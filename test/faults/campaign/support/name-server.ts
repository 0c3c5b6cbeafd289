import { createSocket, type Socket } from "node:dgram"
import { once } from "node:events"

export type NameServerBehaviour = "truth" | "failure" | "silence" | "lies"

/** An address without a server. */
const nowhere = [127, 9, 9, 9]

/** A name server with one address for every name, which can fail, stay silent or give a wrong address. */
export class NameServer {
  behaviour: NameServerBehaviour = "truth"
  asked = 0
  readonly #socket: Socket

  private constructor(socket: Socket) {
    this.#socket = socket
  }

  /** Listens on port 53 of a loopback address; throws where that is not allowed. */
  static async start(address: string): Promise<NameServer> {
    const socket = createSocket("udp4")
    const server = new NameServer(socket)
    socket.on("message", (query, from) => {
      server.asked += 1
      if (server.behaviour !== "silence")
        socket.send(responseTo(query, server.behaviour), from.port, from.address)
    })
    socket.bind(53, address)
    await once(socket, "listening")
    return server
  }

  stop(): void {
    this.#socket.close()
  }
}

/** RFC 1035: repeats the question and adds one address if it asks for one. */
function responseTo(query: Buffer, behaviour: NameServerBehaviour): Buffer {
  let end = 12
  while ((query[end] ?? 0) !== 0) end += (query[end] ?? 0) + 1
  const question = query.subarray(12, end + 5)
  const isAddressQuery = query.readUInt16BE(end + 1) === 1
  const found = isAddressQuery && behaviour !== "failure"
  const head = Buffer.alloc(12)
  query.copy(head, 0, 0, 2)
  head.writeUInt16BE(behaviour === "failure" ? 0x8182 : 0x8180, 2)
  head.writeUInt16BE(1, 4)
  head.writeUInt16BE(found ? 1 : 0, 6)
  if (!found) return Buffer.concat([head, question])
  const record = Buffer.from([0xc0, 0x0c, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4])
  return Buffer.concat([head, question, record, Buffer.from(behaviour === "lies" ? nowhere : [127, 0, 0, 1])])
}
