import { getDiffieHellman } from "node:crypto"
import type { ComposeMount } from "../../../core/model/compose/model.ts"

export type KeyPair = { readonly key: string; readonly cert: string }

type Form = Extract<ComposeMount, { kind: "certificate" }>["form"]

/** Caddy orders no certificate that it finds in the folder of its first authority. */
const caddyIssuer = "acme-v02.api.letsencrypt.org-directory"

/** The files of a mount, by their paths in it. The empty path is the mount itself. */
export function certificateFiles(
  form: Form,
  names: readonly string[],
  { key, cert }: KeyPair,
): Readonly<Record<string, string>> {
  if (form === "certificate" || form === "key") return { "": form === "key" ? key : cert }
  if (form === "caddy")
    return Object.fromEntries(
      names.flatMap((host) => {
        const name = host.replace("*", "wildcard_")
        const about = JSON.stringify({ sans: [host], issuer_data: {} })
        return Object.entries({ crt: cert, key, json: about }).map(([type, text]) => [
          `${caddyIssuer}/${name}/${name}.${type}`,
          text,
        ])
      }),
    )
  const files = Object.entries({ fullchain: cert, cert, chain: cert, privkey: key })
  return {
    ...Object.fromEntries(
      names.flatMap((host) =>
        files.map(([name, text]) => [`live/${host.replace("*.", "")}/${name}.pem`, text]),
      ),
    ),
    "options-ssl-nginx.conf": "ssl_protocols TLSv1.2 TLSv1.3;\n",
    "options-ssl-apache.conf": "SSLEngine on\n",
    "ssl-dhparams.pem": diffieHellmanParameters(),
  }
}

/** The 2048-bit group of RFC 3526, as the DER sequence of its prime and the generator 2. */
function diffieHellmanParameters(): string {
  const parts = [
    Buffer.from("308201080282010100", "hex"),
    getDiffieHellman("modp14").getPrime(),
    Buffer.from("020102", "hex"),
  ]
  const lines = Buffer.concat(parts)
    .toString("base64")
    .replaceAll(/.{1,64}/g, "$&\n")
  return `-----BEGIN DH PARAMETERS-----\n${lines}-----END DH PARAMETERS-----\n`
}
