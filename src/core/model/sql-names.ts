/** An identifier in the SQL of SQLite and PostgreSQL. */
export const quoted = (identifier: string): string => `"${identifier.replaceAll('"', '""')}"`
