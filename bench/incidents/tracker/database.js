// The replay replaces this module with one database that all instances and releases share.
export const database = { sessions: new Map(), tickets: new Map(), failing: new Set() }
