import type { Margin } from "./interval-counts.ts"

const edge = 1e-12
const maxSteps = 60
/** The relative length of a step after which Newton's method ends. */
const near = 1e-10

/**
 * The point of the line q1 = r·q0 + d nearest to (pa, pb) in n1·KL(pa‖q1) + n0·KL(pb‖q0): a fair bet against
 * it is fair against the whole null. Expects 0 < pa, pb < 1 and n1, n0 > 0.
 */
export function project(pa: number, pb: number, n1: number, n0: number, { r, d }: Margin) {
  if (r === 1 && d === 0) {
    const pooled = (n1 * pa + n0 * pb) / (n1 + n0)
    return { q1: pooled, q0: pooled }
  }
  if (d === 0) {
    const q0 = nearestWithoutDelta(pa, pb, n1, n0, r)
    return { q1: r * q0, q0 }
  }
  const lowest = Math.max(edge, (edge - d) / r)
  const highest = Math.min(1 - edge, (1 - edge - d) / r)
  const within = (q: number) => Math.min(highest, Math.max(lowest, q))
  // The minimum lies between the optima of the canary's term, (pa − d)/r, and of the baseline's term, pb.
  const ofCanary = within((pa - d) / r)
  const ofBaseline = within(pb)
  let low = Math.min(ofCanary, ofBaseline)
  let high = Math.max(ofCanary, ofBaseline)
  let q0 = (n1 * ofCanary + n0 * ofBaseline) / (n1 + n0)
  // The numerator of the slope r·n1·(q1 − pa)/(q1·(1 − q1)) + n0·(q0 − pb)/(q0·(1 − q0)), a cubic of the same
  // sign: a3·q0³ + a2·q0² + a1·q0 + a0.
  const rn1 = r * n1
  const a3 = -r * (rn1 + r * n0)
  const a2 = rn1 * (r + pa - d) + n0 * r * (1 - 2 * d + r * pb)
  const a1 = rn1 * (d - pa) + n0 * (d * (1 - d) - r * pb * (1 - 2 * d))
  const a0 = -n0 * pb * d * (1 - d)
  // Newton's method, with bisection where it would leave the remaining range.
  for (let i = 0; i < maxSteps; i++) {
    const slope = ((a3 * q0 + a2) * q0 + a1) * q0 + a0
    if (slope > 0) high = q0
    else low = q0
    const next = q0 - slope / ((3 * a3 * q0 + 2 * a2) * q0 + a1)
    if (Math.abs(next - q0) <= near * q0) {
      q0 = within(next)
      break
    }
    q0 = next > low && next < high ? next : (low + high) / 2
  }
  return { q1: r * q0 + d, q0 }
}

/** For d = 0 the numerator is a parabola; this is its smaller root, in the form without cancellation. */
function nearestWithoutDelta(pa: number, pb: number, n1: number, n0: number, r: number): number {
  const linear = n1 * (r + pa) + n0 * (1 + r * pb)
  const constant = n1 * pa + n0 * pb
  return (2 * constant) / (linear + Math.sqrt(linear * linear - 4 * r * (n1 + n0) * constant))
}
