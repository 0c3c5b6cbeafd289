import type { ChildProcess } from "node:child_process"
import { join } from "node:path"
import { boot } from "./boot.ts"
import type { Moto } from "./moto.ts"

export type Machine = {
  readonly id: string
  readonly region: string
  readonly group: string
  readonly address: string
  readonly zone: string
  readonly targetGroup: string | undefined
  readonly process: ChildProcess
  health: "initial" | "healthy" | "unhealthy" | "draining"
  inFlight: number
}

/** Backs each instance of moto's Auto Scaling groups with a local process. */
export class Fleet {
  /** Folders by AMI. */
  readonly images = new Map<string, string>()
  readonly machines = new Map<string, Machine>()
  /** Instances whose application exited, which shuts them down. */
  readonly shutDown = new Set<string>()
  readonly #moto: Moto
  readonly #dir: string
  readonly #exited: (machine: Machine) => void

  constructor(moto: Moto, dir: string, exited: (machine: Machine) => void) {
    this.#moto = moto
    this.#dir = dir
    this.#exited = exited
  }

  /** Starts and stops processes to match the Region's groups. Calls must not overlap. */
  async sync(region: string): Promise<void> {
    const { autoScaling, ec2 } = this.#moto.clients(region)
    const { AutoScalingGroups: groups = [] } = await autoScaling.describeAutoScalingGroups({})
    const wanted = groups.flatMap((group) =>
      (group.Instances ?? []).map(({ InstanceId: id = "" }) => ({ id, group })),
    )
    for (const machine of this.machines.values()) {
      if (machine.region !== region || wanted.some(({ id }) => id === machine.id)) continue
      // Auto Scaling drains an instance that it terminates, unless the whole group is deleted.
      const drains = groups.some(({ AutoScalingGroupName }) => AutoScalingGroupName === machine.group)
      machine.health = "draining"
      if (!drains || machine.inFlight === 0) this.stop(machine)
    }
    for (const { id, group } of wanted) {
      if (this.machines.has(id) || this.shutDown.has(id)) continue
      const { LaunchTemplateName } = group.LaunchTemplate ?? {}
      const versions = await ec2.describeLaunchTemplateVersions({ LaunchTemplateName, Versions: ["1"] })
      const { ImageId = "", UserData = "" } = versions.LaunchTemplateVersions?.[0]?.LaunchTemplateData ?? {}
      const image = this.images.get(ImageId)
      if (image === undefined) continue
      const { Reservations } = await ec2.describeInstances({ InstanceIds: [id] })
      const { PrivateIpAddress: address = "", Placement } = Reservations?.[0]?.Instances?.[0] ?? {}
      if (!address.startsWith("127."))
        throw new Error(`${id} has the address ${address}, which is not on loopback`)
      const dir = join(this.#dir, id)
      const process = boot({
        dir,
        instance: id,
        address,
        image,
        userData: UserData,
        endpoint: this.#moto.url,
      })
      const machine: Machine = {
        id,
        region,
        address,
        process,
        zone: Placement?.AvailabilityZone ?? "",
        health: "initial",
        inFlight: 0,
        group: group.AutoScalingGroupName ?? "",
        targetGroup: group.TargetGroupARNs?.[0],
      }
      this.machines.set(id, machine)
      process.once("exit", () => {
        if (!this.machines.delete(id)) return
        this.shutDown.add(id)
        this.#exited(machine)
      })
    }
  }

  stop({ id, process: child }: Machine): void {
    if (
      this.machines.delete(id) &&
      child.pid !== undefined &&
      child.exitCode === null &&
      child.signalCode === null
    )
      process.kill(-child.pid, "SIGKILL")
  }
}
