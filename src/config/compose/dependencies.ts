import type { ComposeContainer, DependencyCondition } from "../../core/model/compose/model.ts"
import { fixedAt, fixedIn, flagIn, optional } from "./fields.ts"
import type { Member, Product } from "./product.ts"
import { at, entriesOf, itemsOf, type Tree, wrong } from "./yaml-tree.ts"

type Dependency = {
  readonly name: string
  readonly condition: DependencyCondition
  readonly isRequired: boolean
  readonly tree: Tree
}

const conditions: ReadonlyMap<string, DependencyCondition> = new Map([
  ["service_started", "started"],
  ["service_healthy", "healthy"],
  ["service_completed_successfully", "completed"],
])

/** Only instance containers have others in their group. */
export function dependenciesOf(
  { members, services, report }: Product,
  member: Member,
): ComposeContainer["dependsOn"] {
  return written(member.tree).flatMap(({ name, condition, isRequired, tree }) => {
    if (!services.has(name) && isRequired) wrong(tree, `there is no service ${name}; remove the dependency`)
    const role = members.find((other) => other.name === name)?.role
    if (role === "instance" && member.role === "instance") return { name, condition }
    if (role === undefined) report.ignore(tree, `${name} does not run`)
    else if (role === "worker" || (role === "instance" && member.role !== "worker"))
      report.ignore(tree, `${name} starts independently of ${member.name}`)
    return []
  })
}

/** Whether another service waits until this one has ended. */
export const isAwaited = ({ members }: Product, name: string): boolean =>
  members.some(({ tree }) => written(tree).some((one) => one.name === name && one.condition === "completed"))

export function checkCycles({ members }: Product): void {
  const trees = new Map(members.map(({ name, tree }) => [name, tree]))
  const finished = new Set<string>()
  const visit = (name: string, chain: readonly string[]): void => {
    if (finished.has(name)) return
    for (const { name: next, tree } of written(trees.get(name))) {
      if (chain.includes(next))
        wrong(
          tree,
          `${[...chain.slice(chain.indexOf(next)), next].join(" waits for ")}; remove one of these dependencies`,
        )
      visit(next, [...chain, next])
    }
    finished.add(name)
  }
  for (const name of trees.keys()) visit(name, [name])
}

function written(service: Tree | undefined): readonly Dependency[] {
  const links = itemsOf(at(service, "links")).map(
    (tree): Dependency => ({
      name: fixedIn(tree).split(":")[0] ?? "",
      condition: "started",
      isRequired: true,
      tree,
    }),
  )
  const declared = entriesOf(at(service, "depends_on")).map(
    ([name, tree]): Dependency => ({
      name,
      condition:
        conditions.get(fixedAt(tree, "condition") ?? "service_started") ??
        wrong(at(tree, "condition") ?? tree, `use one of ${[...conditions.keys()].join(", ")}`),
      isRequired: optional(at(tree, "required"), flagIn) ?? true,
      tree,
    }),
  )
  return [...new Map([...links, ...declared].map((one) => [one.name, one])).values()]
}
