import { lostExit } from "../../core/instances/lost-exit.ts"
import type { Digest, GroupId, InstanceId } from "../../core/model/ids.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { Member, RunningGroup } from "../../ports/compute.ts"
import { memberOf } from "./members.ts"
import { memberId, readMemberId, type Tags, tag } from "./names.ts"
import type { GroupReading } from "./read-groups.ts"

/** The revision of a group whose creation was interrupted; no request has it. */
export const incomplete = -1

export type KnownGroup = {
  readonly id: GroupId
  readonly awsRegion: string
  readonly tags: Tags
  readonly targetGroup: string | undefined
  readonly revision: number
  readonly size: number
  readonly shortage?: string | undefined
  readonly removing?: true | undefined
}

type Entry = {
  group: KnownGroup
  /** The last time that any part of it was written or read. */
  seenAt: Instant
  /** The last time that its Auto Scaling group was written or read at this revision. */
  confirmedAt: Instant
  readonly members: Map<InstanceId, MemberEntry>
}

type MemberEntry = {
  readonly member: Member
  /** The last time that it was in its Auto Scaling group, left the group, or ended. */
  readonly seenAt: Instant
  readonly isInGroup?: boolean
}

/**
 * The groups of one owner, merged from eventually consistent reads and this agent's own writes. A read that
 * contradicts newer knowledge counts only after `settleTime`.
 */
export class Inventory {
  readonly #settleTime: Duration
  readonly #entries = new Map<GroupId, Entry>()
  /** Groups and members that are gone, with the last time that a read still had them. */
  readonly #gone = new Map<string, Instant>()

  constructor(settleTime: Duration) {
    this.#settleTime = settleTime
  }

  get groups(): readonly KnownGroup[] {
    return [...this.#entries.values()].map(({ group }) => group)
  }

  get(id: GroupId): KnownGroup | undefined {
    return this.#entries.get(id)?.group
  }

  list(): readonly RunningGroup[] {
    return [...this.#entries.values()].map(({ group: { id, tags, revision, size, shortage }, members }) => ({
      id,
      revision,
      size,
      app: tags[tag.app] ?? "",
      digest: tags[tag.digest] as Digest,
      ...(shortage === undefined ? {} : { shortage }),
      members: [...members.values()].map(({ member }) => member),
    }))
  }

  /** Records a change that AWS has accepted. */
  written(group: KnownGroup, now: Instant): void {
    const members = this.#entries.get(group.id)?.members ?? new Map()
    this.#gone.delete(group.id)
    this.#entries.set(group.id, { group, seenAt: now, confirmedAt: now, members })
  }

  /** Drops a group or a member, and keeps stale reads from adding it again. */
  drop(id: GroupId | InstanceId, now: Instant): void {
    this.#entries.delete(id)
    this.#entries.get(readMemberId(id)?.group ?? "")?.members.delete(id)
    this.#gone.set(id, now)
  }

  /** Merges a complete reading of one AWS Region, which began at `at`. */
  merge(awsRegion: string, readings: readonly GroupReading[], at: Instant): void {
    for (const reading of readings)
      if (!this.#isGone(reading.id, at)) this.#mergeGroup(awsRegion, reading, at)
    for (const [id, entry] of this.#entries) {
      if (entry.group.awsRegion !== awsRegion) continue
      if (this.#hasSettled(entry.seenAt, at) && !entry.group.removing) this.#entries.delete(id)
      this.#expireMembers(entry, at)
    }
    for (const [id, seenAt] of this.#gone) if (at - seenAt > 10 * this.#settleTime) this.#gone.delete(id)
  }

  #mergeGroup(awsRegion: string, reading: GroupReading, at: Instant): void {
    const { id, tags, scalingGroup, launchFailure } = reading
    const read: KnownGroup = {
      id,
      awsRegion,
      tags,
      shortage: launchFailure,
      targetGroup: scalingGroup?.TargetGroupARNs?.[0],
      revision: scalingGroup?.Status ? incomplete : Number(tags[tag.revision] ?? incomplete),
      size: scalingGroup?.DesiredCapacity ?? 0,
    }
    const entry = this.#entries.get(id) ?? { group: read, seenAt: at, confirmedAt: at, members: new Map() }
    this.#entries.set(id, entry)
    entry.seenAt = Math.max(entry.seenAt, at)
    const { revision, targetGroup, removing } = entry.group
    const isCurrent = read.revision >= revision || this.#hasSettled(entry.confirmedAt, at)
    if (isCurrent && at >= entry.confirmedAt) {
      entry.group = { ...read, targetGroup: read.targetGroup ?? targetGroup, removing }
      entry.confirmedAt = at
    }
    this.#mergeMembers(entry, reading, at)
  }

  #mergeMembers({ members }: Entry, reading: GroupReading, at: Instant): void {
    const { scalingGroup, instances, targets, tags, isOutsideRule = false } = reading
    const listed = new Map(scalingGroup?.Instances?.map((one) => [one.InstanceId ?? "", one]))
    const known = [...members.keys()].map((id) => readMemberId(id)?.instance ?? "")
    for (const instance of new Set([...known, ...listed.keys()])) {
      const id = memberId(reading.id, instance)
      if (this.#isGone(id, at)) continue
      const previous = members.get(id)
      const inGroup = listed.get(instance)
      const member = memberOf(
        {
          id,
          inGroup,
          instance: instances.get(instance),
          target: targets.get(instance),
          isOutsideRule,
          port: Number(tags[tag.port]),
          isWorker: tags[tag.rule] === undefined,
          startTimeout: (scalingGroup?.HealthCheckGracePeriod ?? 0) * 1_000,
        },
        previous?.member,
        at,
      )
      // Settling starts with the first read that lacks it, because EC2 may report the reason later.
      const isUnchanged = !inGroup && !previous?.isInGroup && member.state === previous?.member.state
      members.set(id, {
        member,
        seenAt: isUnchanged ? previous.seenAt : at,
        isInGroup: inGroup !== undefined,
      })
    }
  }

  #expireMembers({ members }: Entry, at: Instant): void {
    for (const [id, { member, seenAt }] of members) {
      if (!this.#hasSettled(seenAt, at)) continue
      const exit = lostExit("it is no longer in its Auto Scaling group")
      if (member.state === "ended") this.drop(id, at)
      else members.set(id, { member: { ...member, state: "ended", exit }, seenAt: at })
    }
  }

  #isGone(id: string, at: Instant): boolean {
    if (!this.#gone.has(id)) return false
    this.#gone.set(id, at)
    return true
  }

  #hasSettled(since: Instant, now: Instant): boolean {
    return now - since > this.#settleTime
  }
}
