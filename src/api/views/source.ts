import type { Source } from "../../core/state/application.ts"

/** `main of https://host/shop.git, in the folder web, with the required checks "test"` */
export const describeSource = ({ url, branch, folder, checks }: Source): string =>
  [
    `${branch} of ${url}`,
    ...(folder ? [`in the folder ${folder}`] : []),
    ...(checks ? [`with the required checks ${checks.map((name) => `"${name}"`).join(", ")}`] : []),
  ].join(", ")
