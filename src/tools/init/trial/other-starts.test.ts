import { expect, it } from "vitest"
import { hostVariable as host } from "../listening.ts"
import { otherStarts } from "./other-starts.ts"

const listeningOn = (port: number, address = "*") => ({
  host: "127.0.0.1",
  port: 20_000,
  listeners: [{ host: address, port, isLoopback: address !== "*" }],
})

it.each([
  ["a port in the command", "./app --bind :8080", "", "", "./app --bind :$PORT"],
  ["a long option", "./app", "  --metrics-port N\n  -p, --port <n>  the port", "", "./app --port $PORT"],
  ["a Go flag", "./app", "  -addr string\n", "", `./app -addr ${host}:$PORT`],
  ["a subcommand", "./app", "Commands:\n  migrate  changes\n  serve  serves", "", "./app serve"],
  ["a variable", "./app", "", 'getenv("DB_PORT"); getenv("SHOP_PORT")', "SHOP_PORT=$PORT ./app"],
  ["an npm script", "npm run start", "  --port N", "", "npm run start -- --port $PORT"],
])("first tries %s for a program on another port", (_, start, help, source, expected) => {
  const others = otherStarts({ start, help, source, sockets: listeningOn(8_080) })
  expect(others.find((other) => other !== start)).toBe(expected)
})

it("passes the host to a program that listens on the wrong interface", () => {
  const [first] = otherStarts({
    start: "./app",
    help: "  --host NAME",
    source: "",
    sockets: listeningOn(20_000, "::1"),
  })
  expect(first).toBe(`./app --host ${host}`)
})
