import type { ComponentProps, VNode } from "preact"
import { commands } from "../../src/api/contract/commands.ts"
import type { PageProps } from "../../src/api/contract/pages.ts"
import { Card, Rows } from "../components/basics.tsx"
import { CommandForm } from "../components/command-form.tsx"
import { Layout } from "../layout.tsx"

/** Rare and dangerous actions. */
export function SettingsPage(props: PageProps<"settings">): VNode {
  const { app } = props
  return (
    <Layout {...props} title={`${app.app} settings`} app={app.app} tab="settings">
      <h1>Settings</h1>
      {app.behind || app.removed ? (
        <p class="notice wait">
          {app.sentence} {app.todo}
        </p>
      ) : (
        <Settings {...props} />
      )}
    </Layout>
  )
}

function Settings({ app: view }: PageProps<"settings">): VNode {
  const { app, resume, removal } = view
  const regions = view.regions.map(({ name }) => name)
  const regionRows = view.regions.map(({ name: region, treatment, serving, maintenance }) => (
    <li>
      <div class="grow">
        <strong>{region}</strong>
        <p class="muted">{treatment}</p>
      </div>
      {serving && <CommandForm app={app} command="drill" target={region} fixed={{ region }} />}
      {serving && (
        <CommandForm
          app={app}
          command={maintenance ? "end-maintenance" : "start-maintenance"}
          fixed={{ region, tab: "settings", page: "", keyHash: "" }}
        />
      )}
    </li>
  ))
  return (
    <>
      <Card title="Deployments">
        <ul class="rows">
          <Setting app={app} command="deploy" />
          <Setting app={app} command={resume ? "resume" : "pause"} consequences={resume} />
          <Setting app={app} command="lock" regions={regions} />
        </ul>
      </Card>
      <Card title="Regions">
        <Rows rows={regionRows} />
      </Card>
      <Card title="Danger zone">
        <ul class="rows">
          <Setting
            app={app}
            command="override"
            target={app}
            regions={regions}
            values={{ minutes: "30" }}
            consequences={["locks and freezes are ignored for this duration, at most 240 minutes"]}
          />
          {removal.refused ? (
            <li>The application cannot be removed now: {removal.refused}.</li>
          ) : (
            <Setting app={app} command="remove-app" target={app} consequences={removal.consequences} />
          )}
        </ul>
      </Card>
    </>
  )
}

const Setting = (props: ComponentProps<typeof CommandForm>): VNode => (
  <li>
    <p class="grow">{commands[props.command].summary}.</p>
    <CommandForm {...props} />
  </li>
)
