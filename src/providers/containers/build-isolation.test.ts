import { expect, it } from "vitest"
import { parseDockerfile } from "../../lib/dockerfile.ts"
import { checkIsolation, type LocalImage } from "./build-isolation.ts"

const images: Readonly<Record<string, LocalImage>> = {
  db: { names: ["localhost/immunity-abcdefabcdef:db12"], env: [], onBuild: [] },
  mirror: { names: ["mirror:latest"], env: ["MIRROR=https://files.example"], onBuild: [] },
  trigger: { names: ["trigger:latest"], env: [], onBuild: ["ADD https://files.example/a /"] },
}
const check = (text: string): Promise<void> =>
  checkIsolation(parseDockerfile(text), {
    file: "Dockerfile",
    network: "none",
    args: { GIVEN: "https://files.example/a" },
    findImage: async (name) => images[name],
  })

it.each([
  'add --chown=1 a "https://files.example/a" /',
  'ADD ["https://files.example/a", "/"]',
  "ADD \\\r\n# a comment\r\n\r\n https://files.example/a /",
  "\uFEFF# escape=`\nADD `\n https://files.example/a /",
  "ADD git@files.example:shop.git /",
  "ARG GIVEN=local\nADD $GIVEN /",
  `ARG A=https\nENV B $A://files.example\nADD \${C:-\${B}}/a /`,
  `ADD \${GIVEN%a} /`,
  "ONBUILD ADD https://files.example/a /",
  "FROM mirror\nADD $MIRROR/a /",
  "FROM trigger",
  "RUN --network=host make",
  'RUN echo $((1 << 3)) "a <<b"\nADD https://files.example/a /',
])("refuses the network to %j", (text) => expect(check(text)).rejects.toThrow("build.network is none"))

it.each([
  ["FROM db AS db", "another application"],
  ["ARG BASE=db\nFROM --platform=linux/amd64 $BASE", "line 2"],
  ["FROM node\nRUN --mount=type=bind,from=db,target=/a ls", "another application"],
  ["FROM oci-archive:/images/shop.tar", "outside the build context"],
  [`FROM \${A#x}`, "cannot be determined"],
])("refuses the image of %j", (text, message) => expect(check(text)).rejects.toThrow(message))

it.each([
  "FROM node AS DB\nFROM db\nCOPY --from=db /a /\nCOPY --from=0 /a /\nCOPY --from=mirror /a /",
  `ARG JAR=target/*.jar\nADD \${JAR} logo@2x.png lib/\${JAR%.jar} /`,
  `ARG V=24.1\nFROM node:\${V%.*}`,
  "RUN <<-'EOF' python\nfrom db import x\n\tEOF",
  "# ADD https://files.example/a /\nRUN --network=none echo https://files.example",
])("accepts %j", (text) => expect(check(text)).resolves.toBeUndefined())
