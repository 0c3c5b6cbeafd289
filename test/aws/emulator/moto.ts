import { spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, openSync } from "node:fs"
import { join } from "node:path"
import { AutoScaling } from "@aws-sdk/client-auto-scaling"
import { CloudWatch } from "@aws-sdk/client-cloudwatch"
import { EC2 } from "@aws-sdk/client-ec2"
import { ElasticLoadBalancingV2 } from "@aws-sdk/client-elastic-load-balancing-v2"
import { SSM } from "@aws-sdk/client-ssm"
import type { Clients } from "../../../src/providers/aws/clients.ts"
import { until } from "../../../src/testing/wait.ts"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import { fetchedPrograms } from "../../support/fetched.ts"

const program = join(fetchedPrograms("moto", "IMMUNITY_MOTO"), "moto_server")

/** Changes are serialized, so one request that hangs would stall all others. */
export const motoTimeoutMs = 30_000

export const hasMoto = existsSync(program)

/** Keeps every client of the SDK on loopback, whatever the machine's own AWS settings are. */
export const awsEnvironment = (endpoint: string): Readonly<Record<string, string>> => ({
  AWS_ENDPOINT_URL: endpoint,
  AWS_ACCESS_KEY_ID: "testing",
  AWS_SECRET_ACCESS_KEY: "testing",
  AWS_SESSION_TOKEN: "",
  AWS_PROFILE: "",
  AWS_EC2_METADATA_DISABLED: "true",
  AWS_CONFIG_FILE: "/dev/null",
  AWS_SHARED_CREDENTIALS_FILE: "/dev/null",
})

export type Moto = {
  readonly url: string
  /** The test's own clients, which see no injected faults. */
  readonly clients: (region: string) => Clients
  readonly close: () => Promise<void>
}

export async function startMoto(dir: string): Promise<Moto> {
  const [port] = await freePorts(1)
  const url = `http://127.0.0.1:${port}`
  Object.assign(process.env, awsEnvironment(url))
  const child = spawn(program, ["--host", "127.0.0.1", "--port", String(port)], {
    cwd: dir,
    env: {
      ...awsEnvironment(url),
      AWS_PROFILE: undefined,
      PATH: process.env.PATH,
      MOTO_EC2_LOAD_DEFAULT_AMIS: "false",
    },
    stdio: ["ignore", "ignore", openSync(join(dir, "moto.log"), "a")],
  })
  await until("moto", async () => (await fetch(`${url}/moto-api/`)).ok)
  const known = new Map<string, Clients>()
  return {
    url,
    clients(region) {
      const options = {
        region,
        endpoint: url,
        requestHandler: { requestTimeout: motoTimeoutMs, throwOnRequestTimeout: true },
        credentials: { accessKeyId: "testing", secretAccessKey: "testing" },
      }
      const clients = known.get(region) ?? {
        ec2: new EC2(options),
        autoScaling: new AutoScaling(options),
        elb: new ElasticLoadBalancingV2(options),
        cloudWatch: new CloudWatch(options),
        ssm: new SSM(options),
      }
      known.set(region, clients)
      return clients
    },
    async close() {
      child.kill("SIGKILL")
      await once(child, "exit")
    },
  }
}
