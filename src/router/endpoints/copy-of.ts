/** A slice would keep the whole request head in memory. */
export const copyOf = (text: string): string => Buffer.from(text, "latin1").toString("latin1")
