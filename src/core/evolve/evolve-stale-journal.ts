import type { Application, Region } from "../state/application.ts"
import { lastDrillNumber } from "./evolve-drill.ts"

/** The gap in the numbering: the lost events may have used more numbers than the servers show. */
const apart = 1_000

/** Continues a stale journal under numbers that its lost events cannot have used. */
export function carriedOn({ ahead, ...app }: Application): Application {
  if (!ahead) return app
  return {
    ...app,
    nextRollout: beyond(Math.max(app.nextRollout - 1, ahead.latest)),
    drillsBefore: beyond(lastDrillNumber(app)),
    drill: app.drill && { ...app.drill, place: numberedAnew(app.drill.place) },
    regions: app.regions.map(numberedAnew),
  }
}

const numberedAnew = (place: Region): Region => ({ ...place, nextSerial: beyond(place.nextSerial) })

/** The first number after the next multiple of a thousand. */
const beyond = (last: number): number => (Math.floor(last / apart) + 1) * apart + 1
