import { expect, it } from "vitest"
import { stepCgroups } from "./build-limits.ts"

const step = "x5kq3v9m2h7c1t8b4n6w0z3ra"

it.for([
  [`0::/system.slice/system.slice:docker:${step}\n`, `/system.slice/system.slice:docker:${step}`, undefined],
  [`0::/docker/buildkit/${step}\n`, `/docker/buildkit/${step}`, "/docker/buildkit"],
  [
    `5:cpuset:/x\n4:memory:/docker/buildkit/${step}\n3:cpu,cpuacct:/docker/buildkit/${step}\n0::/\n`,
    `/memory/docker/buildkit/${step}`,
    "/cpu,cpuacct/docker/buildkit",
  ],
])("finds the cgroups of a step in %j", ([text = "", memory, cpu = memory]) => {
  expect(stepCgroups(text)).toEqual({ memory: `/sys/fs/cgroup${memory}`, cpu: `/sys/fs/cgroup${cpu}` })
})

it.for([`0::/system.slice/docker-${"a".repeat(64)}.scope`, `4:memory:/docker/${"a".repeat(64)}`, "0::/", ""])(
  "takes no other process for a step: %j",
  (text) => expect(stepCgroups(text)).toBeUndefined(),
)
