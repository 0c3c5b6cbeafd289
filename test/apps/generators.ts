// Arguments of npx that generate a project in the current folder.
export const viteGenerator: readonly string[] =
  "--yes create-vite@latest . --template react --no-interactive".split(" ")

export const nextGenerator: readonly string[] =
  "--yes create-next-app@latest . --js --app --no-tailwind --no-linter --no-src-dir --empty --use-npm --skip-install --disable-git --yes".split(
    " ",
  )
