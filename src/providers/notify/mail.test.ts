import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { getCACertificates, setDefaultCACertificates } from "node:tls"
import { SMTPServer, type SMTPServerOptions } from "smtp-server"
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest"
import { localhostIdentity } from "../../../test/support/localhost-identity.ts"
import type { OutboundNotification } from "../../ports/notifier.ts"
import { serveForTest } from "../../testing/http-server.ts"
import { mailNotifier, mailServerOf } from "./mail.ts"

type Mail = { readonly from: string; readonly to: readonly string[]; readonly raw: string }

const servers: SMTPServer[] = []
const mails: Mail[] = []
const logins: unknown[] = []
const trusted = getCACertificates()
const { key, cert } = await localhostIdentity()

beforeAll(() => setDefaultCACertificates([...trusted, cert]))
afterAll(() => setDefaultCACertificates(trusted))
afterEach(async () => {
  mails.length = 0
  logins.length = 0
  await Promise.all(servers.splice(0).map((server) => new Promise<void>((closed) => server.close(closed))))
})

/** Starts a mail server on loopback and returns its port. */
async function mailServer(options: SMTPServerOptions = {}): Promise<number> {
  const server = new SMTPServer({
    key,
    cert,
    closeTimeout: 100,
    onAuth({ username, password }, _session, done) {
      logins.push([username, password])
      if (password === "p@ss/word") done(null, { user: username })
      else done(new Error("wrong password"))
    },
    onData(stream, { envelope }, done) {
      void text(stream).then((raw) => {
        const from = envelope.mailFrom ? envelope.mailFrom.address : ""
        mails.push({ from, to: envelope.rcptTo.map(({ address }) => address), raw })
        done()
      })
    },
    ...options,
  })
  // A client that hangs up is part of these tests.
  server.on("error", () => undefined)
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  return (server.server.address() as AddressInfo).port
}

const notice: OutboundNotification = {
  to: "team@example.com",
  channel: "mail",
  id: "papi-7-abort-started",
  at: 1_700_000_000_000,
  app: "papi",
  type: "abort-started",
  text: "papi: abort started: 7be2d4e at prod4: zu viele Fehler — 5 %",
  pipeline: "sandbox ok > prod4 rolling back",
  page: "/a/papi/r/7",
  data: {},
}

const send = (address: string, more: Partial<OutboundNotification> = {}, timeoutMs = 20_000) =>
  mailNotifier({ addressOf: () => address, publicUrl: () => "https://immunity.example", timeoutMs }).send(
    { ...notice, ...more },
    new AbortController().signal,
  )

/** The headers, unfolded, and the decoded text. */
function parsed({ raw }: Mail): { readonly headers: readonly string[]; readonly body: string } {
  const end = raw.indexOf("\r\n\r\n")
  const headers = raw
    .slice(0, end)
    .replaceAll(/\r\n[ \t]+/g, " ")
    .split("\r\n")
  const coded = raw.slice(end + 4)
  const isBase64 = headers.some((line) => /^content-transfer-encoding: base64$/i.test(line))
  const bytes = isBase64
    ? Buffer.from(coded, "base64")
    : Buffer.from(
        coded
          .replaceAll("=\r\n", "")
          .replaceAll(/=([0-9A-F]{2})/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16))),
        "latin1",
      )
  return { headers, body: bytes.toString("utf8").replaceAll("\r\n", "\n").trim() }
}

