import { globSync } from "node:fs"
import { buildBaseImage } from "../../../src/tools/containers/base-image.ts"
import type { Application, Setup } from "./application.ts"
import { generateNest, nestjs } from "./nestjs.ts"
import { generateRails, rails } from "./rails.ts"

/** No registry is needed: the base image consists of these programs and folders of this machine. */
const baseImage = ({ machine }: Setup, patterns: string): Promise<string> =>
  buildBaseImage(
    machine.engine?.socket ?? "",
    globSync([
      ..."sh bash env mkdir chown chmod rm".split(" ").map((name) => `/usr/bin/${name}`),
      ...patterns.split(" "),
    ]),
  )

const ruby =
  "/usr/bin/{ruby*,bundle*,rake,rails,puma} /usr/lib/ruby /usr/lib/*-linux-gnu/{ruby,rubygems-integration} /usr/share/{rubygems-integration,zoneinfo}"

/** In the style of `rails new`: two stages, a numeric user, an entrypoint that migrates, and port 80. */
export const railsImage: Application = {
  ...rails,
  name: "rails-image",
  isImage: true,
  async generate(setup) {
    const { project } = setup
    const configuration = await generateRails(project)
    project.replace("config/database.yml", "db/production.sqlite3", "storage/production.sqlite3")
    project.write({
      "bin/docker-entrypoint": `#!/bin/bash -e
case "$*" in *"rails server"*) ./bin/rails db:prepare ;; esac
exec "$@"
`,
      Dockerfile: `FROM ${await baseImage(setup, ruby)} AS base
WORKDIR /rails
ENV RAILS_ENV=production BUNDLE_WITHOUT=development:test RAILS_LOG_TO_STDOUT=1 RAILS_SERVE_STATIC_FILES=1

FROM base AS build
COPY . .
RUN bundle install --local && chmod +x bin/* && SECRET_KEY_BASE=build ./bin/rails assets:precompile

FROM base
COPY --from=build /rails /rails
RUN mkdir -p log storage tmp && chown -R 1000:1000 db log storage tmp
USER 1000:1000
ENTRYPOINT ["/rails/bin/docker-entrypoint"]
EXPOSE 80
CMD ["./bin/rails", "server", "--binding", "0.0.0.0", "--port", "80"]
`,
    })
    return configuration
  },
}

/** In the style of `docker init`, with a volume and a health check. It ignores PORT, as many images do. */
export const nestImage: Application = {
  ...nestjs,
  name: "nest-image",
  isImage: true,
  async generate(setup) {
    const { project } = setup
    await generateNest(project)
    project.replace("src/main.ts", "process.env.PORT ?? ", "")
    // A container reaches no registry here, so the packages are installed into the base image instead.
    const packages = `${setup.machine.tools}/nest-image`
    await project.run(
      "sh",
      "-c",
      'mkdir "$0" && cp package*.json "$0" && cd "$0" && npm ci --ignore-scripts --no-audit',
      packages,
    )
    project.write({
      ".gitignore": "/node_modules\n/dist\n",
      Dockerfile: `FROM ${await baseImage(setup, `/usr/bin/mv ${packages}/node_modules`)} AS base
WORKDIR /usr/src/app
RUN mv ${packages}/node_modules .

FROM base AS build
COPY . .
RUN node node_modules/.bin/nest build

FROM base
ENV NODE_ENV=production
COPY package.json .
COPY --from=build /usr/src/app/dist dist
RUN mkdir uploads && chown app uploads
USER app
VOLUME /usr/src/app/uploads
EXPOSE 3000
HEALTHCHECK --interval=10s CMD node -e "fetch('http://localhost:3000/').then((r) => process.exit(r.ok ? 0 : 1))"
CMD ["node", "dist/main.js"]
`,
    })
    return undefined
  },
}
