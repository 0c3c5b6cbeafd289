import { readFile } from "node:fs/promises"
import { join } from "node:path"
import type { Digest, GroupId } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import { errorText } from "../../lib/error-text.ts"
import { KeyedQueue } from "../../lib/serial-queue.ts"
import { type AwsSettings, machineImagesFile } from "../../ports/aws-settings.ts"
import type { GroupRequest, Groups, RunningGroup } from "../../ports/compute.ts"
import type { Fence } from "../../ports/router.ts"
import type { Account } from "./account.ts"
import type { Clients } from "./clients.ts"
import { translated } from "./errors.ts"
import { incomplete, type KnownGroup } from "./inventory.ts"
import { createLaunchTemplate, deleteLaunchTemplate } from "./launch-template.ts"
import type { ListenerRules } from "./listener-rules.ts"
import { readMemberId, settingsOf, type Tags, tag } from "./names.ts"
import { createParameters, deleteParameters, parameterNames } from "./parameters.ts"
import {
  copyGroupMetrics,
  createScalingGroup,
  deleteScalingGroup,
  findScalingGroup,
  recordRevision,
  resizeScalingGroup,
} from "./scaling-group.ts"
import { copyPolicies, deleteAlarms, inheritablePolicies, putDeclaredPolicies } from "./scaling-policies.ts"
import { createTargetGroup, deleteTargetGroup, findTargetGroup } from "./target-group.ts"
import { inheritedAttributes } from "./target-group-attributes.ts"
import { parameterValues } from "./user-data.ts"

export type GroupParts = {
  readonly account: Account
  readonly rules: ListenerRules
  readonly artifactAt: (digest: Digest) => Promise<string>
  /** The group that has most of a route's traffic. */
  readonly servingGroup: (route: string) => GroupId | undefined
}

type Removal = { attemptedAt: Instant /** The last time that a part was still there. */; foundAt: Instant }

/**
 * Runs each group as an Auto Scaling group. Its launch template is created first and deleted last, so a group that
 * was interrupted at any call is listed, and can be completed or removed.
 */
export class AutoScalingGroups implements Groups {
  readonly #parts: GroupParts
  readonly #queue = new KeyedQueue()
  readonly #removals = new Map<GroupId, Removal>()
  readonly #problems = new Map<GroupId, string>()

  constructor(parts: GroupParts) {
    this.#parts = parts
  }

  async list(): Promise<readonly RunningGroup[]> {
    const { account } = this.#parts
    await account.refresh()
    for (const id of this.#removals.keys())
      if (!this.#queue.isBusy(id)) void this.remove(id).catch(() => undefined)
    return account.inventory.list()
  }

  /** Continues when the caller times out, because AWS may need longer than one call of the control plane. */
  apply(group: GroupRequest, { app }: Fence): Promise<void> {
    const attempt = (): Promise<void> =>
      this.#apply(group, app).catch((error: unknown) => {
        throw translated(error, `the group ${group.id} could not be applied`)
      })
    return this.#queue.run(group.id, () => this.#parts.account.withCooldown(group.id, attempt))
  }

