// Two ways to close a kept connection instead of responding to a read, which makes the router retry it.

const usedSockets = new WeakSet()

function isReused({ socket }) {
  const result = usedSockets.has(socket)
  usedSockets.add(socket)
  return result
}

/** The reads that were dropped, until shortly after their retry has ended. */
const retrying = new Set()

/** Drops a fifth of the reads, but never more at once than the ten that the router retries at any load. */
export function drops(request, response, id) {
  const mayDrop = isReused(request) && request.method === "GET" && retrying.size < 10
  if (retrying.has(id)) {
    response.on("close", () => setTimeout(() => retrying.delete(id), 50))
    return false
  }
  if (!mayDrop || Math.random() >= 0.2) return false
  retrying.add(id)
  request.socket.destroy()
  return true
}

const bursts = new Map()

/** Holds the reads of a burst until `size` have arrived, drops `drop` of them, and holds their retries too. */
export function joinBurst(request, query, respond) {
  const burst = bursts.get(query.get("id")) ?? { requests: [], ...Promise.withResolvers() }
  bursts.set(query.get("id"), burst)
  burst.promise.then(respond)
  burst.requests.push({ socket: request.socket, isReused: isReused(request) })
  if (burst.requests.length !== Number(query.get("size"))) return
  const dropped = burst.requests.filter((one) => one.isReused).slice(0, Number(query.get("drop")))
  for (const { socket } of dropped) socket.destroy()
  setTimeout(burst.resolve, 500)
}
