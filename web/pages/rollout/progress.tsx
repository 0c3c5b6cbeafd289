import type { VNode } from "preact"
import type { PoolView, TrackerStep } from "../../../src/api/contract/dashboard.ts"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import type { Tone } from "../../../src/api/contract/views.ts"
import { Card, logUrl, toneIcons } from "../../components/basics.tsx"
import { formatDuration } from "../../words.ts"

export function Progress({ progress: { steps, pools }, rollout }: PageProps<"rollout">): VNode {
  const { region, tone, word } = rollout.summary
  const remainingMs = steps.reduce((sum, step) => sum + step.remainingMs, 0)
  return (
    <div class="columns wide">
      <Card
        title="Steps"
        aside={tone === "busy" && remainingMs > 0 && `About ${formatDuration(remainingMs)} remaining`}
      >
        <ol class="tracker">
          {steps.map((step) => (
            <Step step={step} hasFailed={tone === "bad"} rolloutState={word} />
          ))}
        </ol>
      </Card>
      <Card title={`Current traffic in ${region}`}>
        {pools.length === 0 ? (
          <p class="empty">No instances are running.</p>
        ) : (
          <TrafficSplit app={rollout.app} pools={pools} />
        )}
      </Card>
    </div>
  )
}

const stepStyles: Readonly<Record<TrackerStep["state"], readonly [Tone, string | undefined]>> = {
  done: ["ok", "Done"],
  current: ["busy", "In progress"],
  waiting: ["wait", undefined],
  stopped: ["none", "Stopped"],
  pending: ["none", "Pending"],
  skipped: ["none", "Skipped"],
}

type StepProps = { readonly step: TrackerStep; readonly hasFailed: boolean; readonly rolloutState: string }

/** The step at which a rollout waits shows the name of the rollout's state. */
function Step({ step, hasFailed, rolloutState }: StepProps): VNode {
  const { label, state, durationMs, remainingMs } = step
  const [usualTone, word = rolloutState] = stepStyles[state]
  const tone = hasFailed && (state === "stopped" || state === "waiting") ? "bad" : usualTone
  const isActive = state === "current" || state === "waiting"
  const done = state === "done" ? 1 : isActive && durationMs > 0 ? 1 - remainingMs / durationMs : 0
  const time = `${formatDuration(remainingMs)}${isActive ? " left" : ""}`
  return (
    <li class={tone} aria-current={isActive ? "step" : undefined}>
      <div aria-hidden="true">
        <span class="dot">{state !== "pending" && toneIcons[tone]}</span>
        <progress value={done} />
      </div>
      <strong>{label}</strong>
      <small>{remainingMs > 0 && state !== "waiting" ? time : word}</small>
    </li>
  )
}

const instanceTones: Readonly<Record<string, Tone>> = { ready: "ok", starting: "busy", draining: "none" }

function TrafficSplit({ app, pools }: { readonly app: string; readonly pools: readonly PoolView[] }): VNode {
  const offsetOf = (i: number): number => pools.slice(0, i).reduce((sum, { weight }) => sum + weight, 0)
  return (
    <>
      <svg
        class="split"
        role="img"
        aria-label={`Traffic split: ${pools.map(({ commit, weight }) => `${commit} ${weight}%`).join(", ")}`}
      >
        {pools.map(({ role, weight }, i) => (
          <rect class={role.toLowerCase()} x={`${offsetOf(i)}%`} width={`${weight}%`} height="100%" />
        ))}
      </svg>
      <ul class="pools">
        {pools.map(({ role, weight, commit, subject, instances }) => (
          <li class={role.toLowerCase()}>
            <strong>
              {weight}% {role}
            </strong>
            <span class="truncate muted">
              <code>{commit}</code> {subject}
            </span>
            <span class="instances">
              {instances.map(({ id, state }) => {
                const tone = instanceTones[state] ?? "bad"
                return (
                  <a
                    class={`dot ${tone}`}
                    href={logUrl(app, id)}
                    title={`${id}: ${state}`}
                    aria-label={`${id}: ${state}`}
                  >
                    {toneIcons[tone]}
                  </a>
                )
              })}
              <small>
                {instances.filter(({ state }) => state === "ready").length}/{instances.length} ready
              </small>
            </span>
          </li>
        ))}
      </ul>
    </>
  )
}
