/** Whether a host stands for every name with one more label, as `*.shop.example` does. */
export const isWildcard = (host: string): boolean => host.startsWith("*.")

/** `*.example.com` for `shop.example.com`. */
export const wildcardFor = (name: string): string => `*${name.slice(name.indexOf("."))}`
