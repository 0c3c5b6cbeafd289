import type { Call } from "./call.ts"

type Range = readonly [parameter: RegExp, min: number, max: number]

const ranges: readonly Range[] = [
  [/\.Weight$/, 0, 999],
  [/\.DurationSeconds$/, 1, 604_800],
  [/^HealthCheckIntervalSeconds$/, 5, 300],
  [/^HealthCheckTimeoutSeconds$/, 2, 120],
  [/^(H|Unh)ealthyThresholdCount$/, 2, 10],
  [/^MaxRecords$/, 1, 100],
]

/** A documented limit of AWS that the call violates and that moto does not check. */
export function violationOf({ action, form, body }: Call): string | undefined {
  for (const [key, value] of form) {
    const range = ranges.find(([parameter]) => parameter.test(key))
    if (range && !(Number.isInteger(Number(value)) && Number(value) >= range[1] && Number(value) <= range[2]))
      return `${key} is ${value}`
    if (/Tags?\..*\.Value$/.test(key) && !/^[\p{L}\p{Z}\p{N}_.:/=+@-]{0,256}$/u.test(value))
      return `${key} is ${value}`
    if (key.includes("ForwardConfig.TargetGroups.member.6.")) return "more than five target groups"
  }
  const number = (key: string): number => Number(form.get(key) ?? Number.NaN)
  if (action.endsWith(":CreateTargetGroup")) {
    if (!/^(?!internal-)(?!-)[A-Za-z0-9-]{1,32}(?<!-)$/.test(form.get("Name") ?? ""))
      return "the name is invalid"
    if (number("HealthCheckTimeoutSeconds") >= number("HealthCheckIntervalSeconds"))
      return "the timeout is too long"
  }
  if (number("MinSize") > number("DesiredCapacity") || number("DesiredCapacity") > number("MaxSize"))
    return "the desired capacity is outside the bounds"
  if (atob(form.get("LaunchTemplateData.UserData") ?? "").length > 16_384) return "the user data is too large"
  if (action === "ssm:PutParameter" && !/^(?!.*\{\{).{1,4096}$/s.test(JSON.parse(body).Value))
    return "the value is invalid"
  if (action === "cloudwatch:GetMetricData" && JSON.parse(body).MetricDataQueries.length > 500)
    return "too many queries"
  return undefined
}
