import { emptyHistory, type History, learn } from "../../core/learning/history.ts"
import type { AppName } from "../../core/model/ids.ts"
import type { Application } from "../../core/state/application.ts"
import { newestRelease } from "../../core/state/newest-release.ts"
import type { Journal } from "../../ports/journal.ts"
import type { Engine } from "../engine.ts"

/** Histories are small, but thousands of applications have one each. */
const maxKept = 200

/** Applications whose cases one may borrow. */
const maxSimilar = 20

/** The histories of applications; only new events of their journals are read again. */
export class Histories {
  readonly #journal: Pick<Journal, "read">
  readonly #engine: Pick<Engine, "apps" | "state">
  readonly #known = new Map<AppName, { readonly version: number; readonly history: History }>()

  constructor(journal: Pick<Journal, "read">, engine: Pick<Engine, "apps" | "state">) {
    this.#journal = journal
    this.#engine = engine
  }

  async of(app: AppName): Promise<History> {
    const known = this.#known.get(app) ?? { version: 0, history: emptyHistory }
    const events = await this.#journal.read(app, known.version)
    const next = {
      version: events.at(-1)?.version ?? known.version,
      history: events.reduce(learn, known.history),
    }
    this.#known.delete(app)
    this.#known.set(app, next)
    const [oldest] = this.#known.keys()
    if (this.#known.size > maxKept && oldest !== undefined) this.#known.delete(oldest)
    return next.history
  }

  /** The histories of other applications that are judged by the same metrics. */
  async similarTo(app: Application): Promise<readonly History[]> {
    const metrics = metricsOf(app)
    if (metrics === "") return []
    const similar = this.#engine
      .apps()
      .filter((name) => name !== app.app && metricsOf(this.#engine.state(name)) === metrics)
    return Promise.all(similar.slice(0, maxSimilar).map((name) => this.of(name)))
  }
}

const metricsOf = (app: Application | undefined): string =>
  (app &&
    newestRelease(app)
      ?.policy.metrics.map(({ name }) => name)
      .toSorted()
      .join()) ??
  ""
