// What the name of a folder or file says about its content.

export const disposableFolder = /^\.?_*(te?mp|.*caches?_*|logs?|pids?|run|sockets?|sessions?|work|compiled)$/i
export const persistentFolder =
  /^\.?(data|databases?|db|uploads?|storage|media|files|attachments|instance|var|state)$/i
export const databaseFile = /\.(sqlite3?|db3?|s3db|duckdb|rdb|aof|bolt|nedb)$/i
