import type { Application } from "../state/application.ts"
import type { BridgeJob, MigrationStepEvent } from "../state/migration-trial.ts"
import { allTraffic, type Rollout } from "../state/rollout.ts"
import { inPool } from "./update.ts"

type Deployment = Extract<Rollout, { purpose: "deploy" }>

/** The pause and the bridges around a release command. */
export function evolveMigrationStep(app: Application, event: MigrationStepEvent): Application {
  const inDeployment = (state: Application, change: (rollout: Deployment) => Rollout): Application =>
    inPool(state, event.rollout, (rollout) => (rollout.purpose === "deploy" ? change(rollout) : rollout))
  switch (event.type) {
    case "pause-planned":
      return inDeployment(app, (rollout) => ({
        ...rollout,
        pause: { purpose: event.purpose, step: rollout.pause?.step ?? "planned" },
        ...(event.purpose === "cutover" && {
          schedule: [allTraffic],
          strategy: rollout.strategy === "recreate" ? "recreate" : "blue-green",
        }),
      }))
    case "pause-started":
      return inDeployment(app, ({ pause, ...rollout }) => ({
        ...rollout,
        pause: pause && { ...pause, step: "started" },
      }))
    case "bridge-started":
      return withBridging(app, event.bridging)
    case "bridge-ended":
      return inDeployment(withBridging(app, undefined), (rollout) =>
        event.step === "after" && event.failure !== undefined
          ? { ...rollout, bridgeFailure: event.failure }
          : rollout,
      )
  }
}

const withBridging = (app: Application, bridging: BridgeJob | undefined): Application =>
  app.releaseJob ? { ...app, releaseJob: { ...app.releaseJob, bridging } } : app
