/**
 * The shell code of a server whose data lasts. It runs in the folder of the data, with the machine's programs or in an
 * image, and with the variables PASSWORD, BIND, PORT and SOCKETS. The password is never an argument of a program.
 */
export type Scripts = {
  /** Creates the files of an empty server. */
  readonly initialize: string
  /** Turns the file `import` into one that `readDump` can read, if its beginning matches `archive`. */
  readonly unpack?: { readonly archive: RegExp; readonly code: string }
  /** Loads the file `import`, if there is one, and creates the application's user. It opens no TCP port. */
  readonly populate: string
  /**
   * Starts the server without a TCP port, signs in as the application, and changes nothing. It appends lines with these
   * fields to the file `report`, separated by tabs; `Inventory` explains them.
   *
   *     table DATABASE NAME ROWS [EXPIRING_ROWS], trait NAME VALUE, fault TEXT, note TEXT, volatile
   */
  readonly examine: string
  /** Becomes the server, with the script's arguments added. */
  readonly serve: string
  /** Succeeds once the application could sign in. */
  readonly probe: string
  readonly probeIntervalMs: number
  /** Bytes to which a running server responds without a login, and without a line in its log. They stand in for most probes. */
  readonly ping?: Uint8Array | undefined
  /** Prints the names of the running server's databases that have tables. Absent if they have no names. */
  readonly listDatabases?: string
  /** Prints the lines `fault` for the running server. Absent if its files do not depend on the machine's libraries. */
  readonly findFaults?: string
  /** Prints a consistent dump of all databases. */
  readonly dump: string
  /** Runs the interactive client of the running server, signed in as the application. */
  readonly console: string
  /** Shuts the server down cleanly, without waiting for its clients. */
  readonly stopSignal: "SIGINT" | "SIGTERM"
}
