const marker = /\[(?:skip deploy|deploy skip)\]/i
const markerLine = new RegExp(`^\\s*${marker.source}\\s*$`, "im")

/**
 * Whether a commit's message asks not to deploy it. In the body, the marker needs a line of its own, because a
 * squashed commit or a revert quotes the subjects of other commits.
 */
export const asksToSkip = (subject: string, body: string): boolean =>
  marker.test(subject.replace(/^(Revert|Reapply) ".*"/, "")) || markerLine.test(body)
