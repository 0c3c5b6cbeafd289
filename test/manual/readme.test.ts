import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { deploy, install, linesOf } from "../first-server/pages.ts"
import { blocks } from "./pages.ts"

it("the README begins with the commands that the journey runs, for this version", () => {
  const first = blocks.find(({ file, language }) => file === "README.md" && language === "sh")
  const commands = first?.code.replaceAll(/ +#.*/g, "").trim()
  expect(commands?.split("\n")).toEqual([install, deploy].flatMap(linesOf))
  expect(commands).toContain(`./immunity-${JSON.parse(readFileSync("package.json", "utf8")).version}.tgz`)
})
