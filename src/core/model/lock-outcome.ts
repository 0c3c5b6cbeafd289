/** An operator's assessment of an automatic halt or rollback. `other`: the release was not the cause. */
export type LockOutcome = "bad" | "false-alarm" | "other"
