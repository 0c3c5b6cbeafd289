import type { IncomingMessage } from "node:http"
import { text } from "node:stream/consumers"

/** One request to an AWS API. */
export type Call = {
  /** As IAM names it: `autoscaling:CreateAutoScalingGroup`. */
  readonly action: string
  readonly region: string
  readonly isJson: boolean
  readonly isMutating: boolean
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
  /** The parameters of the services that do not use JSON. */
  readonly form: URLSearchParams
}

export type Reply = { readonly status: number; readonly body: string }

export async function readCall(request: IncomingMessage): Promise<Call> {
  const body = await text(request)
  const [, region = "", signed = ""] =
    /\/\d{8}\/([^/]+)\/([^/]+)\//.exec(request.headers.authorization ?? "") ?? []
  const target = request.headers["x-amz-target"]
  const form = new URLSearchParams(target ? "" : body)
  const name = target ? String(target).split(".")[1] : form.get("Action")
  const kept = ["authorization", "content-type", "x-amz-target", "x-amz-date", "x-amzn-query-mode"]
  return {
    region,
    body,
    form,
    isJson: target !== undefined,
    action: `${signed === "monitoring" ? "cloudwatch" : signed}:${name}`,
    isMutating: !/^(Describe|List|Get)/.test(name ?? "") && form.get("DryRun") !== "true",
    headers: Object.fromEntries(
      kept.flatMap((key) => (request.headers[key] ? [[key, String(request.headers[key])]] : [])),
    ),
  }
}

/** An error in the format of the call's service. */
export function errorReply({ action, isJson }: Call, code: string, message: string): Reply {
  const error = `<Error><Type>Sender</Type><Code>${code}</Code><Message>${message}</Message></Error>`
  if (isJson) return { status: 400, body: JSON.stringify({ __type: code, message }) }
  if (action.startsWith("ec2:"))
    return { status: 400, body: `<Response><Errors>${error}</Errors></Response>` }
  return { status: 400, body: `<ErrorResponse>${error}</ErrorResponse>` }
}

/** IAM's refusal, whose code differs between services. */
export function deniedReply(call: Call, action: string): Reply {
  const code = call.isJson
    ? "AccessDeniedException"
    : call.action.startsWith("ec2:")
      ? "UnauthorizedOperation"
      : "AccessDenied"
  return { ...errorReply(call, code, `the role may not perform ${action}`), status: 403 }
}

/** A successful response of Auto Scaling or Elastic Load Balancing. */
export function resultReply({ action }: Call, content: string): Reply {
  const name = action.split(":")[1]
  return { status: 200, body: `<${name}Response><${name}Result>${content}</${name}Result></${name}Response>` }
}
