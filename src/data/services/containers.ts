import { serviceId } from "../../core/model/services.ts"
import { keyIn } from "../../installation/folders.ts"
import { ServiceContainers } from "../../providers/containers/service-containers.ts"
import type { LocalService, ServiceServer } from "./records.ts"

export async function containersOf({ agentDir, engine }: ServiceServer): Promise<ServiceContainers> {
  const socket = await engine()
  if (socket === undefined) throw new Error("no container engine responds; install or start Docker or Podman")
  return new ServiceContainers(socket, keyIn(agentDir))
}

export const containerOf = ({ record }: LocalService): string => serviceId(record.app, record.spec)

/** The services and the instances of a region share one network. */
export const networkOf = ({
  record: { app, spec },
}: LocalService): { readonly name: string; readonly aliases: readonly string[] } => ({
  name: `${app}.${spec.region}`,
  aliases: [spec.name],
})

/** Every official image has this user. */
export const nobody = "65534:65534"
