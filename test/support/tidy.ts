const banned = "Who|Whoever|What|Whatever|Those"
const maxLines = 2

type Comment = { readonly line: number; readonly lines: readonly string[] }

/** Sentences that begin with a word that names no subject, each with its place and how to mend it. */
export function openings(file: string, text: string): readonly string[] {
  const parts = file.endsWith(".md") ? paragraphsOf(text) : commentsOf(text)
  return parts.flatMap(({ line, lines }) => {
    const sentences = lines.join(" ").matchAll(new RegExp(`(?:^|[.!?:] )(${banned}) ([^.?!]*)([.?!]|$)`, "g"))
    return [...sentences].flatMap(([, word, rest = "", end]) =>
      end === "?" ? [] : [`${file}:${line}: "${word} ${rest.slice(0, 40)}…": name the subject`],
    )
  })
}

/** Titles of tests that begin with such a word. */
export function titleOpenings(file: string, text: string): readonly string[] {
  const title = new RegExp(`^(?!.*\\buntil\\().*["\`]((?:${banned}) [^"\`]*)["\`], (?:async )?\\(`, "i")
  return text.split("\n").flatMap((row, at) => {
    const found = title.exec(row)?.[1]
    return found === undefined ? [] : [`${file}:${at + 1}: "${found.slice(0, 50)}…": name the subject`]
  })
}

/** Comments of more lines than a contract or a reason needs. */
export const longComments = (file: string, text: string): readonly string[] =>
  commentsOf(text).flatMap(({ line, lines }) =>
    lines.length > maxLines
      ? [`${file}:${line}: a comment of ${lines.length} lines; say the contract or the reason in ${maxLines}`]
      : [],
  )

export const tooLongSubjects = (subjects: readonly string[]): readonly string[] =>
  subjects.flatMap((subject) =>
    subject.length > 72 ? [`"${subject}" has ${subject.length} characters; 72 are shown everywhere`] : [],
  )

/** Blocks of comment lines without their marks; a comment behind code is one of its own. */
function commentsOf(text: string): readonly Comment[] {
  const found: { line: number; lines: string[] }[] = []
  let open: { line: number; lines: string[] } | undefined
  let inBlock = false
  for (const [at, row] of text.split("\n").entries()) {
    const single = /^\s*\/\/ ?(.*)$/.exec(row)
    const begins = /^\s*\/\*\*? ?(.*?)(\*\/)?$/.exec(row)
    if (inBlock || begins) {
      const body = inBlock
        ? row.replace(/^\s*\* ?/, "").replace(/\s*\*\/\s*$/, "")
        : (begins?.[1] ?? "").trim()
      open = inBlock ? open : { line: at + 1, lines: [] }
      if (open && body.trim() !== "" && body.trim() !== "/") open.lines.push(body.trim())
      inBlock = !/\*\/\s*$/.test(row)
      if (!inBlock && open) found.push(open)
      if (!inBlock) open = undefined
    } else if (single) {
      open ??= { line: at + 1, lines: [] }
      open.lines.push((single[1] ?? "").trim())
    } else if (open) {
      found.push(open)
      open = undefined
    }
  }
  return open ? [...found, open] : found
}

/** Without blocks of code; a row of a table or list is a paragraph of its own. */
function paragraphsOf(text: string): readonly Comment[] {
  const rows = text.replace(/^```.*?^```/gms, (block) => block.replace(/[^\n]/g, "")).split("\n")
  return rows.map((row, at) => ({ line: at + 1, lines: [row.replace(/^\s*(?:[-*#>]+|\d+\.|\|)\s*/, "")] }))
}
