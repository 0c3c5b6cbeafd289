import type { Site } from "../protocol.ts"

const disabledFeatures: readonly string[] = [
  // Without a new frame for each page and Chromium's own interface, a page loads in about half the time.
  ...[
    "RenderDocument",
    "ProactivelySwapBrowsingInstance",
    "BackForwardCache",
    "SpareRendererForSitePerProcess",
  ],
  ...["WebUIOmniboxPopup", "WebUIOmniboxAimPopup", "InitialWebUI", "WebUIReloadButton", "Translate"],
  // This flag replaces the one in which Playwright turns these off.
  ...["HttpsUpgrades", "HttpsFirstBalancedModeAutoEnable", "PaintHolding", "DestroyProfileOnBrowserClose"],
  ...[
    "AvoidUnnecessaryBeforeUnloadCheckSync",
    "MediaRouter",
    "OptimizationHints",
    "NetworkTimeServiceQuerying",
  ],
]

/** Chromium's flags that send the site's requests to its address, and all others but the allowed ones nowhere. */
export function isolationFlags(site: Site): readonly string[] {
  const { url, address, allow } = site
  const { hostname } = new URL(url)
  const rules = [
    ...[hostname, `*.${hostname}`].map((host) => `MAP ${host} ${address}`),
    "MAP * ~NOTFOUND",
    // An exclusion goes before all other rules, so the site's own name would lead to the real site.
    ...allow.filter((host) => !belongsTo(site, `https://${host}`)).map((host) => `EXCLUDE ${host}`),
  ]
  return [
    `--host-resolver-rules=${rules.join(", ")}`,
    "--no-proxy-server",
    "--force-webrtc-ip-handling-policy=disable_non_proxied_udp",
    "--js-flags=--max-old-space-size=768",
    "--disable-site-isolation-trials",
    // Otherwise, a picture depends on which parts of the page were drawn again.
    "--disable-partial-raster",
    "--renderer-process-limit=3",
    `--disable-features=${disabledFeatures.join(",")}`,
  ]
}

export function belongsTo(site: Site, address: string): boolean {
  const [url, { hostname }] = [URL.parse(address), new URL(site.url)]
  return url !== null && /^https?:$/.test(url.protocol) && `.${url.hostname}`.endsWith(`.${hostname}`)
}

/** An address without the site's origin. */
export function pathOf(site: Site, address: string): string {
  const url = URL.parse(address)
  if (!url || !/^https?:$/.test(url.protocol)) return address.slice(0, 100)
  const host = url.hostname === new URL(site.url).hostname ? "" : `//${url.hostname}`
  return host + url.pathname + url.search + (/^#[/!]/.test(url.hash) ? url.hash : "")
}

const isIdentifier = (word: string): boolean =>
  /^\d+$|kwi[a-z]{5}|%/i.test(word) || (/\d/.test(word) && word.length > 5) || word.length > 40

/** A path in which `:id` stands for identifiers, entered text and tokens, so that it is the same in every run. */
export function shapeOf(path: string): string {
  const [, before = "", query] = /^([^?]*)(?:\?(.*))?$/s.exec(path) ?? []
  const isRandom = (segment: string): boolean => /^[a-zA-Z]*[a-z][A-Z]{2}|^([a-z]{0,2}[A-Z]){3}/.test(segment)
  const segments = before.split("/").map((one) => (isIdentifier(one) || isRandom(one) ? ":id" : one))
  const parameters = query
    ?.split("&")
    .map((pair) => pair.replace(/(?<==).*/s, (value) => (isIdentifier(value) ? ":id" : value)))
  return `${segments.join("/")}${parameters ? `?${parameters.join("&")}` : ""}`.slice(0, 200)
}
