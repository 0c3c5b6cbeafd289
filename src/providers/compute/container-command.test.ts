import { expect, it } from "vitest"
import { wordsOf } from "./container-command.ts"

it("a plain command needs no shell, which the smallest images do not have", () => {
  expect(wordsOf(" node  server.js --port=8080 ")).toEqual(["node", "server.js", "--port=8080"])
  expect(wordsOf("next start -p $PORT")).toEqual(["next", "start", "-p", "8080"])
})

it.each([
  "node a.js | tee log",
  "echo $HOME",
  "node a.js\nrm b",
  "exec node a.js",
  "a; exit 3",
  "a & b",
  "while a; do b; done",
  "A=1",
])("passes %s to a shell unchanged", (command) => expect(wordsOf(command)).toEqual(["sh", "-c", command]))

it.each([
  ["gunicorn --bind :$PORT 2>&1", "exec gunicorn --bind :$PORT 2>&1"],
  ["A='1 2' node a.js", "A='1 2' exec node a.js"],
  ["node -e 'a(); b && c'", "exec node -e 'a(); b && c'"],
  ["cd web; a && b", "cd web; a && exec b"],
])("lets the last program of %s receive signals", (command, script) =>
  expect(wordsOf(command)).toEqual(["sh", "-c", script]),
)
