import type { VNode } from "preact"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import type { PipelineRegionView, RegionView } from "../../../src/api/contract/views.ts"
import { Badge, Time } from "../../components/basics.tsx"

const maxBoxes = 8

/** The regions in the order in which a release is promoted. */
export function Pipeline(props: PageProps<"app">): VNode | null {
  const { app, pipeline } = props.app
  if (pipeline.length === 0) return null
  return (
    <ol class={`pipeline ${pipeline.length > maxBoxes ? "list" : "boxes"}`} aria-label={`Pipeline of ${app}`}>
      {pipeline.map((stage) => (
        <PipelineRegion {...props} stage={stage} />
      ))}
    </ol>
  )
}

function PipelineRegion({
  app,
  urls,
  now,
  stage,
}: PageProps<"app"> & { readonly stage: PipelineRegionView }): VNode {
  const { serving, rollout } = stage
  const url = urls.get(stage.region)
  const region = app.regions.find(({ name }) => name === stage.region)
  return (
    <li class="card">
      <div class="spread">
        <h2>{stage.region}</h2>
        <Badge tone={stage.tone} word={stage.word} />
      </div>
      {serving && (
        <p class="clamp">
          <code>{serving.commit}</code> {serving.subject}
        </p>
      )}
      {serving && (
        <p class="spread">
          {url && (
            <a href={url}>
              {url.replace("http://", "")} <span aria-hidden="true">↗</span>
            </a>
          )}
          <small>
            {stage.ready} of {stage.size} ready
          </small>
        </p>
      )}
      {rollout && (
        <p class="incoming">
          <Badge tone={rollout.tone} word={rollout.word} />{" "}
          <a href={`/a/${app.app}/r/${rollout.number}`}>
            <code>{rollout.commit}</code> {rollout.subject}
          </a>{" "}
          {rollout.weight > 0 && <small>{rollout.weight}% of traffic</small>}
        </p>
      )}
      {stage.waitsFor && <small>Waiting for {stage.waitsFor}</small>}
      {region && <Notes region={region} now={now} />}
    </li>
  )
}

function Notes({ region, now }: { readonly region: RegionView; readonly now: number }): VNode {
  const { serving, reachable, strength, drill } = region
  return (
    <>
      {serving?.node && <small>Node {serving.node}</small>}
      {serving?.blocked && <small>Quarantined: {serving.blocked}</small>}
      {reachable?.map(({ commit, until }) => (
        <small>
          Open tabs can reach <code>{commit}</code> until <Time at={until} now={now} />
        </small>
      ))}
      {strength && (
        <small>
          {strength.attention && <Badge tone="bad" word="reduced capacity" />} {strength.sentence}
          {strength.nextAt !== undefined && (
            <>
              ; next planned failure after <Time at={strength.nextAt} now={now} />
            </>
          )}
        </small>
      )}
      {drill && (
        <small>
          {drill.state === "failed" && <Badge tone="bad" word="drill failed" />} {drill.sentence} (
          <Time at={drill.at} now={now} />)
        </small>
      )}
    </>
  )
}
