import type { VNode } from "preact"
import { type CommandName, commands } from "../../src/api/contract/commands.ts"
import type { Definition, Given } from "../../src/api/contract/definition.ts"
import type { LockView } from "../../src/api/contract/views.ts"
import { List } from "./basics.tsx"
import { type FieldOptions, fieldsOf } from "./form-fields.tsx"

type Props = FieldOptions & {
  readonly app: string
  readonly command: CommandName
  /** Replaces the command's own label. */
  readonly label?: string
  /** Appended to the label: `Halt a1b2c3d`. */
  readonly target?: string
  /** By default, those that the command declares for `given`. */
  readonly consequences?: readonly string[] | undefined
  readonly given?: Given
  readonly primary?: boolean
  /** A gate with `notAuthor` needs the name of an approver who has no account. */
  readonly promptsForName?: boolean
}

/** A button that opens a command's form, with one input for each field of its schema that is not fixed. */
export function CommandForm(props: Props): VNode {
  const definition: Definition = commands[props.command]
  const { app, fixed = {} } = props
  const { danger } = definition
  const label = [props.label ?? definition.label, props.target].filter(Boolean).join(" ")
  const icon = danger && <span aria-hidden="true">⚠</span>
  return (
    <details class={danger ? "command danger" : "command"} name="command">
      <summary class={props.primary ? "button primary" : "button"}>
        {icon} {label}
      </summary>
      <form class="stack" method="post" action={`/a/${app}/do/${props.command}`}>
        {danger && <strong>Warning: this {danger}.</strong>}
        <List
          items={props.consequences ?? definition.consequences?.({ app, ...fixed, ...props.given }) ?? []}
        />
        {Object.entries(fixed).map(([name, value]) => (
          <input type="hidden" name={name} value={value} />
        ))}
        {props.promptsForName && (
          <label>
            Your name (the author of a release cannot approve it)
            <input name="by" required maxLength={80} autocomplete="name" />
          </label>
        )}
        {fieldsOf(definition.body, props)}
        <button class="primary" type="submit">
          {icon} {label}
        </button>
      </form>
    </details>
  )
}

export const UnlockForm = ({ app, lock }: { readonly app: string; readonly lock: LockView }): VNode => (
  <CommandForm
    app={app}
    command="unlock"
    fixed={{ lock: String(lock.id), ...(lock.rollout === undefined && { finding: "" }) }}
    required={lock.preventiveAction ? ["preventive"] : []}
    primary
  />
)
