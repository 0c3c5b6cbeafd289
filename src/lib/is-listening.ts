import { connect } from "node:net"

/** Whether a process listens on a unix socket. */
export const isListening = (path: string): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(path)
    socket.once("connect", () => {
      socket.destroy()
      resolve(true)
    })
    // A full backlog means that the process is running but busy.
    socket.once("error", (error: NodeJS.ErrnoException) => resolve(error.code === "EAGAIN"))
  })
