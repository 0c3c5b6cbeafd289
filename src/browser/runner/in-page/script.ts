// The modules of this folder run inside pages. Their functions are sent as text, so each module exports all of its
// functions, and has no other values.
import * as act from "./act.ts"
import * as activity from "./activity.ts"
import * as describe from "./describe.ts"
import * as forms from "./forms.ts"
import * as reach from "./reach.ts"
import * as read from "./read.ts"
import * as screen from "./screen.ts"
import * as visibility from "./visibility.ts"
import * as ways from "./ways.ts"

const functions = {
  ...act,
  ...activity,
  ...describe,
  ...forms,
  ...reach,
  ...read,
  ...screen,
  ...visibility,
  ...ways,
}

export type InPage = typeof functions

export const pageScript: string = `(() => {
${Object.values(functions).join("\n")}
Object.defineProperty(window, "__immunity", { value: { state: watchActivity(), ${Object.keys(functions).join(", ")} } })
})()`
