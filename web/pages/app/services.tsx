import type { VNode } from "preact"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Card, logUrl, Rows } from "../../components/basics.tsx"

export function Services({ app }: PageProps<"app">): VNode | null {
  if (!app.services) return null
  const rows = app.services.map(({ region, name, id, sentence }) => (
    <li>
      <div class="grow">
        <strong>{region}</strong> <span class="muted">{sentence}</span>
      </div>
      {id && (
        <a href={logUrl(app.app, id)} aria-label={`Log of ${name} in ${region}`}>
          Log
        </a>
      )}
    </li>
  ))
  return (
    <Card title="Services">
      <Rows rows={rows} />
    </Card>
  )
}
