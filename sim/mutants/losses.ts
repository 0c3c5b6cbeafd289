import { type Mutant, mutantsOf } from "./mutant.ts"

/** Searches the seeds that rename regions and folders, if they contain all these texts. */
const inMoves = (...needs: readonly string[]): Pick<Mutant, "usesMoves" | "needs"> => ({
  usesMoves: true,
  needs,
})

/** Mutants of the declaration check, and of the moves of folders and regions. */
export const lossMutants: readonly Mutant[] = [
  ...mutantsOf("src/core/rollout/declarations.ts", {
    "losses: an open loss halts nothing": ["if (open[0]) {", "if (false) {", inMoves()],
  }),
  ...mutantsOf("src/core/operations/follow-losses.ts", {
    "losses: a rollout into an abandoned region stays queued": [
      "if (!isAbandoned ||",
      "if (true ||",
      inMoves('"prod-1"', '"prod-2"'),
    ],
  }),
  ...mutantsOf("src/core/losses/losses.ts", {
    "losses: passwords are not compared": [
      "...comparePasswords(live, next, region), ",
      "",
      inMoves('"hasPassword":true', '"hasPassword":false'),
    ],
  }),
  ...mutantsOf("src/core/instances/instance-spec.ts", {
    "losses: an instance does not get the name of a moved folder": [
      "...(folders && { storedAs: folders }),",
      "",
      inMoves('"data-1"'),
    ],
  }),
  ...mutantsOf("src/core/operations/move-region.ts", {
    "losses: a region moves while its instances run": [
      "runningIn(region).length > 0 || ",
      "",
      inMoves('"prod-1"'),
    ],
    "losses: a region is renamed before its servers have finished": [
      "if (move.done < move.servers.length) return",
      "",
      inMoves('"prod-1"'),
    ],
    "losses: a failed move is given up without being undone": [
      'step: "undoing", servers, done: 0',
      'step: "undoing", servers: [], done: 0',
      inMoves('"move-fails"', '"prod-1"'),
    ],
  }),
]