describe("a mail", () => {
  it("has the message, the pipeline and the link as plain text, sent over TLS after a login", async () => {
    const port = await mailServer({ secure: true })
    await send(`smtps://immunity%40example.com:p%40ss%2Fword@localhost:${port}?from=immunity@example.com`)
    expect(logins).toEqual([["immunity@example.com", "p@ss/word"]])
    const [mail] = mails
    expect(mail).toMatchObject({ from: "immunity@example.com", to: ["team@example.com"] })
    const { headers, body } = parsed(mail as Mail)
    expect(headers).toEqual(
      expect.arrayContaining([
        "From: Immunity <immunity@example.com>",
        "To: team@example.com",
        "Message-ID: <papi-7-abort-started@immunity>",
        "Date: Tue, 14 Nov 2023 22:13:20 +0000",
        "Auto-Submitted: auto-generated",
        "Content-Type: text/plain; charset=utf-8",
      ]),
    )
    expect(body).toBe(
      `${notice.text}\n\nsandbox ok > prod4 rolling back\n\nhttps://immunity.example/a/papi/r/7`,
    )
  })

  it("uses STARTTLS and never falls back to plaintext", async () => {
    const upgrading = await mailServer({ authOptional: true })
    await send(`smtp://localhost:${upgrading}?from=immunity@example.com`)
    expect(mails).toHaveLength(1)
    const plain = await mailServer({ hideSTARTTLS: true, disabledCommands: ["STARTTLS"], authOptional: true })
    await expect(send(`smtp://a:secret@localhost:${plain}?from=immunity@example.com`)).rejects.toThrow(
      /^cannot send email through localhost: (?!.*secret)/,
    )
    expect(mails).toHaveLength(1)
    expect(logins).toEqual([])
  })

  it("is not given to a server that cannot prove its name", async () => {
    const port = await mailServer({ secure: true })
    await expect(send(`smtps://a:secret@127.0.0.1:${port}?from=immunity@example.com`)).rejects.toThrow(
      /^cannot send email through 127.0.0.1: (?!.*secret)/,
    )
    expect(logins).toEqual([])
  })

  it("does not allow header injection", async () => {
    const port = await mailServer({ secure: true, authOptional: true })
    const evil = "papi: x\r\nBcc: all@example.com\r\n\r\n<script>\u0000\u2028Cc: b@example.com"
    await send(`smtps://localhost:${port}?from=immunity@example.com`, {
      text: evil,
      id: "1>\r\nBcc: all@example.com",
    })
    expect(mails[0]?.to).toEqual(["team@example.com"])
    const { headers, body } = parsed(mails[0] as Mail)
    expect(headers.filter((line) => /^b?cc:/i.test(line))).toEqual([])
    expect(headers).toContain("Subject: papi: x")
    expect(body).toContain("Bcc: all@example.com\n\n<script>")
  })

  it("is tried again where the server rejects it, or does not respond in time", async () => {
    const wrong = await mailServer({ secure: true })
    await expect(send(`smtps://a:wrong@localhost:${wrong}?from=immunity@example.com`)).rejects.toThrow(
      /cannot send email through \S+: Invalid login/,
    )
    const silent = await mailServer({ secure: true, authOptional: true, onData: () => undefined })
    await expect(send(`smtps://localhost:${silent}?from=immunity@example.com`, {}, 500)).rejects.toThrow(
      "cannot send email through localhost: it did not respond within 0.5s",
    )
  })
})

it("the address of a mail server names its login and sender; its errors have no secret", () => {
  expect(mailServerOf("smtp://mail.example?from=a@b.example")).toMatchObject({ port: 587, secure: false })
  expect(mailServerOf("smtps://[::1]?from=a@b.example")).toMatchObject({ host: "::1", port: 465 })
  const wrong = [
    "smtps://a:secret@mail.example",
    "smtps://a:secret@mail.example?from=a@b.example%0d%0aBcc:c@d.example",
    "smtps://a:secret%zz@mail.example?from=a@b.example",
    "smtps://a:sec/ret@mail.example?from=a@b.example",
    "https://a:secret@mail.example?from=a@b.example",
  ]
  for (const address of wrong)
    expect(() => mailServerOf(address), address).toThrow(/^(?!.*sec)the mail server URL must be smtps:/)
})

it("exchanges a client secret for an OAuth token", async () => {
  const issuer = await serveForTest(async (request, response) => {
    const isValid = (await text(request)).startsWith(
      "grant_type=client_credentials&client_id=app&client_secret=right&",
    )
    response.writeHead(isValid ? 200 : 401).end('{"access_token":"t0ken"}')
  })
  const port = await mailServer({
    authMethods: ["XOAUTH2"],
    onAuth({ username, accessToken }, _session, done) {
      logins.push([username, accessToken])
      done(null, { user: username })
    },
  })
  const url = (secret: string) =>
    `smtp://box:${secret}@localhost:${port}?from=a@example.com&client_id=app&token_url=http://${issuer}`
  await send(url("right"))
  await expect(send(url("wrong"))).rejects.toThrow("check client_id and the client secret")
  expect([logins, mails.length]).toEqual([[["box", "t0ken"]], 1])
})
