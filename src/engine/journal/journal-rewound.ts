import type { StoredEvent } from "../../ports/journal.ts"

/**
 * Events that this process has read are no longer in the journal: its database was restored to an earlier
 * time. The process must decide nothing more.
 */
export class JournalRewound extends Error {
  override readonly name = "JournalWentBack"

  constructor(what: string) {
    super(
      `the journal was rewound: ${what}. Either the database failed over to a lagging standby, ` +
        "or an older backup was restored, so recent writes are lost. This control plane " +
        "must stop; running instances are unaffected. Restart it (a supervisor does so automatically) to continue from " +
        "the stored state. Then check each application and repeat any lost commands",
    )
  }
}

const named = ({ stream, version, sequence }: Pick<StoredEvent, "stream" | "version" | "sequence">): string =>
  `event ${version} of ${stream} (sequence ${sequence})`

/** The last event that was read; `event` is undefined where only its sequence is known. */
export type FeedPosition = { readonly sequence: number; readonly event: StoredEvent | undefined }

/** An error when `found`, stored where the last known event was, is not that event. */
export function wentBack(
  { sequence, event }: FeedPosition,
  found: StoredEvent | undefined,
): JournalRewound | undefined {
  const known = event ? named(event) : `the event with sequence ${sequence}`
  if (found?.sequence !== sequence)
    return new JournalRewound(`${known} was read earlier but no longer exists`)
  if (event && event.hash !== found.hash)
    return new JournalRewound(
      `${known} was read earlier but has been replaced by ${named(found)} with a different hash`,
    )
  return undefined
}
