import { expect, it } from "vitest"
import type { OutboundNotification } from "../../ports/notifier.ts"
import { discordEndpoint, discordMessage } from "./discord.ts"
import { slackMessage } from "./slack.ts"
import { teamsMessage } from "./teams.ts"

const url = "https://immunity.example.com/a/papi/r/412"
const pipeline = "sandbox ok > prod4 rolled back"
const notice: OutboundNotification = {
  to: "",
  id: "1",
  at: 0,
  app: "papi",
  type: "locked",
  data: {},
  text: "papi: halted: *5 %* of `/pay` failed",
  pipeline,
}
/** The largest allowed configuration and reason, using the characters that encode longest. */
const longest: OutboundNotification = {
  ...notice,
  text: `papi: ${"<@\u0001*_".repeat(4_000)}`,
  pipeline: Array.from({ length: 50 }, (_, i) => `${"r".repeat(38)}${i} waits for approval`).join(" > "),
}

type Fields = Readonly<Record<string, unknown>>

/** https://docs.slack.dev/messaging/formatting-message-text: `&`, `<` and `>` must be entities. */
function checkSlack({ text, mrkdwn, ...others }: { text?: string; mrkdwn?: boolean }): void {
  expect(others).toEqual({})
  expect(mrkdwn).toBe(false)
  expect(text).toMatch(/^(?:[^&<>]|&(?:amp|lt|gt);)+$/)
  // https://docs.slack.dev/reference/methods/chat.postmessage: longer ones are cut.
  expect(text?.length).toBeLessThanOrEqual(40_000)
}

/**
 * https://docs.discord.com/developers/resources/webhook#execute-webhook, and for mentions
 * https://docs.discord.com/developers/resources/message#allowed-mentions-object.
 */
function checkDiscord({ content, allowed_mentions, ...others }: Fields): void {
  expect(others).toEqual({})
  expect(String(content).length).toBeGreaterThan(0)
  expect(String(content).length).toBeLessThanOrEqual(2_000)
  expect(allowed_mentions).toEqual({ parse: [] })
}

/**
 * https://learn.microsoft.com/microsoftteams/platform/webhooks-and-connectors/how-to/connectors-using for the
 * message, https://learn.microsoft.com/adaptive-cards/schema-explorer/adaptive-card for the card.
 */
function checkTeams(message: Fields): void {
  expect(Buffer.byteLength(JSON.stringify(message))).toBeLessThanOrEqual(28 * 1_024)
  const { type, attachments, ...others } = message
  expect({ type, others }).toEqual({ type: "message", others: {} })
  expect(attachments).toHaveLength(1)
  const [{ contentType, contentUrl, content }] = attachments as [Fields]
  expect({ contentType, contentUrl }).toEqual({
    contentType: "application/vnd.microsoft.card.adaptive",
    contentUrl: null,
  })
  const card = content as { type: string; version: string; body: Fields[]; actions: Fields[] }
  // RichTextBlock and TextRun are there since version 1.2.
  expect(card).toMatchObject({ type: "AdaptiveCard", version: "1.2" })
  for (const element of card.body) {
    expect(element.type).toBe("RichTextBlock")
    for (const run of element.inlines as Fields[])
      expect(run).toEqual({ type: "TextRun", text: expect.stringMatching(/./) })
  }
  for (const action of card.actions) {
    expect(action.type).toBe("Action.OpenUrl")
    expect(URL.canParse(String(action.url))).toBe(true)
  }
}

it.each([
  ["Slack", slackMessage, checkSlack],
  ["Discord", discordMessage, checkDiscord],
  ["Teams", teamsMessage, checkTeams],
] as const)("a message for %s keeps to the rules that the service publishes", (_, message, check) => {
  for (const one of [notice, longest, { ...notice, pipeline: undefined }]) {
    const sent = JSON.parse(JSON.stringify(message(one, url))) as Fields
    check(sent)
    expect(JSON.stringify(sent)).toContain(url)
  }
})

it("Discord gets the escaped message, the pipeline, and a link without a preview", () => {
  expect(discordMessage(notice, url)).toMatchObject({
    content: `papi\\: halted\\: \\*5 %\\* of \\\`/pay\\\` failed\n${pipeline}\n<${url}>`,
  })
})

it("Teams gets the message and the pipeline as plain text, and the link as a button", () => {
  const { attachments } = teamsMessage(notice, url) as { attachments: { content: object }[] }
  expect(attachments[0]?.content).toMatchObject({
    body: [{ inlines: [{ text: notice.text }] }, { inlines: [{ text: pipeline }] }],
    actions: [{ title: "Open in Immunity", url }],
  })
})

it("Discord's address names the version whose pauses are seconds", () => {
  const pinned = "https://discord.com/api/v10/webhooks/1/x?thread_id=2"
  for (const address of ["https://discord.com/api/webhooks/1/x?thread_id=2", pinned])
    expect(discordEndpoint(new URL(address)).href).toBe(pinned)
})