  remove(id: GroupId): Promise<void> {
    return this.#queue.run(id, async () => {
      try {
        await this.#remove(id)
      } catch (error) {
        const failure = translated(error, `the group ${id} could not be removed yet`)
        this.#problems.set(id, errorText(failure))
        throw failure
      }
    })
  }

  problems(): readonly string[] {
    return [...this.#problems.values()]
  }

  async #apply(group: GroupRequest, app: string): Promise<void> {
    const { account } = this.#parts
    const { inventory } = account
    const settings = settingsOf(group.platform)
    if (!settings)
      throw new Error(
        `the region ${group.region} has no aws settings, which --compute aws requires; add them`,
      )
    const clients = await account.clients(settings.region)
    await account.refresh([settings.region])
    const before = inventory.get(group.id)
    if (before?.removing) throw new Error("a group with this name is still being removed")
    const isComplete = before !== undefined && before.revision !== incomplete
    const { known, isNew } = isComplete
      ? { known: before, isNew: false }
      : await this.#create(clients, group, app, settings)
    const members = inventory.list().find(({ id }) => id === group.id)?.members ?? []
    const listed = members.filter(({ id }) => group.without.includes(id))
    const unwanted = listed.flatMap(({ id, state }) =>
      state === "running" ? (readMemberId(id)?.instance ?? []) : [],
    )
    const size = known.revision === group.revision ? undefined : group.size
    if (!isNew && (size !== undefined || unwanted.length > 0))
      await resizeScalingGroup(clients, group, { knownSize: known.size, size, unwanted })
    for (const { id } of listed) inventory.drop(id, this.#now())
    if (size === undefined) return
    await recordRevision(clients, group)
    inventory.written({ ...known, revision: group.revision, size }, this.#now())
  }

  /** Every step is safe to repeat. `isNew`: this call created the Auto Scaling group, so it has its size. */
  async #create(
    clients: Clients,
    group: GroupRequest,
    app: string,
    settings: AwsSettings,
  ): Promise<{ readonly known: KnownGroup; readonly isNew: boolean }> {
    const { account, rules } = this.#parts
    const rule = group.serves && settings.rule
    if (rule && group.serves) await rules.checkAllowed(rule, group.serves.route)
    const attributes = rule ? await inheritedAttributes(clients, rule) : {}
    const secrets = parameterValues(app, group)
    const tags: Tags = {
      ...settings.tags,
      [tag.owner]: account.options.owner,
      [tag.group]: group.id,
      [tag.app]: app,
      [tag.region]: group.region,
      [tag.release]: group.release,
      [tag.digest]: group.digest,
      [tag.port]: String(settings.port),
      [tag.parameters]: String(secrets.length),
      ...(group.process === undefined ? {} : { [tag.process]: group.process }),
      ...(rule ? { [tag.rule]: rule } : {}),
    }
    const image = await this.#imageOf(group.digest, settings.region)
    await createLaunchTemplate(clients, { group, settings, image, tags, parameters: parameterNames(tags) })
    const partial = { id: group.id, awsRegion: settings.region, tags, revision: incomplete, size: 0 }
    const earlier = account.inventory.get(group.id)?.targetGroup
    account.inventory.written({ ...partial, targetGroup: earlier }, this.#now())
    await createParameters(clients, tags, secrets)
    const targetGroup = rule ? await createTargetGroup(clients, group, settings, tags, attributes) : undefined
    const known = { ...partial, targetGroup }
    account.inventory.written(known, this.#now())
    if (rule) await rules.sync(rule)
    const previous = this.#predecessorOf(group, app, settings.region)
    const policies = previous ? await inheritablePolicies(clients, previous.id) : []
    const before = previous && (await findScalingGroup(clients, previous.id))
    const max = group.autoscale?.max ?? (policies.length > 0 ? before?.MaxSize : 0) ?? 0
    const isNew = await createScalingGroup(clients, { group, settings, tags, targetGroup, max })
    if (before && !(await copyGroupMetrics(clients, before, group.id)))
      this.#problems.set(
        group.id,
        `${group.id} has no group metrics, so scaling policies that read them have no data; allow autoscaling:EnableMetricsCollection, and run: aws autoscaling enable-metrics-collection --auto-scaling-group-name ${group.id} --granularity 1Minute`,
      )
    await putDeclaredPolicies(clients, group, known)
    if (previous) await copyPolicies(clients, policies, previous, known)
    return { known, isNew }
  }

  /** The group that this one replaces: the one with the traffic, or else the newest that runs the same process. */
  #predecessorOf(group: GroupRequest, app: string, awsRegion: string): KnownGroup | undefined {
    const candidates = this.#parts.account.inventory.groups
      .filter(({ tags }) => tags[tag.app] === app && tags[tag.region] === group.region)
      .filter((one) => one.awsRegion === awsRegion && one.revision !== incomplete && !one.removing)
      .filter(({ id, tags }) => id !== group.id && tags[tag.process] === group.process)
      .sort((a, b) => b.id.localeCompare(a.id, "en", { numeric: true }))
    const serving = group.serves && this.#parts.servingGroup(group.serves.route)
    return candidates.find(({ id }) => id === serving) ?? candidates[0]
  }

  async #imageOf(digest: Digest, region: string): Promise<string> {
    const file = join(await this.#parts.artifactAt(digest), machineImagesFile)
    const images = JSON.parse(await readFile(file, "utf8").catch(() => "{}")) as Readonly<
      Record<string, string>
    >
    const image = images[region]
    if (image !== undefined) return image
    throw new Error(
      `the release has no AMI in ${region}, only in: ${Object.keys(images).join(", ") || "no Region"}; add ${region} to ami_regions in the Packer template`,
    )
  }

  async #remove(id: GroupId): Promise<void> {
    const { account, rules } = this.#parts
    const { inventory, options } = account
    await account.refresh()
    const group = inventory.get(id)
    if (!group) return
    const now = this.#now()
    const removal = this.#removals.get(id) ?? { attemptedAt: Number.NEGATIVE_INFINITY, foundAt: now }
    this.#removals.set(id, removal)
    if (now - removal.attemptedAt < options.pollInterval) return
    removal.attemptedAt = now
    const clients = await account.clients(group.awsRegion)
    const rule = group.tags[tag.rule]
    const targetGroup = rule && (await findTargetGroup(clients, id, options.owner))
    inventory.written({ ...group, targetGroup: targetGroup ?? group.targetGroup, removing: true }, now)
    if (rule && targetGroup) await rules.sync(rule)
    const found = [
      await deleteScalingGroup(clients, id, options.owner),
      await deleteAlarms(clients, group.tags),
      await deleteParameters(clients, group.tags),
      targetGroup !== undefined,
    ]
    if (targetGroup) await deleteTargetGroup(clients, targetGroup)
    this.#problems.delete(id)
    if (found.includes(true)) removal.foundAt = now
    // A part that was just created may be missing from a read, and could not be found without the template.
    if (now - removal.foundAt <= account.settleTime) return
    await deleteLaunchTemplate(clients, id, options.owner)
    inventory.drop(id, this.#now())
    this.#removals.delete(id)
  }

  #now(): Instant {
    return this.#parts.account.options.clock.now()
  }
}
