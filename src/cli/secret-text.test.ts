import { expect, it } from "vitest"
import { secretText } from "./secret-text.ts"

it.each([
  ["drops the line break after a single line", Buffer.from(" pässword \r\n"), " pässword "],
  ["keeps a multi-line value exact", Buffer.from("a\r\nb\n"), "a\r\nb\n"],
  ["decodes UTF-16", Buffer.from("\uFEFFpäss\r\n", "utf16le"), "päss"],
  ["rejects Latin-1", Buffer.from("päss", "latin1"), undefined],
  ["rejects binary data that resembles UTF-16", Buffer.from([0x41, 0, 0x93, 0x7c]), undefined],
  ["rejects NUL", Buffer.from("abc\0"), undefined],
])("%s", (_, bytes, text) => {
  expect(secretText(bytes)).toBe(text)
})
