import type { Action } from "@aws-sdk/client-elastic-load-balancing-v2"
import type { Instant } from "../../core/model/time.ts"
import type { RouteSpec } from "../../core/state/effects.ts"
import { errorText } from "../../lib/error-text.ts"
import { KeyedQueue } from "../../lib/serial-queue.ts"
import type { Account } from "./account.ts"
import type { Clients } from "./clients.ts"
import { codeOf, translated } from "./errors.ts"
import { regionOfArn, settingsOf, tag, tagsOf } from "./names.ts"
import { type RulePlan, routingOf, ruleActions, withoutIdleGroups } from "./rule-actions.ts"

/** The only writer of listener rules. It combines the weights of the routes with the groups that exist. */
export class ListenerRules {
  readonly #account: Account
  readonly #routes: () => readonly RouteSpec[]
  readonly #queue = new KeyedQueue()
  readonly #synced = new Map<string, { readonly plan: string; readonly at: Instant }>()

  constructor(account: Account, routes: () => readonly RouteSpec[]) {
    this.#account = account
    this.#routes = routes
  }

  /** Throws unless the rule's tag names this route, so that a commit cannot take over another service's traffic. */
  async checkAllowed(rule: string, route: string): Promise<void> {
    const isInUse = this.#routes().some(
      (one) => one.route === route && settingsOf(one.platform)?.rule === rule,
    )
    if (!isInUse) await this.#account.withCooldown(`${rule} ${route}`, () => this.#checkTag(rule, route))
  }

  async #checkTag(rule: string, route: string): Promise<void> {
    const { elb } = await this.#account.clients(regionOfArn(rule))
    const { TagDescriptions } = await elb.describeTags({ ResourceArns: [rule] })
    const value = tagsOf(TagDescriptions?.[0]?.Tags)[tag.route]
    if (value !== route) throw new Error(`${untaggedRule.problem(value)}; ${untaggedRule.fix(rule, route)}`)
  }

  /** Updates the rule if its plan has changed, and reverts external changes every few polls. */
  sync(rule: string): Promise<void> {
    return this.#queue.run(rule, () =>
      this.#sync(rule).catch((error: unknown) => {
        this.#synced.delete(rule)
        throw translated(error, "the listener rule could not be updated")
      }),
    )
  }

  async #sync(rule: string): Promise<void> {
    const { clock, pollInterval } = this.#account.options
    await this.#account.refresh([regionOfArn(rule)])
    const plan = this.#planFor(rule)
    const text = JSON.stringify({ ...plan, weights: [...plan.weights] })
    const last = this.#synced.get(rule)
    if (last?.plan === text && clock.now() - last.at < 3 * pollInterval) return
    if (plan.attached.length + plan.detached.length === 0) return
    const { elb } = await this.#account.clients(regionOfArn(rule))
    const [current] = (await elb.describeRules({ RuleArns: [rule] })).Rules ?? []
    if (!current || current.IsDefault)
      throw new Error(
        `aws.rule ${rule} is a listener's default rule; create a rule with a condition, and use that`,
      )
    const Actions = ruleActions(current.Actions ?? [], plan)
    // A new plan is always written, because a stale read may look like it.
    if (last?.plan !== text || routingOf(Actions) !== routingOf(current.Actions ?? []))
      await modifyRule(elb, rule, current.Actions ?? [], Actions)
    this.#synced.set(rule, { plan: text, at: clock.now() })
  }

  #planFor(rule: string): RulePlan {
    const { inventory } = this.#account
    const route = this.#routes().find(({ platform }) => settingsOf(platform)?.rule === rule)
    const groups = inventory.groups
      .filter(({ tags }) => tags[tag.rule] === rule)
      .sort((a, b) => b.id.localeCompare(a.id, "en", { numeric: true }))
    const targetGroups = (removing: true | undefined): readonly string[] =>
      groups.flatMap((group) => (group.removing === removing ? (group.targetGroup ?? []) : []))
    const weights = (route?.pools ?? []).flatMap(({ pool, group = "", weight }) => {
      const known = inventory.get(group)
      if (weight === 0 || known?.removing) return []
      if (!known?.targetGroup) throw new Error(`the pool ${pool} of ${route?.route} has no target group yet`)
      return [[known.targetGroup, weight] as const]
    })
    return {
      weights: new Map(weights),
      attached: targetGroups(undefined),
      detached: targetGroups(true),
      stickiness: settingsOf(route?.platform)?.stickiness,
    }
  }
}

export const untaggedRule = {
  problem: (route: string | undefined): string =>
    `aws.rule ${route === undefined ? "is not tagged for Immunity" : `belongs to ${route}`}`,
  fix: (rule: string, route: string): string =>
    `to let ${route} control it, run: aws elbv2 add-tags --resource-arns ${rule} --tags Key=${tag.route},Value=${route}`,
}

/** Sticky sessions can be turned on while traffic is split, and must not keep a rollback from ending the split. */
async function modifyRule(
  elb: Clients["elb"],
  RuleArn: string,
  current: readonly Action[],
  Actions: Action[],
): Promise<void> {
  try {
    await elb.modifyRule({ RuleArn, Actions })
  } catch (error) {
    if (codeOf(error) !== "InvalidLoadBalancerAction") throw error
    const reduced = withoutIdleGroups(current, Actions)
    if (!reduced)
      throw new Error(`${errorText(error)}; turn off sticky sessions if a target group of the rule has them`)
    await elb.modifyRule({ RuleArn, Actions: reduced })
  }
}
