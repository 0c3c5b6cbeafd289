import { createHash } from "node:crypto"
import { shellQuoted } from "../../core/model/shell.ts"
import { payloadFor } from "../../core/state/configuration-payload.ts"
import type { AwsSettings } from "../../ports/aws-settings.ts"
import type { GroupRequest } from "../../ports/compute.ts"

/** EC2's limit on user data, and Parameter Store's on a standard parameter. */
const maxUserDataBytes = 16_384
const maxParameterLength = 4_096

const startFile = "/etc/immunity/start"

/**
 * An exit shuts the instance down, which is how Auto Scaling and Immunity learn of a crash without an agent.
 * systemd would do the same for a restart, such as one after a package update, so the unit refuses those.
 */
export const serviceUnit = (drainSeconds: number): string => `[Unit]
Description=The application that Immunity deployed
Wants=network-online.target
After=network-online.target
SuccessAction=poweroff
FailureAction=poweroff
RefuseManualStop=yes

[Service]
ExecStart=${startFile}
RuntimeDirectory=immunity
RuntimeDirectoryMode=0700
TimeoutStopSec=${drainSeconds}

[Install]
WantedBy=multi-user.target
`

/**
 * The values of a group's parameters: a script that sets its secrets, split to fit. Base64 keeps out `{{`, which
 * Parameter Store rejects.
 */
export function parameterValues(app: string, group: GroupRequest): readonly string[] {
  const payload = payloadFor(app, group)
  const lines = [
    ...exportsOf(group.secretEnv ?? {}),
    ...(payload
      ? [
          'export IMMUNITY_CONFIGURATION_FILE="$RUNTIME_DIRECTORY/configuration.json"',
          `printf '%s\\n' ${shellQuoted(JSON.stringify(payload))} >"$IMMUNITY_CONFIGURATION_FILE"`,
        ]
      : []),
  ]
  const encoded = Buffer.from(lines.join("\n")).toString("base64")
  return encoded.match(new RegExp(`.{1,${maxParameterLength}}`, "g")) ?? []
}

/** User data for cloud-init, in Base64: that of the user's template, then a service that runs the start command. */
export function userData(
  group: GroupRequest,
  settings: AwsSettings,
  parameters: readonly string[],
  inherited: string | undefined,
): string {
  const file = (path: string, permissions: string, text: string) => ({
    path,
    permissions,
    encoding: "b64",
    content: Buffer.from(text).toString("base64"),
  })
  const config = {
    merge_how: "list(append)+dict(no_replace,recurse_list)+str()",
    write_files: [
      file(startFile, "0755", startScript(group, settings, parameters)),
      file(
        "/etc/systemd/system/immunity-app.service",
        "0644",
        serviceUnit(Math.ceil(group.run.drain / 1_000) || 1),
      ),
    ],
    runcmd: [
      ["systemctl", "daemon-reload"],
      ["systemctl", "enable", "--now", "--no-block", "immunity-app.service"],
    ],
  }
  const parts = [
    ...(inherited ? [mimePart(Buffer.from(inherited, "base64"))] : []),
    `Content-Type: text/cloud-config\n\n#cloud-config\n${JSON.stringify(config)}\n`,
  ]
  const boundary = createHash("sha256").update(parts.join()).digest("hex").slice(0, 32)
  const body = parts.map((part) => `--${boundary}\n${part}\n`).join("")
  const data = Buffer.from(
    `Content-Type: multipart/mixed; boundary="${boundary}"\nMIME-Version: 1.0\n\n${body}--${boundary}--\n`,
  )
  if (data.length > maxUserDataBytes)
    throw new Error(
      `the user data would be ${data.length} bytes, and EC2 allows ${maxUserDataBytes}; move large values of run.env to the configuration, or shorten the user data of the launch template ${settings.launchTemplate}`,
    )
  return data.toString("base64")
}

function startScript(
  group: GroupRequest,
  { region, port }: AwsSettings,
  parameters: readonly string[],
): string {
  const read = (name: string): string =>
    `secrets=$secrets$(AWS_MAX_ATTEMPTS=10 aws ssm get-parameter --region ${region} --name ${shellQuoted(name)} --with-decryption --query Parameter.Value --output text)`
  // The AWS CLI runs before run.env is set, which could change its credentials or PATH.
  const secrets = ["secrets=", ...parameters.map(read), 'secrets=$(printf %s "$secrets" | base64 -d)']
  const fixed = {
    HOST: "0.0.0.0",
    PORT: String(port),
    IMMUNITY_RELEASE: group.release,
    IMMUNITY_REGION: group.region,
  }
  const variables = [
    'export IMMUNITY_INSTANCE="$1"',
    ...exportsOf({ ...group.run.env, ...fixed }),
    'eval "$2"',
    ...exportsOf(fixed),
  ]
  return [
    "#!/bin/sh",
    "set -eu",
    ...secrets,
    `set -- ${shellQuoted(`${group.id}-`)}"$(cat /var/lib/cloud/data/instance-id)" "$secrets"`,
    ...variables,
    `exec /bin/sh -c ${shellQuoted(group.run.start)}`,
    "",
  ].join("\n")
}

/** cloud-init reads nested archives and gzip, and detects the type of plain text by its first line. */
function mimePart(data: Buffer): string {
  const text = data.toString("utf8")
  if (/^(content-type|mime-version):/i.test(text)) return text
  const type = data[0] === 0x1f && data[1] === 0x8b ? "application/x-gzip" : "text/plain"
  const lines = data.toString("base64").replace(/.{76}/g, "$&\n")
  return `Content-Type: ${type}\nContent-Transfer-Encoding: base64\n\n${lines}`
}

const exportsOf = (variables: Readonly<Record<string, string>>): readonly string[] =>
  Object.entries(variables).map(([name, value]) => `export ${shellQuoted(`${name}=${value}`)}`)
