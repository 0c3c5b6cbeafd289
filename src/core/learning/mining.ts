/** Values of one series on both sides, minute by minute from the first traffic of the new version. */
export type Pair = { readonly canary: readonly number[]; readonly control: readonly number[] }

/** A past rollout with every series that the metrics system had of its instances. */
export type Episode = { readonly bad: boolean; readonly series: Readonly<Record<string, Pair>> }

export type Candidate = {
  readonly series: string
  /** Whether it was higher or lower on the bad versions. */
  readonly worse: "up" | "down"
  /** Logarithm of the evidence that it tells bad versions apart, corrected for the number of series. */
  readonly evidence: number
  /** Bad rollouts in which it stood out, and the average minute at which it did. */
  readonly found: number
  readonly of: number
  readonly minute: number | undefined
  /** Good rollouts in which it would have stood out as much. */
  readonly falseAlarms: { readonly of: number; readonly wrong: number }
}

/** A difference that equal versions show anyway, as a share of the level. */
const usualDifference = 0.05
/** Standard errors from which on a difference stands out. */
const standsOut = 3.5

/** Series that distinguished bad releases from good ones, strongest first. Needs examples of both. */
export function mine(episodes: readonly Episode[]): readonly Candidate[] {
  const names = new Set(episodes.flatMap(({ series }) => Object.keys(series)))
  const candidates = [...names].flatMap((name) => candidateOf(name, episodes, names.size) ?? [])
  return candidates.sort((a, b) => b.evidence - a.evidence || (a.series < b.series ? -1 : 1))
}

function candidateOf(series: string, episodes: readonly Episode[], examined: number): Candidate | undefined {
  const differences = (bad: boolean) =>
    episodes.flatMap((episode) => {
      const pair = episode.bad === bad ? episode.series[series] : undefined
      return pair ? [differencesIn(pair)] : []
    })
  const good = differences(false)
  const bad = differences(true)
  if (good.length < 2 || bad.length === 0) return undefined
  const scores = bad.map((minutes) => scoreOf(minutes, good))
  const sign = Math.sign(scores.reduce((sum, score) => sum + clamp(score), 0))
  if (sign === 0) return undefined
  const evidence = scores.reduce((sum, score) => sum + evidenceIn(sign * score, good.length - 1), 0)
  const found = scores.filter((score) => sign * score >= standsOut).length
  const minutes = bad.flatMap((all) => {
    const at = all.findIndex((_, i) => sign * scoreOf(all.slice(0, i + 1), good) >= standsOut)
    return at < 0 ? [] : [at + 1]
  })
  const wrong = good.filter((minutes, i) => sign * scoreOf(minutes, good.toSpliced(i, 1)) >= standsOut)
  return {
    series,
    worse: sign > 0 ? "up" : "down",
    evidence: evidence - Math.log(examined),
    found,
    of: bad.length,
    minute: minutes.length === 0 ? undefined : meanOf(minutes),
    falseAlarms: { wrong: wrong.length, of: good.length },
  }
}

const clamp = (score: number): number => Math.max(-standsOut, Math.min(standsOut, score))

const meanOf = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length)

/** Relative differences, between -2 and 2, so that a series of any unit and size compares with others. */
const differencesIn = ({ canary, control: baseline }: Pair): readonly number[] =>
  canary.slice(0, baseline.length).map((value, i) => {
    const other = baseline[i] ?? 0
    const level = (Math.abs(value) + Math.abs(other)) / 2
    return level === 0 ? 0 : (value - other) / level
  })

/** Standard errors between a rollout and the good ones; one number each, as minutes of one rollout are alike. */
function scoreOf(minutes: readonly number[], good: readonly (readonly number[])[]): number {
  const means = good.map((one) => meanOf(one.slice(0, Math.max(1, minutes.length))))
  const centre = meanOf(means)
  const squares = means.reduce((sum, mean) => sum + (mean - centre) ** 2, 0)
  const spread = Math.sqrt(squares / Math.max(1, means.length - 1) + usualDifference ** 2)
  return (meanOf(minutes) - centre) / (spread * Math.sqrt(1 + 1 / means.length))
}

/** Logarithm of an e-value from Student's t with these degrees of freedom, by Wallace's approximation. */
function evidenceIn(score: number, freedom: number): number {
  if (score <= 0) return -Math.LN2
  const z = ((8 * freedom + 1) / (8 * freedom + 3)) * Math.sqrt(freedom * Math.log1p(score ** 2 / freedom))
  const logP = Math.min(0, Math.LN2 - z ** 2 / 2 - Math.log(Math.max(1, z * Math.sqrt(2 * Math.PI))))
  return -Math.LN2 - logP / 2
}
