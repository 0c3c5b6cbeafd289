import { noRehearsal, rehearsalVerdict } from "../../core/judge/rehearsal/rehearsal.ts"
import { defaultAlpha } from "../../core/model/false-alarms.ts"
import type { Sides } from "../../core/model/signals.ts"
import type { Verdict } from "../../core/model/verdict.ts"
import { tolerancesOf } from "../../core/responses/outcome-rules.ts"
import type { Application, Instance } from "../../core/state/application.ts"
import type { MeasureSpec, RehearsalSpec } from "../../core/state/effects.ts"
import type { AnalysisFact } from "../../core/state/input.ts"
import { webInstances } from "../../core/state/places.ts"
import type { Writer } from "../../ports/evidence.ts"
import type { Dependencies } from "../dependencies.ts"
import type { CounterReading } from "./counter-reader.ts"
import { Rehearsal } from "./rehearsal.ts"

type Parts = Pick<Dependencies, "clock" | "evidence" | "prober">

/** One rehearsal in the background of an application's measurements. After a restart, it begins again. */
export class RehearsalRun {
  readonly #key: string
  readonly #stop = new AbortController()
  #verdict: Verdict | undefined

  /** `state`: the application as it is at each moment. */
  constructor(
    spec: MeasureSpec,
    rehearsal: RehearsalSpec,
    reading: CounterReading,
    state: () => Application,
    { clock, prober }: Parts,
  ) {
    this.#key = keyOf(spec)
    const settings = {
      alpha: spec.alpha ?? defaultAlpha,
      accept: rehearsal.accept,
      ...tolerancesOf(spec.metrics),
    }
    const popular = "blind" in reading ? [] : (reading.routes[spec.canary.route]?.popular ?? [])
    const addresses = (): Sides<readonly string[]> => addressesOf(state(), spec)
    if (!prober)
      this.#verdict = rehearsalVerdict(noRehearsal, settings, "this control plane cannot send requests")
    else
      void new Rehearsal(rehearsal, settings, { clock, prober, addresses, popular }, this.#stop.signal)
        .run()
        .then((verdict) => {
          this.#verdict = verdict
        })
  }

  /** Whether this run is the one that `spec` asks for. Accepting a change asks for a new one. */
  serves(spec: MeasureSpec): boolean {
    return keyOf(spec) === this.#key
  }

  stop(): void {
    this.#stop.abort()
  }

  /** Undefined until the rehearsal has ended. */
  async result(
    by: Writer,
    spec: MeasureSpec,
    { evidence }: Parts,
  ): Promise<AnalysisFact | "fenced" | undefined> {
    if (!this.#verdict) return undefined
    const { rollout, region, stage } = spec
    const verdicts = [this.#verdict]
    const kept = await evidence.put(by, { app: by.app, rollout, region, stage, verdicts })
    if (kept === "fenced") return kept
    const comparedSince = spec.since ?? 0
    return {
      type: "evaluated",
      rollout,
      stage,
      verdicts,
      sourceBroken: false,
      observed: 0,
      evidence: kept.hash,
      comparedSince,
    }
  }
}

const keyOf = ({ rollout, rehearsal, since }: MeasureSpec): string =>
  JSON.stringify([rollout, rehearsal, since])

function addressesOf({ regions, rollouts }: Application, spec: MeasureSpec): Sides<readonly string[]> {
  const region = regions.find(({ name }) => name === spec.region)
  const of = (number: number | undefined, wanted: Instance["state"]): readonly string[] =>
    (region ? webInstances(region) : []).flatMap(({ pool, state, retired, address }) =>
      pool === number && state === wanted && !retired ? (address ?? []) : [],
    )
  const previous = rollouts[spec.rollout]?.from
  // A failed health check must not skip the rehearsal, whose own requests show whether the baseline works.
  return {
    canary: of(spec.rollout, "ready"),
    baseline: [...of(previous, "ready"), ...of(previous, "unready")],
  }
}
